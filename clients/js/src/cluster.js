/** @import { Message } from "./member.js" */
/** @import { Settings } from "./settings.js" */
import { toJson } from "./arguments.js";
import { AttemptError, ConclaveError, hasCode, hasFault, messageOf } from "./errors.js";
import { Member } from "./member.js";
import { Scope } from "./scope.js";
import { Timelines } from "./timelines.js";

/**
 * @typedef {object} Call
 * @property {(AbortSignal | undefined)[]} [signals]
 * @property {number} [timeoutMs] For all attempts together.
 * @property {boolean} [background] The call does not keep the process running.
 * @property {string} [guard]
 * @property {boolean} [writes] A failure after an uncertain attempt is `unknown-outcome`.
 * @property {string} [probe] The write must not be applied twice. A read of this key first finds a working member.
 * @property {boolean} [waits] The member may rightly stay silent.
 * @property {(result: Message) => void} [onResult] The response is a stream.
 * @property {() => void} [onSlow] A slow attempt stays open, and calls this.
 * @property {(failure: AttemptError, member: Member) => void} [onFailure] Sees each failed attempt.
 * @property {() => void} [onAttempt] Runs before each attempt, and again after its probe.
 */

const LOGIN = "/v3/auth/authenticate";
const CONNECT_MS = 3000;
const BACKOFF_MS_MIN = 25;

/** Retries calls across the members, and logs in. */
export class Cluster {
  #members;
  #current = 0;
  #scope = new Scope();
  /** @type {Promise<string> | undefined} */
  #token;
  /** How often a member was found silent. Such a member may still have requests that it applies much later. */
  silences = 0;

