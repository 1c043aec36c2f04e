"""Calls one backup location through location_probe, in an environment that holds no AWS settings but those that the test gives."""
import os
import subprocess


class ArchiveError(Exception):
    pass


def isolate_environment():
    """Keeps the developer's own AWS settings and proxies from the programs that a test starts."""
    for name in list(os.environ):
        if name.startswith("AWS_") or name.lower().endswith("_proxy"):
            del os.environ[name]
    os.environ.update(AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)


class Probe:
    def __init__(self, programs, place, endpoint, environment):
        assert endpoint or environment.get("AWS_ENDPOINT_URL") or environment.get("AWS_ENDPOINT_URL_S3"), "a test never contacts AWS"
        self.process = subprocess.Popen([programs / "location_probe", place, endpoint], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        encoding="utf-8", env={"PATH": os.environ["PATH"], "HOME": "/nonexistent", **environment})
        self.result()

    def result(self):
        outcome, _, text = self.process.stdout.readline().rstrip("\n").partition("\t")
        if outcome != "ok":
            raise ArchiveError(text or "the probe has ended")
        return text

    def send(self, *fields):
        self.process.stdin.write("\t".join(fields) + "\n")
        self.process.stdin.flush()

    def call(self, *fields):
        self.send(*fields)
        return self.result()

    def list(self, prefix="", after=""):
        """[(name, bytes)]"""
        fields = self.call("list", prefix, after).split("\t")[:-1]
        return list(zip(fields[::2], map(int, fields[1::2])))

    def put(self, name, text):
        self.call("put", name, text)

    def get(self, name):
        return self.call("get", name)

    def remove(self, name):
        self.call("remove", name)

    def close(self):
        self.process.kill()
        self.process.communicate()
