#!/usr/bin/env python3
"""`render` as a running program: changed templates, signals, reloads that fail, and restarts under traffic.

    rendering.py BIN_DIRECTORY
"""
import http.client
import json
import signal
import socket
import subprocess
import threading

from harness import Cluster, TestCase, free_ports, main, require, wait_for
from live import World
from registries import answer_to, nginx_command, serve


class RenderingTest(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1))
        self.cluster.start()
        self.cluster.await_ready()
        self.world = self.own(World(self.cluster))
        self.template, self.output = self.folder / "template", self.folder / "output"

    def start_render(self, template, *words):
        self.world.start_verb("render", "render", "--template", template, "--output", self.output, "--interval", "0.05", "--settle", "0.01", *words)
        return self.world["render"]

    def await_text(self, file, text):
        wait_for(f"{file.name} is '{text}'", lambda: file.read_text() == text, ignore=FileNotFoundError)

    def test_a_changed_template_is_used_unless_it_is_invalid(self):
        self.cluster.ctl("put", "/app/log.level", "debug")
        self.template.write_text("1 {{key.log.level}}")
        render = self.start_render(self.template, "--keys", "/app")
        self.await_text(self.output, "1 debug")
        self.template.write_text("2 {{key.log.level}}")
        self.await_text(self.output, "2 debug")
        self.template.write_text("3\n{{#keys}}")
        render.process.send_signal(signal.SIGHUP)
        render.await_output(f'{self.template}:2: invalid template: unclosed section "keys"; keeping the previous template')
        self.cluster.ctl("put", "/app/log.level", "info")
        self.await_text(self.output, "2 info")
        self.assertEqual(render.stop(), 0)

    def test_a_new_file_obeys_the_umask_and_an_existing_one_keeps_its_mode(self):
        def mode_after_render(output, umask):
            self.template.write_text(f"{umask}")
            subprocess.run([*self.world.command, "--timeout", "30s", "render", "--template", self.template, "--output", output, "--once"],
                           umask=umask, timeout=60, check=True)
            return output.stat().st_mode & 0o777

        self.assertEqual(mode_after_render(self.folder / "private", 0o077), 0o600)
        self.assertEqual(mode_after_render(self.output, 0o022), 0o644)
        self.assertEqual(mode_after_render(self.output, 0o077), 0o644)

    def test_a_mistake_is_a_warning_and_with_strict_an_error(self):
        self.template.write_text("{{set.size}}\n{{set.colour}}")
        for settings, message in ((["size=1"], ":2: 'set.colour' is not defined"), (["size=1", "colour=", "sise=2"], "--set sise: the template does")):
            words = ["--timeout", "30s", "render", "--template", self.template, *(f"--set={setting}" for setting in settings)]
            warned, refused = self.world.run(*words), self.world.run(*words, "--strict", "--once", "--output", self.output)
            self.assertEqual((warned.returncode, warned.stdout, refused.returncode, self.output.exists()), (0, "1\n", 2, False))
            self.assertIn(message, warned.stderr)
            self.assertIn(message, refused.stderr)

    def test_render_exits_if_it_may_not_read_the_registry(self):
        password = self.folder / "password"
        password.write_text("secret")
        for user in ("root", "guest"):
            self.cluster.ctl("user", "add", user, "--password-file", password)
        self.cluster.ctl("user", "grant", "root", "root")
        self.cluster.ctl("auth", "enable")
        refused = self.world.run("--user", "guest", "--password-file", password, "render", "--template", "nginx", "--tag", "*", "--output", self.output)
        self.assertEqual((refused.returncode, self.output.exists()), (1, False))
        self.assertIn("cannot read the services or keys", refused.stderr)

    def test_a_failed_reload_is_repeated_while_newer_texts_are_refused(self):
        works, loaded = self.folder / "works", self.folder / "loaded"
        self.cluster.ctl("put", "/app/a", "good")
        self.template.write_text("{{key.a}}")
        render = self.start_render(self.template, "--keys", "/app/", "--check", 'grep -q good "$FILE"', "--reload", f'test -e {works} && cp "$FILE" {loaded}')
        render.await_output("--reload failed")
        self.cluster.ctl("put", "/app/a", "bad")
        render.await_output("--check failed")
        works.touch()
        self.cluster.ctl("put", "/app/a", "worse")
        self.await_text(loaded, "good")

    def check_restarts(self, template, setting, command, reload_signal, has_loaded, address, takes_signals=lambda: True):
        """`has_loaded` is what the balancer logs each time, and `address` is what the instance registers."""
        require(template)
        serve(self, "127.0.0.1", self.world.web_port)
        self.cluster.ctl("put", "/conclave/service/web//a", json.dumps({"address": address, "port": self.world.web_port}))
        words = ["--tag", "*", "--set", f"{setting}=127.0.0.1:{self.world.proxy_port}"]
        self.assertEqual(self.world.run("--timeout", "30s", "render", "--template", template, "--output", self.output, "--once", *words).returncode, 0)
        first = self.output.stat().st_ino, self.output.read_text()
        balancer = self.world.spawn("balancer", command)
        balancer.await_output(has_loaded)
        answers, done = [], threading.Event()

        def call():
            while not done.is_set():
                try:
                    answers.append(answer_to(self.world.proxy_port, "web.example.org"))
                except (OSError, http.client.HTTPException) as error:
                    answers.append(repr(error))

        def await_traffic():
            count = len(answers)
            wait_for("more requests are answered", lambda: len(answers) > count + 20)

        caller = threading.Thread(target=call)
        caller.start()
        try:
            for loads, how in enumerate((signal.SIGTERM, signal.SIGKILL, signal.SIGTERM), 2):
                wait_for("the balancer takes signals", takes_signals, ignore=OSError)
                render = self.start_render(template, *words, "--reload", f"kill -{reload_signal} {balancer.pid}")
                render.await_output(": unchanged")
                wait_for("the balancer has reloaded", lambda: balancer.output().count(has_loaded) >= loads)
                await_traffic()
                render.stop(how)
                await_traffic()
        finally:
            done.set()
            caller.join()
            balancer.stop()
        self.assertEqual(set(answers), {str(self.world.web_port)})
        self.assertEqual((self.output.stat().st_ino, self.output.read_text()), first)

    def test_restarting_render_fails_no_request_to_nginx(self):
        self.check_restarts("nginx", "listen", nginx_command(self.folder, self.output, options=""), "HUP", "start worker processes", "localhost")

    def test_restarting_render_fails_no_request_to_haproxy(self):
        master, = free_ports(1)

        def master_answers():
            """After it has logged a load, the master executes itself again, and may lose a signal until it is done."""
            with socket.create_connection(("127.0.0.1", master), timeout=60) as connection:
                connection.sendall(b"show proc\n")
                return connection.recv(1)

        # Not localhost: HAProxy uses one address of a name, and on some machines that is ::1.
        command = ["haproxy", "-W", "-db", "-S", f"127.0.0.1:{master}", "-f", self.output]
        self.check_restarts("haproxy", "bind", command, "USR2", "Loading success", "127.0.0.1", master_answers)


if __name__ == "__main__":
    main()
