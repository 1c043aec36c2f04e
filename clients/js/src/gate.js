"use strict";
const { Scope } = require("./scope.js");

/** Bounds how many attempts are under way at once, and admits the others in order. */
class Gate {
  #limit;
  #inside = 0;
  /** @type {Set<() => void>} */
  #queue = new Set();

  /** @param {() => number} limit */
  constructor(limit) {
    this.#limit = limit;
  }

  get isEmpty() {
    return this.#inside === 0;
  }

  get isFull() {
    return this.#inside >= this.#limit();
  }

  /**
   * Waits for a place, or for the end of `parent`. The place is free again when the returned scope ends.
   * @param {Scope} parent @returns {Promise<Scope>}
   */
  enter(parent) {
    const place = new Scope(parent);
    return new Promise((resolve) => {
      const admit = () => resolve(place);
      this.#queue.add(admit);
      place.onEnd(() => {
        if (!this.#queue.delete(admit)) this.#inside--;
        admit();
        this.#admitMore();
      });
      this.#admitMore();
    });
  }

  #admitMore() {
    while (this.#queue.size > 0 && this.#inside < this.#limit()) {
      const [admit] = this.#queue;
      this.#queue.delete(admit);
      this.#inside++;
      admit();
    }
  }
}

exports.Gate = Gate;
