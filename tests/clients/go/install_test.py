#!/usr/bin/python3
"""install_test.py BIN_DIR: installs the Go client outside the checkout with the commands of its page, and runs the page's programs."""
import re
import shutil
import subprocess
import sys

from harness import TIMEOUT, Cluster, TestCase, decode, encode, free_ports, main, require
from harness.golang import TREE, module_environment
from harness.manual_service import check_service

PAGE = (TREE / "docs/use/go.md").read_text()
PROGRAM, *FRAGMENTS, SERVICE, SERVICE_TEST = re.findall(r"^```go\n(.*?)^```", PAGE, re.M | re.S)
FROM_CLONE, FROM_PROXY = re.findall(r"\| `([^`]*\$CONCLAVE[^`]*)` \|", PAGE)
# One program has all fragments, because linking takes most of this test's time.
FRAME = """package main
import ("context"; "errors"; "fmt"; "log"; "os"; "os/exec"; "time"; "conclave.invalid/conclave")
func main() {
    ctx := context.Background()
    client, err := conclave.Connect(ctx, os.Args[1])
    if err != nil { log.Fatal(err) }
    defer client.Close()
    for _, fragment := range []func() error{%s} {
        if err := fragment(); err != nil { log.Print(err) }
    }
}
"""


class Install(TestCase):
    def setUp(self):
        super().setUp()
        require("go", "git")
        self.cluster = self.own(Cluster(self.programs))
        self.cluster.start()
        self.cluster.await_ready()
        self.clone = self.folder / "clone"

    def build(self, source, install, test=None):
        module = self.folder / "program"
        module.mkdir()
        (module / "main.go").write_text(source)
        environment = {**module_environment(self.programs.parent), "CONCLAVE": str(self.clone), "GOMODCACHE": str(self.folder / "modules"),
                       "GOFLAGS": "-buildvcs=false -modcacherw"}
        subprocess.run(f"go mod init program && {install} && go mod vendor", shell=True, cwd=module, env=environment, check=True)
        shutil.rmtree(self.clone)
        subprocess.run(["go", "build", "-ldflags=-s -w"], cwd=module, env=environment, check=True)
        if test:
            (module / "main_test.go").write_text(test)
            self.assertIn(b"--- PASS", subprocess.check_output(["go", "test", "-v", "-vet=off"], cwd=module, env=environment))

    def run_program(self):
        return subprocess.run([self.folder / "program/program", self.cluster.http_endpoints()], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def written(self):
        found = self.cluster.call(0, "/v3/kv/range", {"key": encode("a"), "range_end": encode("{")})
        return {decode(entry["key"]): decode(entry["value"]) for entry in found.get("kvs", [])}

    def run_with_failing_acquires(self):
        """The quota refuses the recipes' keys and no others, so a write without the hold would succeed."""
        self.cluster.ctl("quota", "set", "/conclave/", "--bytes", "1")
        result = self.run_program()
        self.cluster.ctl("quota", "remove", "/conclave/")
        return result

    def test_the_first_program_with_the_packed_module(self):
        subprocess.run([sys.executable, TREE / "clients/go/tools/make_proxy.py", "0.1.2", self.clone / "build/packages/go"], check=True)
        source, replaced = re.subn(r"127\.0\.0\.1:7402[^\"]*", self.cluster.http_endpoints(), PROGRAM)
        self.assertEqual(replaced, 1)
        self.build(source, FROM_PROXY)
        failed = self.run_with_failing_acquires()
        self.assertIn("conclave: no space", failed.stderr)
        self.assertEqual((failed.returncode, self.written()), (1, {}))
        result = self.run_program()
        self.assertEqual((result.returncode, result.stderr, self.written()), (0, "", {"author": "go"}))
        self.cluster.ctl("lock", "report", "--try", "--", "true")

    def test_the_whole_service_and_its_test(self):
        shutil.copytree(TREE / "clients/go", self.clone / "clients/go")
        [port] = free_ports(1)
        self.build(SERVICE.replace("8080", str(port)), FROM_CLONE, SERVICE_TEST)
        check_service(self.cluster, [self.folder / "program/program"], port)

    def test_the_other_examples_with_a_clone(self):
        # The tree may have changes that are not committed, or no repository at all.
        origin = self.folder / "origin"
        shutil.copytree(TREE / "clients/go", origin / "clients/go")
        shutil.copy(TREE / ".gitignore", origin)
        for command in ["init", "-q"], ["add", "."], ["commit", "-qm", "test"], ["clone", "-q", ".", self.clone]:
            subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *command], cwd=origin, check=True)
        self.build(FRAME % ", ".join(f"func() error {{\n{fragment}}}" for fragment in FRAGMENTS), FROM_CLONE)
        failed = self.run_with_failing_acquires()
        self.assertEqual(failed.stderr.count("conclave: no space"), len(FRAGMENTS) - 2, failed.stderr)
        limits = {"limits/low": "1", "limits/high": "9"}
        self.assertEqual((failed.stdout, self.written()), ("true 2 9\n", {"visits": "|", **limits}))  # those examples hold nothing
        result = self.run_program()
        self.assertEqual((result.returncode, result.stderr, result.stdout), (0, "", "hello\nfalse 2 9\nweb-1 UP\n"))
        self.assertEqual(self.written(), {"rendered": "yes", "visits": "||", "plan": "ready", "sent": "hello", "paid": "5", **limits})


if __name__ == "__main__":
    main()
