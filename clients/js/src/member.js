/** @import { ErrorCode } from "../index.js" */
/** @import { Settings } from "./settings.js" */
/** @import { Timelines } from "./timelines.js" */
import http from "node:http";
import https from "node:https";
import { AttemptError, hasFault, messageOf } from "./errors.js";
import { Scope } from "./scope.js";

/** @typedef {Record<string, any>} Message A response, as recipes.proto or etcd's API defines it. */

const IDLE_MS = 30_000; // Less than members and common proxies allow.
const OTHER_TIMELINE = 412; // The status of a request that expects another timeline. It was not applied.
const NOT_APPLIED = /^etcdserver: (no leader|leader changed|server stopped)$|too many connections/;
const WRONG_ENDPOINT = /^(HPE_|ERR_SSL_|ERR_TLS_|UNABLE_TO_|INVALID_(CA|PURPOSE)$|EPROTO$)|CERT/;
const ENDPOINT_HINT = "check the TLS settings, and that this is a member's HTTP port (--listen-http)";
const TLS_HINT = "if the member uses TLS, set the option tls";
const LOGIN_HINT = "set user and password (a client certificate logs in only as a user without a password)";
/** @type {Record<number, ErrorCode | undefined>} By gRPC status. */
const REFUSALS = { 3: "invalid", 7: "denied", 8: "exhausted", 9: "invalid", 10: "not-acquired", 11: "invalid" };

/** Sends single attempts to one member. Unlike fetch, node:http takes certificates and tells whether it has connected. */
export class Member {
  #protocol;
  #agent;
  #timelines;
  #hasResponded = false;
  /** Ends, and is replaced, when the member is found silent. */
  responsive = new Scope();

