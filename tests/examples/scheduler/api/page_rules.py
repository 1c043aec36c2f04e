#!/usr/bin/env python3
"""The rules that the scheduler's page keeps, in Chromium with a real mouse: an action asks first, rows stay under the pointer, a value is taken
whole or refused, and output is complete or says that it is not.

    page_rules.py BIN_DIRECTORY [CASE...]
"""
import json
import pathlib
import sys

from harness import Browser, wait_for
from page import ENTER, confirm, fill, phase_of, press
from page_schedules import keys_of, type_into
from park import Park

# Returns what the terminal shows for each text, if it arrives whole and if it arrives one character at a time.
RENDER = """return import("./page/terminal.js").then(({ Terminal }) => arguments[0].map((text) => [[text], [...text]].map((chunks) => {
    const into = document.createElement("pre");
    const terminal = new Terminal(into, 1000);
    for (const chunk of chunks) terminal.write(chunk);
    return into.textContent;
  })))"""
RECORDER = """window.posted = [];
  const realFetch = fetch;
  window.fetch = async (path, request) => {
    if (request?.method !== "POST") return realFetch(path, request);
    posted.push([path, request.body]);
    return Response.json({changed: 1, jobs: []});
  };
  window.EventSource = class extends EventSource {
    constructor(url) {
      super(url);
      window.change = (data) => this.dispatchEvent(new MessageEvent("change", {data: JSON.stringify(data)}));
    }
  };"""
TERMINAL_CASES = {
    "a\n\x1b[?25lb\n\x1b[?12l\x1b[?25hFAILED\n": "a\nb\nFAILED\n",
    " 10%\r 55%\r100%\r\ndone": "100%\ndone",
    "a long line\r\x1b[Kshort\nabc\x1b[2K\x1b[1Gx\n": "short\nx\n",
    "ab\bc\x1b[2Cd\x1b[3De": "ace d",
    "\x1b(B\x1b[m\x1b7\x1b=a\x1b8b\x1b[0 qc": "abc",
    "\x1b]0;title\x07a\x1b]8;;http://h/\x1b\\link\x1b]8;;\x1b\\\x1bPq#0\x1b\\b": "alinkb",
    "kept\n\x1b[2J\x1b[H\x1b[1A\x1b[2Ktoo": "kept\ntoo",
    "\x1b]never ended\nFAILED": "‹U+001B›]never ended\nFAILED",
    "\x1b\nlast\x1b[3": "‹U+001B›\nlast‹U+001B›[3",
    "\x1b[38;5;1mЖ\x1b[38:2::1:2:3m\t\0": "Ж\t‹U+0000›",
}


def job_row(name):
    return f"#jobs li[data-key='{name}']"


def after(park, gate):
    """A shell command that ends once `release` has been called."""
    return f"while [ ! -e {park.path(gate)} ]; do sleep 0.1; done"


def release(park, gate):
    pathlib.Path(park.path(gate)).touch()


def await_phase(browser, name, phase):
    browser.until(f"{name} is shown as {phase}", lambda: phase_of(browser, name) == phase)


def rows_stay_under_the_pointer(browser, park):
    for name in ("first", "second", "third"):
        park.submit(name, after(park, name))
        await_phase(browser, name, "running")
    button = job_row("second") + " .cancel"
    browser.point_at(button)
    release(park, "first")
    await_phase(browser, "first", "succeeded")
    assert browser.is_pointing_at(button), "a job that ended has moved the rows"
    park.post("/v1/jobs/first/discard")
    park.submit("urgent", "sleep 600", priority=99)
    await_phase(browser, "urgent", "running")
    assert keys_of(browser, "#jobs > li")[:3] == ["first", "second", "third"] and keys_of(browser, "#jobs > [data-departed]") == ["first"]
    assert browser.run("return document.getElementById('held-notice').checkVisibility()")
    park.verb("schedule", "add", "above", "--cron", "@yearly", "--", "true")
    browser.until("a section above the jobs", lambda: browser.text("#schedules"))
    assert browser.is_pointing_at(button), "a new section has moved the rows"
    browser.point_at(button)
    browser.mouse_click()
    browser.mouse_click(count=2)
    assert browser.text("#confirm[open] h2") == "Cancel job second?"
    browser.point_at("#confirm-yes")
    browser.mouse_click()
    await_phase(browser, "second", "cancelled")
    browser.point_at("#jobs-title")
    browser.until("the rows are sorted again", lambda: keys_of(browser, "#jobs > li")[:3] == ["urgent", "third", "second"])
    assert not browser.run("return document.getElementById('held-notice').checkVisibility()")

    browser.point_at(job_row("third") + " .cancel")
    park.verb("schedule", "remove", "above")
    browser.until("the section is gone", lambda: not browser.text("#schedules"))
    assert browser.is_pointing_at(job_row("third") + " .cancel"), "a section that vanished has moved the rows"
    type_into(browser, "#filter", "urgent")
    assert keys_of(browser, "#jobs > li") == ["urgent"], "the pointer holds back what the reader asked for"
    type_into(browser, "#filter", "")
    browser.point_at("h1")
    for name in ("urgent", "third"):
        park.post(f"/v1/jobs/{name}/cancel")
        park.await_phase(name, "cancelled")


