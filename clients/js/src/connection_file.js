"use strict";
/** @import { ConnectOptions } from "../index.js" */
const { readFileSync, statSync } = require("./node.js").fs;
const { resolve } = require("./node.js").path;
const { check } = require("./arguments.js");
const { ConclaveError, messageOf } = require("./errors.js");

const LINE = /^\s*(?:([\w-]+)\s*=\s*(?:"([^"\\]+)"|'([^']+)')\s*)?(?:#.*)?$/;
const PATHS = ["cacert", "cert", "key", "password-file"];
const NAMES = [...PATHS, "endpoints", "server-name", "user"];

/**
 * Returns what the options leave open. A login in the options replaces the file's whole login.
 * @param {string} path @param {ConnectOptions} options
 */
function readConnectionFile(path, { user, tls }) {
  try {
    const absolute = resolve(path, statSync(path).isDirectory() ? "connection.toml" : "");
    const file = parse(absolute);
    const hasOwnLogin = user !== undefined || tls?.cert || tls?.certFile;
    const certificate = hasOwnLogin ? {} : { certFile: file.cert, keyFile: file.key };
    const trust = {
      caFile: tls?.ca ? undefined : (tls?.caFile ?? file.cacert),
      servername: tls?.servername ?? file["server-name"],
    };
    return {
      endpoints: httpEndpoints(file),
      readEndpoints: () => httpEndpoints(parse(absolute)),
      tls: file.cacert || file.cert ? { ...tls, ...trust, ...certificate } : undefined,
      login: file["password-file"] && !hasOwnLogin ? followPassword(file.user, file["password-file"]) : undefined,
    };
  } catch (error) {
    throw new ConclaveError("invalid", `the connection file: ${messageOf(error)}`);
  }
}

/**
 * `setup` lists the port of the native protocol, and its ports are fixed.
 * @param {Record<string, string>} file
 */
const httpEndpoints = (file) => file.endpoints.replace(/:7400\s*(?=,|$)/g, ":7402");

/**
 * Returns the settings by name, with absolute paths. docs/operate/setup.md has the format.
 * @param {string} path
 */
function parse(path) {
  /** @type {Record<string, string>} */
  const file = {};
  for (const [index, line] of readLines(path).entries()) {
    const parts = LINE.exec(line);
    check(parts, `${path}:${index + 1}: expected NAME = "VALUE", with a value that is not empty and has no escapes`);
    const [name, value] = [parts[1], parts[2] ?? parts[3]];
    if (!name) continue;
    check(NAMES.includes(name) && !file[name], `${path}:${index + 1}: the setting ${name} is unknown, or set twice`);
    file[name] = PATHS.includes(name) ? resolve(path, "..", value) : value;
  }
  for (const [name, needed] of Object.entries({ cert: "key", key: "cert", "password-file": "user" }))
    check(!file[name] || file[needed], `${path}: ${name} requires ${needed}`);
  check(file.endpoints, `${path}: endpoints is missing`);
  check(!file["server-name"] || file.cacert || file.cert, `${path}: server-name requires cacert`);
  return file;
}

/** @param {string} path */
function readLines(path) {
  const problem = `${path}: expected up to 64 KiB of text; save the file as UTF-8`;
  check(statSync(path).size <= 1 << 16, problem);
  const text = readFileSync(path, "utf8").replace(/^\uFEFF/, "");
  check(!text.includes("\uFFFD") && !text.includes("\0"), problem);
  return text.split(/\r\n?|\n/);
}

/** @param {string} name @param {string} path */
function followPassword(name, path) {
  let [password] = readLines(path);
  check(password, `${path} has no password in its first line`);
  return () => {
    try {
      password = readLines(path)[0] || password;
    } catch {
      // The last good one serves while the file is replaced.
    }
    return { name, password };
  };
}

exports.readConnectionFile = readConnectionFile;
