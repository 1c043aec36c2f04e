// @ts-check
// Output as a terminal would show it: colour codes are applied, and all other escape sequences are dropped.

import { el, visible } from "./dom.js";

const SEQUENCE = /\x1b(?:\[([0-9;:]*)([@-~])|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\^_()][0-9A-Za-z]?)/;
const NAMES = ["black", "red", "green", "yellow", "blue", "magenta", "cyan", "white"];

/** Appends chunks of output to the element `into`. */
export class Terminal {
  /** @param {HTMLElement} into */
  constructor(into) {
    this.into = into;
    this.rest = "";
    this.style = { bold: false, color: "" };
  }

  /** @param {string} text */
  write(text) {
    let left = this.rest + text;
    this.rest = "";
    for (;;) {
      const found = SEQUENCE.exec(left);
      if (!found) break;
      this.add(left.slice(0, found.index));
      if (found[2] === "m") this.set(found[1]);
      left = left.slice(found.index + found[0].length);
    }
    // An escape sequence may be split across two chunks.
    const begun = left.lastIndexOf("\x1b");
    if (begun >= 0 && left.length - begun < 40) {
      this.rest = left.slice(begun);
      left = left.slice(0, begun);
    }
    this.add(left);
  }

  /** @param {string} text */
  add(text) {
    if (!text) return;
    const { bold, color } = this.style;
    const shown = visible(text.replace(/\r\n/g, "\n"));
    this.into.append(bold || color ? el("span", { class: `${bold ? "bold" : ""} ${color && `ansi-${color}`}`.trim() }, shown) : shown);
  }

  /** @param {string} codes */
  set(codes) {
    const numbers = codes.split(/[;:]/).map(Number);
    for (let i = 0; i < numbers.length; ++i) {
      const code = numbers[i];
      if (code === 0) this.style = { bold: false, color: "" };
      else if (code === 1) this.style.bold = true;
      else if (code === 22) this.style.bold = false;
      else if (code === 39) this.style.color = "";
      else if (code >= 30 && code <= 37) this.style.color = NAMES[code - 30];
      else if (code >= 90 && code <= 97) this.style.color = NAMES[code - 90];
      else if (code === 38 || code === 48) i += numbers[i + 1] === 2 ? 4 : 2; // a colour of 256 or of millions
    }
  }
}
