"use strict";
/** @import { ErrorCode } from "../index.js" */
/** @import { Settings } from "./settings.js" */
/** @import { Timelines } from "./timelines.js" */
/** @import { Response } from "./link.js" */
const { AttemptError, hasFault, messageOf } = require("./errors.js");
const { Link, eventOf } = require("./link.js");
const { Scope } = require("./scope.js");

/** @typedef {Record<string, any>} Message A response, as recipes.proto or etcd's API defines it. */

const OTHER_TIMELINE = 412; // The status of a request that expects another timeline. It was not applied.
const WRONG_ENDPOINT = /^(HPE_|ERR_SSL_|ERR_TLS_|UNABLE_TO_|INVALID_(CA|PURPOSE)$|EPROTO$)|CERT/;
const ENDPOINT_HINT = "check the TLS settings, and that this is a member's HTTP port (--listen-http)";
const TLS_HINT = "if the member uses TLS, set the option tls";
const LOGIN_HINT = "check user and password (a client certificate logs in only as a user without a password)";
/** @type {Record<string, [ErrorCode, AttemptError["fault"]?] | undefined>} By the cause, or else by the gRPC status. */
const REFUSALS = {
  fenced: ["lost"],
  lease_not_found: ["lost", "lease"],
  session_expired: ["unavailable", "session"],
  unauthenticated: ["denied", "login"],
  unsupported: ["invalid", "unsupported"],
  overloaded: ["unavailable", "overloaded"],
  not_leader: ["unavailable"],
  3: ["invalid"],
  7: ["denied"],
  8: ["exhausted"],
  9: ["invalid"],
  condition_failed: ["conflict"],
  10: ["not-acquired"],
  11: ["invalid"],
  16: ["denied", "login"],
};

/** Sends single attempts to one member or balancer. It has two links, so that no renewal or release queues behind calls. */
class Member {
  #tls;
  #timelines;
  /** @type {boolean | undefined} Unknown until the first response. */
  isBehindProxy;
  /** The last response named the client's timeline. */
  isOwnCluster = false;
  /** The client began with this address, or its cluster has named it or answered there. */
  isOwnAddress = false;
  isProbed = false;
  /** As its last response said. A proxy's own response names none. */
  electionTimeoutMs = Infinity;
  /** Ends when the waits and streams are to start again, on the same links. */
  waits = new Scope();

  /** @param {URL} url @param {Settings["tls"]} tls @param {Timelines} timelines */
  constructor(url, tls, timelines) {
    this.url = url;
    this.#tls = tls;
    this.#timelines = timelines;
    this.calls = this.newLink();
    this.urgent = this.newLink();
  }

  /**
   * Rejects only with an AttemptError. With `onLine`, the response is a stream, which fails at its end unless `onLine` has
   * returned true.
   * @param {Link} link
   * @param {import("./link.js").Exchange} exchange
   * @param {(result?: Message) => boolean} [onLine]
   * @returns {Promise<Message>}
   */
  async send(link, { path, json, headers, scope, onSent, onMoved }, onLine) {
    let connected = false;
    try {
      const { expected } = this.#timelines;
      const noteSent = (/** @type {boolean} */ sent) => (connected = sent) && onSent?.(sent);
      const response = await link.send({
        path,
        json,
        headers: { ...headers, "conclave-timeline": expected },
        scope,
        onSent: noteSent,
        onMoved,
      });
      const onReceived = () => {
        if (!link.isHttp1) link.deliveredAt = performance.now();
        onMoved?.();
      };
      onReceived();
      link.wasSilent = false;
      return await this.#read(response, expected, onReceived, onLine);
    } catch (error) {
      if (scope.ended && !hasFault(error, "reopen")) {
        const fault = scope.reason === "reopen" ? "reopen" : undefined;
        throw new AttemptError("unavailable", `${this.url.origin} did not respond`, connected, fault);
      }
      if (error instanceof AttemptError) throw error;
      this.isOwnCluster = false;
      throw this.#connectionError(error, connected);
    }
  }

  /**
   * The waits cannot notice a failure themselves, so they go with the renewals. But the renewals keep their link after the failure of
   * a call: the endpoint may have no room for a new connection.
   * @param {Link} failed
   */
  replace(failed) {
    if (failed === this.urgent) return this.replaceLinks();
    this.calls = this.newLink();
    failed.scope.end();
  }

  /** @param {"reopen"} [reason] The member has not failed. */
  replaceLinks(reason) {
    const old = [this.calls, this.urgent];
    [this.calls, this.urgent] = [this.newLink(), this.newLink()];
    for (const link of old) link.scope.end(reason);
  }

  restartWaits() {
    const old = this.waits;
    this.waits = new Scope();
    old.end("reopen");
  }

