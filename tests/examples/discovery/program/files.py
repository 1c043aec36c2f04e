#!/usr/bin/env python3
"""What people write for conclave-discovery, with real processes: service files with checks of each kind, edited while an agent reads them, and the
ready templates, whose results nginx and Prometheus must accept.

    files.py BIN_DIRECTORY
"""
import base64
import json
import os
import socket
import subprocess
import sys
import urllib.request

from harness import Cluster, encode, free_ports, require, wait_for
from live import World

ODD = 'odd "name" {};\n$x #'
CHECKS = {
    "socket": 'tcp = "127.0.0.1:{port}"',
    "command": 'command = ["test", "-e", "{directory}/flag"]',
    "beat": 'heartbeat = "{directory}/beat"\nwithin = 600',
}


def service_file(name, check, more=""):
    return f'name = "{name}"\nport = 80\naddress = "127.0.0.9"\n{more}\n[[check]]\n{check}\ninterval = 0.1\nfailures = 1\n'


def see_checks(world, services):
    """A service of each kind of check comes, goes when that fails, which is told, and comes again."""
    port = free_ports(1)[0]
    flag, beat = world.directory / "flag", world.directory / "beat"
    for name, check in CHECKS.items():
        (services / f"{name}.toml").write_text(service_file(name, check.format(port=port, directory=world.directory)))
    listener = socket.create_server(("127.0.0.1", port))
    flag.touch()
    beat.touch()
    world.start_verb("agent", "agent", "--services", str(services), "--ttl", "5", "--leave-after", "0")
    found = {name: (lambda name=name: world.dig(f"{name}.service.conclave.") == ["127.0.0.9"]) for name in CHECKS}
    for name, is_found in found.items():
        wait_for(f"{name} is found", is_found)
    listener.close()
    flag.unlink()
    os.utime(beat, (0, 0))
    for name, is_found in found.items():
        wait_for(f"{name} is not found any more", lambda: not is_found())
    listener = socket.create_server(("127.0.0.1", port))
    told = world.run("top", "--rounds", "1").stdout
    assert told.startswith("3 services, instances: ") and ": not touched for " in told, told
    shown = {name: world.run("show", name).stdout for name in ("command", "beat")}
    assert "command test: exited with code 1" in shown["command"] and "not touched for" in shown["beat"], shown
    flag.touch()
    beat.touch()
    for name, is_found in found.items():
        wait_for(f"{name} is found again", is_found)
    assert "none; last: 20" in world.run("show", "beat").stdout
    return listener


def see_edits(world, services):
    """A changed file counts at once, however it was saved; a mistake leaves the service as it was."""
    file, check = services / "command.toml", CHECKS["command"].format(directory=world.directory)

    def tagged(tag):
        return world.dig(f"{tag}.command.service.conclave.") == ["127.0.0.9"]

    file.write_text(service_file("command", check, 'tags = ["blue"]'))
    wait_for("a new tag counts", lambda: tagged("blue"))
    file.write_bytes(service_file("command", check, 'tags = ["green"]').replace("\n", "\r\n").encode("utf-16"))
    wait_for("a file of Windows counts", lambda: tagged("green") and not tagged("blue"))
    file.write_text(service_file("command", check, 'tag = ["red"]'))
    log = world.directory / "agent.log"
    wait_for("the mistake is told", lambda: "command.toml: tag: unknown key; keeping the previous definition" in log.read_text())
    assert tagged("green")
    file.unlink()
    wait_for("a removed file ends the service", lambda: world.dig("command.service.conclave.") == [])


