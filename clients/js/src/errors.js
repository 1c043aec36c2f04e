/** @import { ErrorCode } from "../index.js" */
import { format } from "node:util";
import { ConclaveError } from "./index.cjs";

export { ConclaveError };

/** @typedef {"login" | "lease" | "session" | "unsupported" | "endpoint" | "connection" | "hangup" | "reopen" | "foreign"} Fault */

/** The failure of one attempt at one member. Those with the code `unavailable` are retried. */
export class AttemptError extends ConclaveError {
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
export const hasCode = (error, ...codes) => error instanceof ConclaveError && codes.includes(error.code);

/** @param {unknown} error @param {...(Fault | undefined)} faults */
export const hasFault = (error, ...faults) => error instanceof AttemptError && faults.includes(error.fault);

/**
 * The failure behind an `unknown-outcome`, or else the error itself.
 * @param {unknown} error
 */
export const causeOf = (error) => (error instanceof ConclaveError ? (error.cause ?? error) : error);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : format("%s", error));