  newLink() {
    return new Link(this.url, this.#tls);
  }

  close() {
    this.calls.scope.end();
    this.urgent.scope.end();
  }

  /** @param {string} problem @param {boolean} uncertain @param {AttemptError["fault"]} fault */
  wrongEndpoint(problem, uncertain, hint = ENDPOINT_HINT, fault = "endpoint") {
    return new AttemptError("invalid", `${this.url.origin}: ${problem}; ${hint}`, uncertain, fault);
  }

  /** @param {Response} response @param {string} expected @param {() => void} onReceived @param {(result?: Message) => boolean} [onLine] */
  async #read(response, expected, onReceived, onLine) {
    const { status } = response;
    let text = "";
    this.isBehindProxy = Boolean(response.headers.server ?? response.headers.via); // No member sends these.
    const electionTimeoutMs = Number(response.headers["conclave-election-timeout"]);
    this.electionTimeoutMs = electionTimeoutMs > 0 ? electionTimeoutMs : Infinity;
    const lineage = response.headers["conclave-timeline"];
    response.body.setEncoding("utf8");
    if (onLine && status === 200) {
      this.#checkTimeline(lineage, status);
      // The link ends the response, at a safe moment.
      for await (const chunk of response.body.iterator({ destroyOnReturn: false })) {
        onReceived();
        text += chunk;
        if (!chunk.includes("\n")) continue;
        const lines = text.split("\n");
        text = lines.pop() ?? "";
        for (const line of lines) if (onLine(line.trim() ? this.#parse(status, line).result : undefined)) return {};
      }
      throw new Error("the stream ended");
    }
    if (response.body.destroyed) throw new Error("the response is incomplete");
    response.body.on("data", (chunk) => {
      onReceived();
      text += chunk;
    });
    await eventOf(response.body, "end");
    this.#checkTimeline(lineage, status);
    if (status === OTHER_TIMELINE && expected !== this.#timelines.expected)
      throw new AttemptError("unavailable", "the cluster was restored or replaced", false, "reopen");
    return this.#parse(status, text);
  }

  /**
   * Discards the response of a cluster that the client does not use.
   * @param {unknown} lineage @param {number} status
   */
  #checkTimeline(lineage, status) {
    const problem = this.#timelines.admit(this.url, String(lineage ?? ""), status === 200);
    this.isOwnCluster = Boolean(lineage) && !problem;
    if (problem) throw new AttemptError("unavailable", `${this.url.origin}: ${problem}`, status !== OTHER_TIMELINE, "foreign");
  }

  /** @param {number} status @param {string} text @returns {Message} */
  #parse(status, text) {
    let body;
    try {
      body = JSON.parse(text);
    } catch {
      // A proxy reports errors in HTML, and may cut a response short.
      if (status === 200 && /^\s*(\{|$)/.test(text)) throw new Error("the response is incomplete");
    }
    if (status === 200 && body && typeof body === "object" && !body.error) return body;
    const error = body?.error?.code ? body.error : body;
    const fallback = `HTTP status ${status}${/too many connections/.test(text) ? ", too many connections" : ""}`;
    const failure = this.#refusal(error?.http_code ?? status, String(error?.message ?? fallback), error ?? {});
    throw Object.assign(failure, { status: error?.code ?? 0 });
  }

  /** @param {number} status @param {string} text @param {Message} error */
  #refusal(status, text, error) {
    // Neither a proxy nor a member's HTTP server, which has not read the call, names a cause.
    const cause = error.cause ?? (text.includes("too many connections") ? "overloaded" : undefined);
    const isTemporary = status === 408 || (status >= 499 && status !== 501);
    const uncertain = error.uncertain ?? (isTemporary && !cause);
    const message = `${this.url.origin}: ${status === 413 ? "too large: " : ""}${text}`;
    const ofProxy = { 401: 16, 403: 7, 413: 3, 429: "overloaded" }[status] ?? "";
    const [code, fault] = REFUSALS[cause] ?? REFUSALS[error.code ?? ofProxy] ?? [];
    if (isTemporary) return new AttemptError("unavailable", message, uncertain, fault === "overloaded" ? fault : undefined);
    if (code) return new AttemptError(code, fault === "login" ? `${message}; ${LOGIN_HINT}` : message, uncertain, fault);
    return this.wrongEndpoint(
      `unexpected response (${text})`,
      status < 300,
      undefined,
      status === 404 ? "unsupported" : "endpoint",
    );
  }

  /** @param {unknown} error @param {boolean} connected */
  #connectionError(error, connected) {
    const { code = "" } = /** @type {NodeJS.ErrnoException} */ (error);
    const problem = messageOf(error).trim() || code;
    const state = /ALERT_CERTIFICATE_(REVOKED|EXPIRED)/.exec(code)?.[1].toLowerCase();
    if (state) return this.wrongEndpoint(`${state} certificate`, connected, "get a new client certificate");
    if (WRONG_ENDPOINT.test(code)) return this.wrongEndpoint(problem, connected);
    const fault = code === "ECONNRESET" || code === "EPIPE" ? "hangup" : "connection";
    const hint = fault === "hangup" && this.url.protocol === "http:" && this.isBehindProxy === undefined ? `; ${TLS_HINT}` : "";
    return new AttemptError("unavailable", `${this.url.origin}: ${problem}${hint}`, connected, fault);
  }
}

exports.Member = Member;
