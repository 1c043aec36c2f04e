"use strict";
/** @import { ConnectOptions } from "../index.js" */
const { readFileSync } = require("./node.js").fs;
const { hostname } = require("./node.js").os;
const { createSecureContext } = require("./node.js").tls;
const { check, fields } = require("./arguments.js");
const { readConnectionFile } = require("./connection_file.js");
const { ConclaveError, messageOf } = require("./errors.js");
const { RECEIPT_MS } = require("./lease.js");

/** @typedef {ReturnType<typeof readSettings>} Settings */

/** @param {unknown} endpoints @param {ConnectOptions} options */
function readSettings(endpoints, options) {
  fields(options, "ttlMs", "timeoutMs", "owner", "tls", "user", "password", "connectionFile", "log", "signal");
  const { ttlMs = 10_000, timeoutMs = 15_000, owner = `${hostname()}:${process.pid}`, user, password, log } = options;
  const path = options.connectionFile ?? (endpoints === undefined ? process.env.CONCLAVE_CONNECTION || undefined : undefined);
  const file = path === undefined ? undefined : readConnectionFile(path, options);
  const tls = file?.tls ?? options.tls;
  const fileOfEndpoints = endpoints === undefined || endpoints === null ? file : undefined;
  endpoints ??= file?.endpoints;
  check(log === undefined || typeof log === "function", "log must be a function");
  check(Number.isFinite(ttlMs) && ttlMs >= 2000, "ttlMs must be at least 2000");
  // A push that is retried after its receipt has expired would add its items again.
  check(Number.isFinite(timeoutMs) && timeoutMs > 0 && timeoutMs <= RECEIPT_MS, `timeoutMs must be between 1 and ${RECEIPT_MS}`);
  const hasLogin = user !== undefined || password !== undefined;
  check(!hasLogin || (typeof user === "string" && typeof password === "string"), "user and password must both be strings");
  const list = typeof endpoints === "string" ? endpoints.split(",") : endpoints;
  check(Array.isArray(list) && list.length > 0, "name at least one member or a connectionFile, or set CONCLAVE_CONNECTION");
  const urlsOf = (/** @type {unknown[]} */ texts) => texts.map((text) => readEndpoint(String(text).trim(), tls !== undefined));
  return {
    urls: urlsOf(list),
    /** Nothing if the endpoints are not the file's, or if the file is unusable now. */
    urlsInFile() {
      try {
        return fileOfEndpoints && urlsOf(fileOfEndpoints.readEndpoints().split(","));
      } catch {
        return undefined;
      }
    },
    hasLog: log !== undefined,
    tls: tls === undefined ? undefined : readTls(tls),
    login: hasLogin ? () => ({ name: user, password }) : file?.login,
    // Later, so that a hook that throws or calls the client cannot interrupt it.
    log: (/** @type {string} */ line) => log && queueMicrotask(() => log(`conclave: ${line}`)),
    ttlMs,
    timeoutMs,
    owner,
    attemptMs: Math.min(ttlMs / 6, 2000),
    reopenMs: Math.min(ttlMs, 30_000),
    backoffMsMax: Math.min(ttlMs / 10, 1000),
  };
}

/** @param {string} endpoint @param {boolean} hasTls */
function readEndpoint(endpoint, hasTls) {
  check(!endpoint.includes("@"), "an endpoint must not contain a login: use the options user and password");
  const problem = `invalid endpoint "${endpoint}": expected HOST:PORT, or an http or https URL without a path`;
  check(/^(https?:\/\/[^/?#]+\/?|[^/?#]+:\d+)$/.test(endpoint), problem);
  check(!hasTls || !endpoint.startsWith("http://"), `the option tls is set, but ${endpoint} is not encrypted`);
  const url = URL.parse(endpoint.includes("://") ? endpoint : `${hasTls ? "https" : "http"}://${endpoint}`);
  check(url, problem);
  return url;
}

/** @typedef {NonNullable<ConnectOptions["tls"]>} Tls */

/**
 * Returns a function that gives the options for a new connection.
 * @param {Tls} options
 */
function readTls(options) {
  const { servername, ...tls } = fields(options, "caFile", "certFile", "keyFile", "ca", "cert", "key", "servername");
  let secureContext = loadContext(tls);
  return () => {
    try {
      if (tls.caFile || tls.certFile || tls.keyFile) secureContext = loadContext(tls);
    } catch {
      // During a renewal the files may be missing, or not match. The last good ones serve meanwhile.
    }
    return { secureContext, ...(servername && { servername }) };
  };
}

/** @param {Tls} tls */
function loadContext(tls) {
  try {
    const [ca, cert, key] = [readPem(tls, "ca"), readPem(tls, "cert"), readPem(tls, "key")];
    check(!cert === !key, "a certificate and its key must be given together");
    return createSecureContext({ ca, cert, key });
  } catch (error) {
    throw new ConclaveError("invalid", `cannot use the option tls: ${messageOf(error)}`);
  }
}

/** @param {Tls} tls @param {"ca" | "cert" | "key"} name */
function readPem(tls, name) {
  const path = tls[`${name}File`];
  check(path === undefined || tls[name] === undefined, `give ${name} or ${name}File, not both`);
  check(!String(path).includes("-----BEGIN"), `${name}File must be a path`); // The error of the read would show a key.
  const pem = path === undefined ? tls[name] : readFileSync(path);
  const problem = path ? `${path} is not a PEM file` : `${name} must be the contents of a PEM file; ${name}File takes a path`;
  check(pem === undefined || String(pem).includes("-----END"), problem);
  return pem;
}

exports.readSettings = readSettings;