def actions_ask_first(browser, park):
    park.submit("work", "sleep 600")
    park.submit("next", "true", after=["work"])
    await_phase(browser, "work", "running")
    await_phase(browser, "next", "pending")
    press(browser, job_row("work") + " .cancel")
    assert all(text in browser.text("#confirm[open]") for text in ("Cancel job work?", "sleep 600", "running on a0", "do not run either: next"))
    browser.point_at("#confirm-yes")
    browser.mouse_click(count=2)
    browser.point_at("h1")
    press(browser, "#confirm-no")
    press(browser, job_row("work") + " .cancel")
    browser.keys(ENTER)  # the focus is on "Go back"
    assert not browser.text("#confirm[open]")

    press(browser, "#agents .drain")
    assert all(text in browser.text("#confirm[open]") for text in ("Drain agent a0?", "Its jobs now: work.", "at a deadline are stopped"))
    assert "drain" not in park.agents()["a0"]
    press(browser, "#confirm-yes")
    browser.until("the drain", lambda: "its jobs with several attempts are stopped 10 min after" in browser.text("#agents"))
    press(browser, "#agents .undrain")
    browser.until("its end", lambda: "are stopped" not in browser.text("#agents"))
    press(browser, "#agents .drain")
    type_into(browser, "#drain-minutes", "-1")
    press(browser, "#confirm-yes")
    type_into(browser, "#drain-minutes", "45")
    press(browser, "#confirm-yes")
    browser.until("the deadline", lambda: "its jobs are stopped 45 min after" in browser.text("#agents"))
    assert park.agents()["a0"]["drain"]["within_ms"] == 45 * 60000
    assert park.job("work")["phase"] == "running", "a question that was not confirmed has cancelled the job"
    press(browser, "#agents .undrain")
    confirm(browser, job_row("work") + " .cancel")
    await_phase(browser, "work", "cancelled")


def values_are_taken_whole(browser, park):
    def submit(**fields):
        browser.run("document.getElementById('submit-form').reset()")
        for name, value in fields.items():
            fill(browser, name, value)
        press(browser, "#submit-form button")

    for fields, error in (({"command": "  "}, "Command: must not be empty"), ({"env": "A=1\nB"}, "Environment: 'B' is not NAME=VALUE"),
                          ({"env": "A=1\nA=2"}, "Environment: A is given twice"), ({"labels": "ssd"}, "Labels: 'ssd' is not NAME=VALUE")):
        submit(**{"id": "whole", "command": "true", **fields})
        browser.until(error, lambda: browser.text("#submit-wrong").startswith(error))
    submit(id="whole", command="true", priority="1.5")
    assert browser.run("return document.activeElement.name") == "priority"
    assert not browser.run("""const clipboardData = new DataTransfer();
        clipboardData.setData("text", "/a\\n/b");
        return document.querySelector("[name=directory]").dispatchEvent(new ClipboardEvent("paste", {clipboardData, bubbles: true, cancelable: true}))""")
    submit(id="whole", command='# a comment\necho "[$HOSTS][$ODD][${db2-unset}]"', env="HOSTS=db1,db2,db3\n\nODD= a=b ", labels="zone=a0")
    await_phase(browser, "whole", "succeeded")
    assert park.verb("logs", "whole") == "[db1,db2,db3][ a=b ][unset]\n"


def filters_are_in_the_url(browser, park):
    park.submit("found", "true")
    park.submit("other", "true")
    await_phase(browser, "found", "succeeded")
    type_into(browser, "#filter", "found agent:a0")
    press(browser, "#phases [data-key=succeeded]")
    browser.open(browser.run("return location.href"))
    browser.until("the same rows", lambda: keys_of(browser, "#jobs > li") == ["found"])
    assert keys_of(browser, "#phases [aria-pressed=true]") == ["succeeded"]
    browser.open(f"http://127.0.0.1:{park.port}/")


