"use strict";
/** @import { IncomingHttpHeaders } from "node:http" */
/** @import { ClientHttp2Session } from "node:http2" */
/** @import { Readable, Writable } from "node:stream" */
/** @import { TLSSocket } from "node:tls" */
/** @import { Settings } from "./settings.js" */
const { http, http2, https, net, timers, tls } = require("./node.js");
const { Scope } = require("./scope.js");

/**
 * @typedef {object} Exchange
 * @property {string} path
 * @property {string} json
 * @property {Record<string, string>} [headers]
 * @property {Scope} scope Its end cancels the request.
 * @property {(sent: boolean) => void} [onSent] Learns whether the member may have got the request.
 * @property {() => void} [onMoved] Some bytes of the request or of the response have moved.
 */
/** @typedef {{ status: number, headers: IncomingHttpHeaders, body: Readable }} Response */

const IDLE_MS = 30_000; // Less than members and common proxies allow.
const WINDOW_BYTES = 4 << 20;
// Beyond this size, a member gets the chance to refuse a request before it is sent. Its refusal could get lost afterwards.
const LARGE_BODY_BYTES = 1 << 20;
const FRAME_BYTES = 16 << 10;

/** One HTTP/2 connection to a member, or else a pool of HTTP/1.1 connections. fetch has neither HTTP/2 nor certificates. */
class Link {
  #url;
  #tls;
  #agent;
  /** @type {Map<ClientHttp2Session, { streams: number }>} There are more only if the first has no stream left. */
  #sessions = new Map();
  /** @type {Set<TLSSocket>} */
  #sockets = new Set();
  /** @type {Promise<void> | undefined} */
  #dialing;
  #exchanges = 0;
  /** Ends when the link is replaced. Its waits and streams then start again, and its connections close after their last call. */
  scope = new Scope();
  /** @type {number | undefined} */
  firstUsedAt;
  /** When the last bytes of any response came over HTTP/2. */
  deliveredAt = -Infinity;
  /** A request was late, and no response has come since. */
  wasSilent = false;

