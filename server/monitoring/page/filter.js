// The form above a view. Each control stands for the parameter of the address that has its name.

import { addressWith } from "./address.js";
import { decode, encode } from "./bytes.js";
import { byId } from "./dom.js";

const form = byId("filter");

const valueOf = (control) => (control.type === "checkbox" ? (control.checked ? "1" : "") : encode(control.value));

/** Shows the controls that are named in `used`, with those placeholders and the values of `parameters`. */
export function fillFilter(used, parameters) {
  form.hidden = Object.keys(used).length === 0;
  for (const control of form.elements) {
    const value = parameters[control.name] ?? "";
    control.closest("label").hidden = !(control.name in used);
    if (used[control.name]) control.placeholder = used[control.name];
    if (control.type === "checkbox") control.checked = value !== "";
    else if (valueOf(control) !== value) control.value = decode(value) ?? "";
  }
}

/** `navigate` is called after the form has changed the address. */
export function startFilter(navigate) {
  const go = (method, control) => {
    history[method](null, "", addressWith({ [control.name]: valueOf(control), page: "", from: "" }));
    navigate();
  };
  // Typing adds no entries to the history. A prefix is read from the cluster, so it waits for Enter.
  form.addEventListener("input", ({ target }) => target.name !== "prefix" && go("replaceState", target));
  form.elements.prefix.addEventListener("keydown", ({ key, target }) => key === "Enter" && go("pushState", target));
  form.addEventListener("submit", (event) => event.preventDefault());
  document.addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input") || form.hidden) return;
    event.preventDefault();
    form.querySelector("label:not([hidden]) input").focus();
  });
}