  /** @param {Settings} settings */
  constructor(settings) {
    this.settings = settings;
    this.timelines = new Timelines(settings.urls.length, (url) => this.#moveTo(url));
    this.#members = settings.urls.map((url) => new Member(url, settings.tls, this.timelines));
  }

  /**
   * Makes a first call, and gives up early if no endpoint behaves like a member.
   * @param {AbortSignal} [signal]
   */
  async connect(signal) {
    const giveUpAt = performance.now() + CONNECT_MS;
    const unreachable = new Set();
    /** @type {Call["onFailure"]} */
    const onFailure = (failure, member) => {
      if (failure.fault && failure.fault !== "login") unreachable.add(member);
      else unreachable.delete(member);
      if (unreachable.size < this.#members.length || performance.now() < giveUpAt) return;
      throw failure.fault === "hangup" ? member.wrongEndpoint("connections are closed without a response", false) : failure;
    };
    const call = { signals: [signal], onFailure };
    await (this.#token = this.#logIn(call));
    const { header } = await this.call("/v3/lease/timetolive", { ID: "0" }, call);
    if (!header) throw this.#members[this.#current].wrongEndpoint("the response is not a member's", false);
  }

  /** @param {string} path @param {object} body @param {Call} call @returns {Promise<Message>} */
  async call(path, body, call) {
    const json = toJson(body);
    const { signals = [], timeoutMs = this.settings.timeoutMs } = call;
    const scope = new Scope(...signals, this.#scope.signal);
    const wrongEndpoints = new Set();
    let uncertain = false;
    let problem = "no response";
    let foreign = ""; // Dead endpoints must not hide the one that answers.
    scope.expireAfter(timeoutMs, () => `${path}: ${problem}`);
    if (!call.background) scope.keepProcessRunning();
    try {
      for (let failures = 0, silences = this.silences; ; ) {
        scope.signal.throwIfAborted();
        const member = this.#members[this.#current];
        const started = performance.now();
        call.onAttempt?.();
        // When all members are slow, only a longer limit lets an attempt finish.
        const rounds = Math.floor(Math.min(failures, this.silences - silences) / this.#members.length);
        try {
          return await this.#attempt({ member, path, json, scope, limitMs: this.settings.attemptMs * 2 ** rounds }, call);
        } catch (failure) {
          if (!(failure instanceof AttemptError)) throw failure;
          uncertain ||= failure.uncertain;
          if (failure.fault === "foreign") foreign = `; ${failure.message}`;
          problem = failure.message + (failure.fault === "foreign" ? "" : foreign);
          call.onFailure?.(failure, member);
          // Calls whose timeout is shorter than an attempt's would otherwise stay at a frozen member for ever.
          const timedOut = scope.signal.reason?.name === "TimeoutError" || hasCode(scope.signal.reason, "unavailable");
          if (timedOut && !call.waits) this.#leave(member);
          scope.signal.throwIfAborted();
          if (failure.fault === "reopen") {
            [failures, silences] = [0, this.silences];
            continue;
          }
          const othersRemain = failure.fault === "endpoint" && wrongEndpoints.add(member).size < this.#members.length;
          if (failure.code !== "unavailable" && !othersRemain) throw failure;
          this.#leave(member);
          if (uncertain && call.probe !== undefined) throw failure;
        }
        const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** failures++, this.settings.backoffMsMax);
        await scope.sleep(Math.max(0, started + backoffMs * (0.5 + Math.random() / 2) - performance.now()));
      }
    } catch (cause) {
      if (!uncertain || !call.writes) throw cause;
      throw new ConclaveError("unknown-outcome", `${path} may or may not take effect: ${messageOf(cause)}`, { cause });
    } finally {
      scope.end();
    }
  }

  close() {
    this.#scope.end(new ConclaveError("closed", "the client is closed"));
    for (const member of this.#members) member.close();
  }

  /** @typedef {{ member: Member, path: string, json: string, scope: Scope, limitMs: number }} Attempt */

  /** @param {Attempt} attempt @param {Call} call */
  async #attempt(attempt, call) {
    const login = attempt.path === LOGIN ? undefined : (this.#token ??= this.#logIn({ background: true }));
    const token = login && (await attempt.scope.race(login).catch(throwAsNotSent));
    /** @type {Record<string, string>} */
    const headers = { "Content-Type": "application/json", ...(token && { Authorization: token }) };
    try {
      if (call.probe !== undefined) {
        await this.#probe(attempt, headers, call.probe);
        call.onAttempt?.();
      }
      if (call.guard !== undefined) headers["Conclave-Guard-Bin"] = Buffer.from(call.guard).toString("base64");
      return await this.#send(attempt, headers, call);
    } catch (failure) {
      if (!hasFault(failure, "login") || !login || !this.settings.login) throw failure;
      if (this.#token === login) this.#token = undefined;
      throw new AttemptError("unavailable", messageOf(failure), false, "login");
    }
  }

  /** @param {Attempt} attempt @param {Record<string, string>} headers @param {string} key */
  async #probe(attempt, headers, key) {
    try {
      await this.#send({ ...attempt, path: "/v3/kv/range", json: toJson({ key, count_only: true }) }, headers, {});
    } catch (failure) {
      if (!hasCode(failure, "denied")) throwAsNotSent(failure); // A user may be allowed to write and not to read.
    }
  }

  /** @param {Attempt} attempt @param {Record<string, string>} headers @param {Call} call */
  async #send({ member, path, json, scope: parent, limitMs }, headers, { waits, onResult, onSlow, probe }) {
    const lasts = waits || onResult;
    const scope = new Scope(parent.signal, lasts ? member.responsive.signal : undefined);
    const onSilence = () => {
      this.#foundSilent(member);
      if (onSlow) onSlow();
      else if (probe === undefined) scope.end(); // A write that cannot be retried can only wait.
    };
    const limit = waits ? undefined : scope.after(limitMs, onSilence);
    // A connection can die unnoticed while its member answers on others.
    const reopen = lasts ? scope.after(this.settings.reopenMs, () => scope.end("reopen")) : undefined;
    /** @param {Message} [result] */
    const onLine = (result) => {
      if (scope.ended) return;
      clearTimeout(limit);
      reopen?.refresh();
      if (result) onResult?.(result);
    };
    return await member.send(path, json, { headers, scope, onLine: onResult && onLine }).finally(() => scope.end());
  }

  /** @param {Call} call @returns {Promise<string>} */
  async #logIn(call) {
    if (!this.settings.login) return "";
    try {
      return (await this.call(LOGIN, this.settings.login, call)).token;
    } catch (error) {
      if (messageOf(error).endsWith("authentication is not enabled")) return "";
      this.#token = undefined;
      throw error;
    }
  }

  /** @param {URL} url Of a member of the cluster that has replaced the known one, whose members may still serve streams. */
  #moveTo(url) {
    this.#current = this.settings.urls.indexOf(url);
    for (const member of this.#members) member.abandonConnections("reopen");
  }

  /** @param {Member} member */
  #foundSilent(member) {
    this.silences++;
    this.#leave(member);
    member.abandonConnections();
  }

  /**
   * Calls that fail together advance only once.
   * @param {Member} member
   */
  #leave(member) {
    this.timelines.noteFailure(member.url);
    if (this.#members[this.#current] === member) this.#current = (this.#current + 1) % this.#members.length;
  }
}

/**
 * A failed login or probe leaves no doubt about the request that was to follow.
 * @param {unknown} error @returns {never}
 */
function throwAsNotSent(error) {
  if (!(error instanceof ConclaveError)) throw error;
  throw new AttemptError(error.code, error.message, false, error instanceof AttemptError ? error.fault : undefined);
}