  /** @param {URL} url @param {Settings["tls"]} tlsOptions */
  constructor(url, tlsOptions) {
    this.#url = url;
    this.#tls = tlsOptions;
    this.isHttp1 = url.protocol === "http:";
    this.#agent = new (this.isHttp1 ? http : https).Agent({ keepAlive: true, maxFreeSockets: 128, timeout: IDLE_MS });
    if (!this.isHttp1) Object.assign(this.#agent, { createConnection: () => this.#connect(["http/1.1"]) });
    this.scope.onEnd(() => this.#closeIfUnused());
  }

  /** @param {Exchange} exchange @returns {Promise<Response>} */
  async send(exchange) {
    this.#exchanges++;
    this.firstUsedAt ??= performance.now();
    exchange.scope.onEnd(() => {
      this.#exchanges--;
      this.#closeIfUnused();
    });
    for (;;) {
      exchange.scope.throwIfEnded();
      if (this.isHttp1) return this.#sendHttp1(exchange);
      for (const [session, load] of this.#sessions) {
        if (session.closed || session.destroyed || load.streams >= (session.remoteSettings.maxConcurrentStreams || 1)) continue;
        load.streams++;
        exchange.scope.onEnd(() => load.streams--);
        return this.#sendHttp2(session, exchange);
      }
      await exchange.scope.race((this.#dialing ??= this.#dial().finally(() => (this.#dialing = undefined))));
    }
  }

  #closeIfUnused() {
    if (!this.scope.ended) return;
    outsideParser(() => {
      if (this.#exchanges > 0) return;
      for (const each of [this.#agent, ...this.#sessions.keys(), ...this.#sockets]) each.destroy();
    });
  }

  /** @param {string[]} ALPNProtocols */
  #connect(ALPNProtocols) {
    const host = this.#url.hostname.replace(/^\[|\]$/g, "");
    const server = { host, port: Number(this.#url.port || 443), servername: net.isIP(host) ? undefined : host };
    const socket = tls.connect({ ...server, ALPNProtocols, ...this.#tls?.() });
    this.#sockets.add(socket.on("close", () => this.#sockets.delete(socket)));
    return socket.setNoDelay().unref();
  }

  /** Waits for the server's settings, because TLS 1.3 refuses a client's certificate only after the handshake. */
  async #dial() {
    const socket = this.#connect(["h2", "http/1.1"]);
    await eventOf(socket, "secureConnect");
    this.isHttp1 = socket.alpnProtocol !== "h2";
    if (this.isHttp1) return void socket.destroy();
    await eventOf(socket, "readable");
    const options = { settings: { enablePush: false, initialWindowSize: WINDOW_BYTES }, maxSessionMemory: 4096 };
    const session = http2.connect(this.#url, { ...options, createConnection: () => socket });
    await eventOf(session, "remoteSettings");
    const load = { streams: 0 };
    session.setLocalWindowSize(WINDOW_BYTES);
    session.on("close", () => this.#sessions.delete(session));
    session.on("timeout", () => load.streams === 0 && session.destroy()).setTimeout(IDLE_MS);
    this.#sessions.set(session, load);
  }

  /** @param {ClientHttp2Session} session @param {Exchange} exchange */
  async #sendHttp2(session, { path, json, headers, scope, onSent, onMoved }) {
    const stream = session.request({ ":method": "POST", ":path": path, ...headers });
    onSent?.(true);
    writeBody(stream, json, onMoved);
    const isOver = () => stream.closed || (stream.readableEnded && stream.writableFinished);
    scope.onEnd(() => isOver() || outsideParser(() => isOver() || stream.destroy(new Error("cancelled"))));
    try {
      const response = await eventOf(stream, "response");
      return { status: response[":status"], headers: response, body: stream };
    } catch (error) {
      onSent?.(stream.rstCode !== http2.constants.NGHTTP2_REFUSED_STREAM);
      throw error;
    }
  }

  /** @param {Exchange} exchange */
  async #sendHttp1({ path, json, headers, scope, onSent, onMoved }) {
    const isPlain = this.#url.protocol === "http:";
    const asks = json.length > LARGE_BODY_BYTES && { expect: "100-continue" };
    const length = { "content-length": Buffer.byteLength(json) };
    const options = { method: "POST", agent: this.#agent, headers: { ...headers, ...length, ...asks } };
    const request = (isPlain ? http : https).request(this.#url.origin + path, options);
    scope.onEnd(() => request.destroy()); // Does nothing once the connection is back in the pool.
    request.on("socket", (socket) => {
      socket.unref();
      if (!socket.connecting) onSent?.(true);
      else socket.once(isPlain ? "connect" : "secureConnect", () => onSent?.(true));
    });
    let hasBegun = false;
    const end = () => {
      if (!hasBegun) writeBody(request, json, onMoved);
      hasBegun = true;
    };
    request.on("continue", end);
    if (asks)
      scope.after(200, end); // A proxy may not answer the question.
    else end();
    const response = await eventOf(request, "response");
    return { status: response.statusCode, headers: response.headers, body: response };
  }
}

/**
 * Node runs listeners and promises while its HTTP/2 parser is at work. Ending a stream or session then can corrupt the heap
 * (https://github.com/nodejs/node/issues/38964).
 * @param {() => unknown} action
 */
function outsideParser(action) {
  timers.setImmediate(action);
}

/**
 * Writes a large body in pieces, because only they show that a slow upload goes on.
 * @param {Writable} to @param {string} json @param {() => void} [onMoved]
 */
function writeBody(to, json, onMoved) {
  if (json.length <= FRAME_BYTES) return void to.end(json);
  const bytes = Buffer.from(json);
  const writeFrom = (/** @type {number} */ at) => {
    if (at >= bytes.length) return void to.end();
    to.write(bytes.subarray(at, at + FRAME_BYTES), (error) => {
      if (error || to.destroyed || to.writableEnded) return;
      onMoved?.();
      writeFrom(at + FRAME_BYTES);
    });
  };
  writeFrom(0);
}

/**
 * The listener for errors stays, so that a later one does not end the process.
 * @param {NodeJS.EventEmitter} source @param {string} event @returns {Promise<any>}
 */
function eventOf(source, event) {
  return new Promise((resolve, reject) => {
    const onClose = () => reject(Object.assign(new Error("socket hang up"), { code: "ECONNRESET" }));
    source.on("error", reject).on("close", onClose);
    source.once(event, (value) => {
      source.off("close", onClose);
      resolve(value);
    });
  });
}

exports.FRAME_BYTES = FRAME_BYTES;
exports.Link = Link;
exports.eventOf = eventOf;
