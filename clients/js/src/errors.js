/** @import { ErrorCode } from "../index.js" */

export class ConclaveError extends Error {
  /** @param {ErrorCode} code @param {string} message @param {{ cause?: unknown }} [options] */
  constructor(code, message, options) {
    super(message, options);
    this.name = "ConclaveError";
    this.code = code;
  }
}

/** The failure of one attempt at one member. Those with the code `unavailable` are retried. */
export class AttemptError extends ConclaveError {
  /**
   * @param {ErrorCode} code
   * @param {string} message
   * @param {boolean} uncertain The member may have applied the request, or may still apply it.
   * @param {"login" | "lease" | "endpoint" | "connection" | "hangup" | "reopen" | "foreign"} [fault] Where it needs special handling.
   */
  constructor(code, message, uncertain, fault) {
    super(code, message);
    this.uncertain = uncertain;
    this.fault = fault;
  }
}

/** @param {unknown} error @param {...ErrorCode} codes */
export const hasCode = (error, ...codes) => error instanceof ConclaveError && codes.includes(error.code);

/** @param {unknown} error @param {AttemptError["fault"]} fault */
export const hasFault = (error, fault) => error instanceof AttemptError && error.fault === fault;

/**
 * The failure behind an `unknown-outcome`, or else the error itself.
 * @param {unknown} error
 */
export const causeOf = (error) => (error instanceof ConclaveError ? (error.cause ?? error) : error);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));
