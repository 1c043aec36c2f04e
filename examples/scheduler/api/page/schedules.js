// Schedules, and when they are due.

import { byId, el, say, showRows, since, visible } from "./dom.js";
import { call } from "./calls.js";
import { filterBy } from "./jobs.js";

const EVERY_MS = 15000;
let polledAt = 0;

const time = (ms, zone) => new Date(ms).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short", timeZone: zone });

/** A zone that this browser does not know is shown in the reader's own. */
function timeIn(ms, zone) {
  try {
    return `${time(ms, zone)} ${zone}`;
  } catch {
    return time(ms);
  }
}

function makeRow({ schedule }) {
  const name = el("button", { class: "name", title: `Show the runs of ${schedule}` }, schedule);
  name.addEventListener("click", () => filterBy(`${schedule}-`));
  return el("li", {}, el("div", { class: "head" }, name, el("span", { class: "quiet cron" }), el("span", { class: "command" })), el("div", { class: "why" }),
    el("details", { class: "quiet" }, el("summary", {}, "Next runs and policies"), el("div", { class: "times" })));
}

export async function showSchedules() {
  if (Date.now() - polledAt < EVERY_MS) return;
  polledAt = Date.now();
  let all = [];
  try {
    ({ schedules: all } = await call("GET", "schedules"));
  } catch {
    return;
  }
  byId("schedules-part").hidden = all.length === 0;
  showRows(byId("schedules"), all, ({ schedule }) => schedule, makeRow, (row, one) => {
    say(row.querySelector(".cron"), one.cron);
    say(row.querySelector(".command"), visible(one.command));
    const lines = [...one.next.map((ms) => timeIn(ms, one.time_zone)), `overlap: ${one.overlap}`, `catch-up: ${one.catch_up}`];
    row.querySelector(".times").replaceChildren(...lines.map((line) => el("div", {}, line)));
    const note = one.notes?.at(-1);
    say(row.querySelector(".why"), [one.paused ? "paused" : one.next.length ? `next ${timeIn(one.next[0], one.time_zone)}` : "never due",
      one.last_run ? `last ${one.last_run}` : "", note ? `${since(note.at_ms)} ago ${note.what}` : ""].filter(Boolean).join(" · "));
  });
}
