"use strict";
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
/** @import { Session } from "./session.js" */
const { isDeepStrictEqual } = require("./node.js").util;
const { Scope } = require("./scope.js");

/**
 * Yields the states of a stream across reconnections. The connection is read all the time, so that a slow reader
 * gets the newest state, and is not mistaken for a silent member.
 * @param {Session} session @param {string} path @param {object} body @param {Call} call
 * @returns {AsyncGenerator<Message, never, void>}
 */
async function* states(session, path, body, { signals = [], timeoutMs = Infinity }) {
  using scope = new Scope(...signals, session.scope);
  /** @type {Message | undefined} */
  let newest;
  let delivered;
  /** @type {Scope | undefined} */
  let idle;
  /** @param {Message} result */
  const onResult = (result) => {
    newest = result;
    idle?.end();
  };
  const call = { signals: [scope], timeoutMs, background: true, onResult };
  session.cluster.call(path, body, call).catch((error) => scope.end(error));
  for (;;) {
    scope.throwIfEnded();
    if (newest && !isDeepStrictEqual(newest, delivered)) {
      delivered = newest;
      yield structuredClone(newest); // The reader may change its copy.
    } else {
      idle = new Scope(scope).keepProcessRunning();
      await idle.untilEnd();
    }
  }
}

exports.states = states;