def machines_and_restores_are_shown(browser, park):
    """The page alone: the test supplies the events, and records what the page posts."""
    script = browser.command("Page.addScriptToEvaluateOnNewDocument", source=RECORDER)
    browser.open(f"http://127.0.0.1:{park.port}/")
    browser.until("the page is live", lambda: browser.text("#link") == "live")
    results = {"db.example": "dead", "web1": "succeeded", "web2": "dead"}
    jobs = {f"df.{agent}": {"job": f"df.{agent}", "agent": agent, "phase": phase, "everywhere": True} for agent, phase in results.items()}
    browser.run("change(arguments[0])", {"jobs": jobs, "restore": {"since_ms": 1}})
    browser.until("the machines that failed", lambda: "failed on db.example, web2" in browser.text("#jobs [data-array=df]"))
    press(browser, "#jobs [data-array=df] .name")
    assert {agent: phase_of(browser, f"df.{agent}") for agent in results} == results
    assert "outcome unknown" in confirm(browser, "#restore:not([hidden]) #resume")
    browser.run("change({restore: null})")
    browser.until("the end of the wait", lambda: browser.text("#restore[hidden]"))
    fill(browser, "command", "df")
    press(browser, "[name=everywhere]")
    press(browser, "#submit-form button")
    resumed, (_, body) = browser.run("return posted")
    job = json.loads(body)
    assert resumed == ["v1/resume", None] and job.pop("idempotency_key") and job == {"command": ["sh", "-c", "df"], "everywhere": True}, job
    browser.command("Page.removeScriptToEvaluateOnNewDocument", **script)
    browser.open(f"http://127.0.0.1:{park.port}/")


def escape_sequences_hide_nothing(browser, _):
    for (text, wanted), shown in zip(TERMINAL_CASES.items(), browser.run(RENDER, list(TERMINAL_CASES)), strict=True):
        assert shown == [wanted, wanted], (text, shown)


def long_output_says_what_it_lacks(browser, park):
    park.submit("long", f"echo begin; {after(park, 'long')}; seq 100000; printf '\\033[?25hFAILED'")
    await_phase(browser, "long", "running")
    press(browser, job_row("long") + " .name")
    browser.until("the first line", lambda: browser.text("#detail-log") == "begin\n")
    release(park, "long")
    browser.until("the end", lambda: browser.text("#detail-log").endswith("100000\nFAILED"))
    browser.until("the notice", lambda: browser.text("#detail-log-state") == "the beginning is no longer shown")
    whole = browser.run("return fetch(document.getElementById('detail-log-raw').href).then((response) => response.text())")
    assert whole == park.verb("logs", "long") and whole.startswith("begin\n1\n")
    press(browser, "#detail-close")


def following_resumes(browser, park):
    def shows(text, status):
        browser.until(f"{text!r}, {status!r}", lambda: (browser.text("#detail-log"), browser.text("#detail-log-state")) == (text, status))

    steps = "".join(f"{after(park, gate)}; echo {gate}; " for gate in ("one", "two", "three"))
    park.submit("followed", f"echo attempt $CONCLAVE_EPOCH; [ $CONCLAVE_EPOCH = 2 ] || exit 1; {steps}", attempts_max=2, backoff_ms=1)
    wait_for("the second attempt has begun", lambda: "attempt 2" in park.verb("logs", "followed"))
    await_phase(browser, "followed", "running")
    press(browser, job_row("followed") + " .name")
    browser.until("both attempts", lambda: keys_of(browser, "#detail-runs > div") == ["2", "1"])
    press(browser, "#detail-runs [data-key='1'] button")
    shows("attempt 1\n", "of attempt 1")
    press(browser, "#detail-runs [data-key='2'] button")
    shows("attempt 2\n", "live")
    release(park, "one")
    shows("attempt 2\none\n", "live")

    park["api"].stop()
    shows("attempt 2\none\n", "incomplete: the connection was lost; reconnecting")
    press(browser, "#detail-actions [data-key=cancel]")
    press(browser, "#confirm-yes")
    browser.until("the failure, in front", lambda: "the server did not respond" in browser.text("#confirm[open] #confirm-wrong"))
    browser.point_at("#confirm-wrong")
    assert browser.is_pointing_at("#confirm-wrong")
    press(browser, "#confirm-no")
    release(park, "two")
    park.start_api()
    shows("attempt 2\none\ntwo\n", "live")

    park.kill("api")
    release(park, "three")
    shows("attempt 2\none\ntwo\n", "incomplete: the connection was lost; reconnecting")
    park.start_api()
    shows("attempt 2\none\ntwo\nthree\n", "")
    press(browser, "#detail-close")


CASES = (rows_stay_under_the_pointer, actions_ask_first, values_are_taken_whole, filters_are_in_the_url, machines_and_restores_are_shown,
         escape_sequences_hide_nothing, long_output_says_what_it_lacks, following_resumes)


def main(bin_directory, *names):
    with Park(bin_directory) as park, Browser() as browser:
        browser.open(f"http://127.0.0.1:{park.port}/")
        for case in [globals()[name] for name in names] or CASES:
            browser.until("the page is live", lambda: browser.text("#link") == "live")
            case(browser, park)
            print(case.__name__)
        errors = [text for text in browser.complaints() if "ERR_" not in text and "status of 503" not in text]
        assert not errors, json.dumps(errors)


if __name__ == "__main__":
    main(*sys.argv[1:])
