#!/usr/bin/env python3
"""Takes fleet.png and fleet-stuck.png for the documentation: the demo while its second machine reboots, and after one has regressed.

    fleet_picture.py BIN_DIRECTORY DIRECTORY
"""
import pathlib
import re
import sys

from harness import wait_for
from page import Page
from reboot import take_picture

DEMO_PATH = pathlib.Path(__file__).resolve().parents[4] / "dev.d"
WIDTH = 1100
TIMEOUT = 70
# Replacing the view with a copy keeps the moment: the page goes on drawing into a hidden element.
FREEZE = """const view = document.getElementById("view");
            if (!arguments[0].every((text) => view.textContent.includes(text)) || document.getElementById("freshness").textContent !== "live") return false;
            view.after(view.cloneNode(true));
            return (view.hidden = true);"""


def main(programs, directory):
    with Page() as page:
        demo = page.spawn("demo", ["env", f"PYTHONPATH={DEMO_PATH}", sys.executable, "-B", "-m", "demo", programs, "--keep"])
        try:
            # The machine that has rebooted first stays up during the second reboot. Each machine has four ports.
            found = wait_for("the first reboot", lambda: re.search(r"(?s):(\d+)/ui#/machines.*?m(\d) serves version 2", demo.log()), TIMEOUT)
            url = f"http://127.0.0.1:{int(found[1]) + 4 * (int(found[2]) - 1)}/ui#/machines"
            page.open(url)
            wait_for("the second reboot", lambda: page.run(FREEZE, ["1 of 3 machines done", "web rebooting", "its turn"]), TIMEOUT)
            take_picture(page, directory, "fleet", WIDTH)
            ended = wait_for("the end of the story", lambda: re.search(r"(?s)pretend machines in (\S+).*The bad deploy stopped at m(\d)", demo.log()), 3 * TIMEOUT)
            # The deploy has reverted itself. The other machines are still on probation after their reboots.
            pathlib.Path(ended[1], f"m{int(ended[2]) % 3 + 1}", "sick").touch()
            page.open(url.replace("#", "?stuck#"))
            wait_for("the stuck rollout", lambda: page.run(FREEZE, ["regressed", "web unhealthy"]), TIMEOUT)
            take_picture(page, directory, "fleet-stuck", WIDTH)
        finally:
            demo.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
