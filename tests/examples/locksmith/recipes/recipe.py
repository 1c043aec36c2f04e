"""What the tests of the shipped reboot steps share: a network of their own, and a stand-in machine with a step turned on."""
import os
import pathlib
import subprocess
import sys

from harness import TIMEOUT, main, require, wait_for

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "fleet"))
from standin import FleetTest, Machine  # noqa: E402

STEPS = HERE.parents[3] / "examples/locksmith/deploy/steps"
ISOLATED = ["unshare", "--user", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


class RecipeTest(FleetTest):
    step = ""

    def machine(self, name, *flags, **variables):
        """locksmithd gets the variables as under systemd: in its environment, and in the file, where it refuses some names."""
        settings = self.folder / f"{name}.default"
        settings.write_text("".join(f'{variable}="{value}"\n' for variable, value in variables.items()))
        machine = Machine(self, name, f"--environment-file={settings}", "--retry-pause=1s", "--health-interval=1s", "--check-interval=1s", *flags)
        (machine.folder / "state").mkdir()
        machine.environment.update(variables, HOME=machine.folder, STATE_DIRECTORY=machine.folder / "state")
        (machine.steps / self.step).symlink_to(STEPS / self.step)
        return machine

    def run_step(self, machine, action, code=0, **variables):
        """Runs one action without the daemon, and returns the line that locksmithd would show."""
        environment = {**os.environ, **machine.environment, "LOCKSMITH_HOST": machine.name, "LOCKSMITH_BOOT": machine.boots, **variables}
        ran = subprocess.run([STEPS / self.step, action], env={name: str(value) for name, value in environment.items()}, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout)
        line = ran.stdout.strip().rpartition("\n")[2]
        print(f"{action}: {code} {line}", flush=True)
        return line

    def await_detail(self, machine, detail, **fields):
        """Waits longer than Machine.await_state: on a busy machine a step may time out and be retried."""
        def shown():
            state = machine.state()
            return fields.items() <= state.items() and detail in state.get("detail", "") and state["detail"]

        print(wait_for(f"{machine.name} shows {fields} '{detail}'", shown, 3 * TIMEOUT, details=machine.state), flush=True)


def main_isolated():
    """Runs the tests with only a loopback interface, and without the user's settings for real clusters."""
    if os.environ.get("CONCLAVE_TEST_ISOLATED") != "yes":
        require("unshare", "ip")
        environment = {name: value for name, value in os.environ.items()
                       if not name.lower().endswith("_proxy") and not name.startswith(("KUBE", "CEPH_", "LOCKSMITH"))}
        os.execvpe(ISOLATED[0], [*ISOLATED, *sys.orig_argv], {**environment, "CONCLAVE_TEST_ISOLATED": "yes"})
    main()
