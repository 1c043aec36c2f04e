// Who is logged in. The token stays with this tab and goes along with each question, also to the other members. It is no cookie, which the browser
// would add to what other pages send.

import { byId, say } from "./dom.js";

const PLACE = "conclave-login";
const WANTS_LOGIN = ["etcdserver: user name is empty", "etcdserver: invalid auth token"];
let login = JSON.parse(sessionStorage.getItem(PLACE) ?? "null");  // {user, token}
let wanted = false;

/** What goes along with each question. */
export const credentials = () => (login === null ? {} : { Authorization: login.token });

/** Nothing is asked any more until somebody has logged in. */
export const loginWanted = () => wanted;

export const isDenied = (problem) => String(problem.message).includes("permission denied");

function keepLogin(now) {
  login = now;
  if (now === null) sessionStorage.removeItem(PLACE);
  else sessionStorage.setItem(PLACE, JSON.stringify(now));
}

function show() {
  document.body.classList.toggle("locked", wanted);
  byId("logged-in").hidden = login === null || wanted;
  if (login !== null) say(byId("user-shown"), `logged in as ${login.user}`);
}

/** Told of each refusal: some mean that the member does not know who asks. */
export function noteRefusal(message) {
  if (wanted || !WANTS_LOGIN.includes(message)) return;
  say(byId("login-state"), login === null ? "" : "You were logged out: the login has ended.");
  keepLogin(null);
  wanted = true;
  show();
  byId("user").focus();
}

async function logIn(event) {
  event.preventDefault();
  const name = byId("user").value;
  say(byId("login-state"), "checking");
  try {
    const answer = await fetch("v3/auth/authenticate", { method: "POST", body: JSON.stringify({ name, password: byId("password").value }) });
    const { token, message } = await answer.json();
    if (!answer.ok) throw new Error(message.replace("etcdserver: ", ""));
    keepLogin({ user: name, token });
    wanted = false;
    byId("password").value = "";
    say(byId("login-state"), "");
    show();
  } catch (problem) {
    say(byId("login-state"), problem.message);
  }
}

export function startLogin() {
  byId("login").addEventListener("submit", logIn);
  byId("log-out").addEventListener("click", () => {
    keepLogin(null);
    location.reload();  // forgets what it shows
  });
  show();
}
