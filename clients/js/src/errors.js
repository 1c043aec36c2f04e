"use strict";
/** @import { ErrorCode } from "../index.js" */
const { format } = require("./node.js").util;

class ConclaveError extends Error {
  /** @param {ErrorCode} code @param {string} message @param {{ cause?: unknown }} [options] */
  constructor(code, message, options) {
    super(message, options);
    this.name = "ConclaveError";
    this.code = code;
  }
}

/** @typedef {"login" | "lease" | "session" | "unsupported" | "endpoint" | "connection" | "hangup" | "reopen" | "foreign" | "overloaded"} Fault */

/** The failure of one attempt at one member. Those with the code `unavailable` are retried. */
class AttemptError extends ConclaveError {
  /** The gRPC status, if a member has refused the request. */
  status = 0;

  /**
   * @param {ErrorCode} code
   * @param {string} message
   * @param {boolean} uncertain The member may have applied the request, or may still apply it.
   * @param {Fault} [fault] Where it needs special handling.
   */
  constructor(code, message, uncertain, fault) {
    super(code, message);
    this.uncertain = uncertain;
    this.fault = fault;
  }
}

/** @param {unknown} error @param {...ErrorCode} codes */
const hasCode = (error, ...codes) => error instanceof ConclaveError && codes.includes(error.code);

/** @param {unknown} error @param {...(Fault | undefined)} faults */
const hasFault = (error, ...faults) => error instanceof AttemptError && faults.includes(error.fault);

/**
 * The failure behind an `unknown-outcome`, or else the error itself.
 * @param {unknown} error
 */
const causeOf = (error) => (error instanceof ConclaveError ? (error.cause ?? error) : error);

/** @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? error.message : format("%s", error));

exports.ConclaveError = ConclaveError;
exports.AttemptError = AttemptError;
exports.hasCode = hasCode;
exports.hasFault = hasFault;
exports.causeOf = causeOf;
exports.messageOf = messageOf;