  /** @param {URL} url @param {Settings["tls"]} tls @param {Timelines} timelines */
  constructor(url, tls, timelines) {
    this.url = url;
    this.#timelines = timelines;
    this.#protocol = url.protocol === "https:" ? https : http;
    const resumption = { maxCachedSessions: 0 }; // A resumed TLS session would keep the old certificate.
    // The number of sockets has no limit, so a renewal never queues behind waits.
    this.#agent = new this.#protocol.Agent({ keepAlive: true, maxFreeSockets: 16, timeout: IDLE_MS, ...resumption });
    const agent = /** @type {any} */ (this.#agent);
    const open = agent.createConnection.bind(agent);
    if (tls) agent.createConnection = (/** @type {object} */ options) => open({ ...options, ...tls() });
  }

  /**
   * Rejects only with an AttemptError. With `onLine`, the response is a stream, whose end is a failure too.
   * @param {string} path
   * @param {string} json
   * @param {{ headers: Record<string, string>, scope: Scope, onLine?: (result?: Message) => void }} options
   * @returns {Promise<Message>}
   */
  async send(path, json, { headers, scope, onLine }) {
    let connected = false;
    const exchange = new Scope(scope.signal);
    try {
      exchange.signal.throwIfAborted();
      const request = this.#protocol.request(this.url.origin + path, { method: "POST", agent: this.#agent, headers });
      const { expected } = this.#timelines;
      request.setHeader("Conclave-Timeline", expected);
      exchange.onEnd(() => request.destroy()); // Does nothing once the connection is back in the pool.
      request.on("socket", (socket) => {
        socket.unref();
        if (!socket.connecting) connected = true;
        else socket.once(this.#protocol === https ? "secureConnect" : "connect", () => (connected = true));
      });
      const response = new Promise((resolve, reject) => request.on("response", resolve).on("error", reject).end(json));
      return await this.#read(await response, expected, onLine);
    } catch (error) {
      if (scope.ended && !hasFault(error, "reopen")) {
        const fault = scope.signal.reason === "reopen" ? "reopen" : undefined;
        throw new AttemptError("unavailable", `${this.url.origin} did not respond`, connected, fault);
      }
      throw error instanceof AttemptError ? error : this.#connectionError(error, connected);
    } finally {
      exchange.end();
    }
  }

  /**
   * Moves the waits and streams on. Behind a proxy, the idle connections may lead to the same silent member.
   * @param {"reopen"} [reason] The member has not failed.
   */
  abandonConnections(reason) {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
    this.responsive.end(reason);
    this.responsive = new Scope();
  }

  close() {
    this.#agent.destroy();
  }

  /** @param {string} problem @param {boolean} uncertain */
  wrongEndpoint(problem, uncertain, hint = ENDPOINT_HINT) {
    return new AttemptError("invalid", `${this.url.origin}: ${problem}; ${hint}`, uncertain, "endpoint");
  }

  /** @param {http.IncomingMessage} response @param {string} expected @param {(result?: Message) => void} [onLine] */
  async #read(response, expected, onLine) {
    const status = response.statusCode ?? 0;
    let text = "";
    this.#hasResponded = true;
    const lineage = response.headers["conclave-timeline"];
    if (onLine && status === 200) this.#checkTimeline(lineage, status);
    for await (const chunk of response.setEncoding("utf8")) {
      text += chunk;
      if (!onLine || status !== 200 || !chunk.includes("\n")) continue;
      const lines = text.split("\n");
      text = lines.pop() ?? "";
      for (const line of lines) onLine(line.trim() ? this.#parse(status, line).result : undefined);
    }
    if (onLine && status === 200) throw new Error("the stream ended");
    this.#checkTimeline(lineage, status);
    if (status === OTHER_TIMELINE && expected !== this.#timelines.expected)
      throw new AttemptError("unavailable", "the cluster was restored or replaced", false, "reopen");
    const body = this.#parse(status, text);
    // Members up to version 0.4 name only their cluster and revision, and only in responses of etcd's API.
    const { header } = body.result ?? body;
    if (!lineage && header) this.#checkTimeline(header.cluster_id, status, Number(header.revision) || 0);
    return body;
  }

  /**
   * Discards the response of a cluster that the client does not use.
   * @param {unknown} lineage @param {number} status
   */
  #checkTimeline(lineage, status, revision = 0) {
    const problem = this.#timelines.admit(this.url, String(lineage ?? ""), status === 200, revision);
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
    throw this.#refusal(error?.http_code ?? status, error?.code, String(error?.message ?? fallback));
  }

  /** @param {number} status @param {number} grpcStatus @param {string} text */
  #refusal(status, grpcStatus, text) {
    const message = `${this.url.origin}: ${text}`;
    /** @param {ErrorCode} code @param {AttemptError["fault"]} [fault] */
    const refused = (code, fault) => new AttemptError(code, message, text.includes("may have been pushed"), fault);
    if (text === "etcdserver: user name is empty") return new AttemptError("denied", `${message}; ${LOGIN_HINT}`, false, "login");
    if (status === 401) return refused("denied", "login");
    if (text.startsWith("etcdserver: authentication failed")) return refused("denied");
    if (text === "etcdserver: requested lease not found") return refused("lost", "lease");
    if (text.startsWith("conclave: replaced")) return refused("replaced");
    if (text.startsWith("conclave: fenced")) return refused("lost");
    const isBusy = status === 429 && (!grpcStatus || /too many|overloaded/.test(text));
    if (isBusy || text === "etcdserver: not leader") return refused("unavailable");
    const code = REFUSALS[grpcStatus];
    if (code) return refused(code);
    if (status === 403 || status === 413) return refused(status === 403 ? "denied" : "invalid");
    const isTemporary = status === 408 || (status >= 499 && status !== 501);
    if (isTemporary) return new AttemptError("unavailable", message, !NOT_APPLIED.test(text));
    return this.wrongEndpoint(`unexpected response (${text})`, status < 300);
  }

  /** @param {unknown} error @param {boolean} connected */
  #connectionError(error, connected) {
    const { code = "" } = /** @type {NodeJS.ErrnoException} */ (error);
    const problem = messageOf(error).trim() || code;
    const state = /ALERT_CERTIFICATE_(REVOKED|EXPIRED)/.exec(code)?.[1].toLowerCase();
    if (state) return this.wrongEndpoint(`${state} certificate`, connected, "get a new client certificate");
    if (WRONG_ENDPOINT.test(code)) return this.wrongEndpoint(problem, connected);
    const fault = code === "ECONNRESET" || code === "EPIPE" ? "hangup" : "connection";
    const hint = fault === "hangup" && this.#protocol === http && !this.#hasResponded ? `; ${TLS_HINT}` : "";
    return new AttemptError("unavailable", `${this.url.origin}: ${problem}${hint}`, connected, fault);
  }
}
