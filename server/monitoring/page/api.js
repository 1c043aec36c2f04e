// Calls to the member that gave the page, and states of all.

import { credentials, noteRefusal } from "./login.js";

const STATE_MS = 1500;
const CALL_MS = 10000;

/** Sends a request with the login. Gives the answer if it is one; else the error says why. */
async function send(url, options) {
  const headers = credentials();
  const answer = await fetch(url, { ...options, headers });
  if (answer.ok) return answer;
  const { message } = await answer.json().catch(() => ({}));
  if (headers.Authorization === credentials().Authorization) noteRefusal(message);  // else the user has logged in meanwhile
  throw new Error(message ?? "status " + answer.status);
}

/** What a member tells of itself; `origin` is empty for our own. */
export async function stateOf(origin) {
  const where = origin === "" ? "ui/state" : origin + "/ui/state";
  const answer = await send(where, {
    cache: "no-store", credentials: origin === "" ? "same-origin" : "include", signal: AbortSignal.timeout(STATE_MS),
  });
  return answer.json();
}

export async function call(path, body) {
  const answer = await send("v3/" + path, { method: "POST", body: JSON.stringify(body), signal: AbortSignal.timeout(CALL_MS) });
  return answer.json();
}

async function* linesOf(stream) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let pieces = [];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = value.split("\n");
    pieces.push(lines[0]);
    for (const line of lines.slice(1)) {
      const whole = pieces.join("");
      if (whole !== "") yield whole;
      pieces = [line];
    }
  }
}

/** Watches, all in one stream, until it ends or the signal says so. `created` is called when the watches are there; with `partly` also without those
 * that the user may not have. */
export async function watch(requests, { signal, events, created = () => {}, partly = false }) {
  const body = requests.map((create_request) => JSON.stringify({ create_request })).join("\n");
  const answer = await send("v3/watch", { method: "POST", body, signal });
  let missing = requests.length;
  for await (const line of linesOf(answer.body)) {
    const { result, error } = JSON.parse(line);
    if (error) throw new Error(error.message);
    const declined = result.created && result.canceled && partly;
    if (result.canceled && !declined) throw new Error(result.cancel_reason ?? "the watch was canceled");
    if (result.created && --missing === 0) created();
    if (result.events) events(result.events);
  }
}
