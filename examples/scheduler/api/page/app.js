// The page: everything is drawn from what the stream tells, once for all changes of a moment.

import { byId, say, span, visible } from "./dom.js";
import { listen, state } from "./state.js";
import { showAgents, startAgents } from "./agents.js";
import { showJobs, startJobs } from "./jobs.js";
import { showDetail, startDetail } from "./detail.js";
import { showSchedules, startSchedules } from "./schedules.js";
import { startSubmit } from "./submit.js";

const OLD_MS = 12000;
const DRAW_MS = 100;
let timer = 0;

/** Why the page is not live; empty if it is. */
function linkProblem() {
  if (!state.connected) return state.filled ? "Connection lost; reconnecting. The data may be out of date." : "connecting…";
  if (state.error) return `The server ${visible(state.error)}`;
  if (!state.filled) return "Waiting for data from the cluster…";
  return state.ageMs > OLD_MS ? `The cluster is not responding. The data is ${span(state.ageMs)} old.` : "";
}

function showLink() {
  const problem = linkProblem();
  byId("link").className = problem ? "down" : "";
  say(byId("link"), problem || "live");
}

function showLeader() {
  const { scheduler } = state;
  byId("no-scheduler").hidden = !scheduler || scheduler.running;
  const standby = scheduler?.standby ? `${scheduler.standby} on standby` : "none on standby";
  say(byId("leader"), scheduler?.running && !linkProblem() ? `Leading scheduler: ${visible(scheduler.leader)} · ${standby}` : "");
}

function draw() {
  timer = 0;
  showLink();
  showLeader();
  showAgents();
  showJobs();
  showDetail();
  showSchedules();
}

function typing(target) {
  return target.closest("input, textarea, select, dialog") !== null;
}

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || typing(event.target)) return;
  const field = { "/": "filter", n: "command" }[event.key];
  if (!field) return;
  event.preventDefault();
  byId(field).focus();
});

startAgents();
startJobs();
startDetail();
startSchedules();
startSubmit();
listen(() => (timer ||= setTimeout(() => requestAnimationFrame(draw), DRAW_MS)));