def see_mirror(world, cluster):
    """What skydns reads is like what is registered."""
    def mirrored():
        key = {"key": base64.b64encode(b"/skydns/").decode(), "range_end": base64.b64encode(b"/skydns0").decode()}
        kvs = cluster.call(0, "/v3/kv/range", key).get("kvs", [])
        return {base64.b64decode(kv["key"]).decode(): json.loads(base64.b64decode(kv["value"])) for kv in kvs}

    def over_v2(more):
        return urllib.request.urlopen(f"http://127.0.0.1:{cluster.http_ports[0]}/v2/keys/?recursive=true{more}", timeout=30)

    def in_tree(answer):
        nodes = [json.load(answer)["node"]]
        for node in nodes:
            nodes += node.get("nodes", [])
        return {node["key"]: json.loads(node["value"]) for node in nodes if "value" in node}

    wait_for("the mirror is right", lambda: {key.split("/")[4] for key in mirrored()} == {"socket", "beat"})
    assert all(value["host"] == "127.0.0.9" and value["port"] == 80 for value in mirrored().values()), mirrored()
    wait_for("v2 has the same", lambda: in_tree(over_v2("")) == mirrored())
    waiting = over_v2("&wait=true")
    world.run("drain", "beat", next(iter(json.loads(world.run("--json", "show", "beat").stdout)["instances"]))["id"])
    wait_for("what drains is not mirrored", lambda: {key.split("/")[4] for key in mirrored()} == {"socket"})
    told = json.load(waiting)
    assert told["action"] == "delete" and told["node"]["key"].startswith("/skydns/conclave/service/beat/"), told
    wait_for("v2 has the same again", lambda: in_tree(over_v2("")) == mirrored())


def see_templates(world, cluster):
    """The programs that read them accept them, names of any characters included; --dry-run changes nothing."""
    record = json.dumps({"address": "127.0.0.8", "port": 81, "version": ODD})
    cluster.call(0, "/v3/kv/put", {"key": base64.b64encode(f"/conclave/service/{ODD}//{ODD}".encode()).decode(),
                                   "value": base64.b64encode(record.encode()).decode()})
    place = world.directory
    (place / "nginx.conf").write_text(f"pid {place}/nginx.pid;\nerror_log {place}/nginx.log;\nevents {{}}\nhttp {{\n  access_log off;\n  include @FILE@;\n}}\n")
    check = f'sed "s#@FILE@#$FILE#" {place}/nginx.conf >{place}/nginx-test.conf && nginx -t -q -p {place} -c {place}/nginx-test.conf'
    output = place / "services.conf"
    words = ["render", "--template", "nginx", "--tag", "*", "--output", str(output), "--check", check]
    tried = world.run(*words, "--dry-run")
    assert tried.returncode == 0 and "\n+upstream socket {" in tried.stdout and not output.exists(), tried
    written = world.run(*words, "--once")
    assert written.returncode == 0 and "127.0.0.8:81" in output.read_text(), written
    same = world.run(*words, "--dry-run")
    assert same.returncode == 0 and same.stdout == "", same

    targets = place / "services.yml"
    written = world.run("render", "--template", "prometheus", "--output", str(targets), "--once")
    assert written.returncode == 0 and "127.0.0.8:81" in targets.read_text(), written
    (place / "prometheus.yml").write_text(f"scrape_configs:\n- job_name: services\n  file_sd_configs:\n  - files: [{targets}]\n")
    judged = subprocess.run(["promtool", "check", "config", place / "prometheus.yml"], capture_output=True, text=True, timeout=60, check=False)
    assert judged.returncode == 0, judged


def see_end(world, cluster):
    """Asked to end with many writes of the mirror under way, the server ends well."""
    value = encode(json.dumps({"address": "127.0.0.7", "port": 82}))
    for first in range(0, 10240, 128):
        puts = [{"request_put": {"key": encode(f"/conclave/service/many//{i}"), "value": value}} for i in range(first, first + 128)]
        cluster.call(0, "/v3/kv/txn", {"success": puts})
    world.start_verb("second dns", "dns", "--listen", f"127.0.0.1:{free_ports(1)[0]}", "--skydns-prefix", "/again")
    some = {"key": encode("/again/"), "range_end": encode("/again0"), "limit": 1}
    wait_for("the mirror has begun", lambda: "kvs" in cluster.call(0, "/v3/kv/range", some))
    code = world["second dns"].stop()
    assert code == 0, code


def main(bin_dir):
    require("dig", "nginx", "promtool")
    with Cluster(bin_dir) as cluster, World(cluster) as world:
        services = world.directory / "services"
        services.mkdir()
        world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{world.dns_port}", "--skydns-prefix", "/skydns")
        with see_checks(world, services):
            see_edits(world, services)
            see_mirror(world, cluster)
            see_templates(world, cluster)
        world.kill("dns")
        see_end(world, cluster)


if __name__ == "__main__":
    main(sys.argv[1])
