"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
const { randomUUID } = require("./node.js").crypto;
const { check, decode, encode, fields, wholeDelay } = require("./arguments.js");
const { rangeOf, readPrefix } = require("./prefix.js");

/** @typedef {(path: string, body: object, call: Call, options?: api.CallOptions) => Promise<Message>} Send */

/**
 * For a write that takes effect once. The arguments are its form for a cluster that has no room for a session.
 * @param {string} path @param {object} body @param {string} probe @returns {Call}
 */
const once = (path, body, probe) => ({ writes: true, withoutId: { path, body, probe } });

/** The reads and writes that clients and holds have in common. */
class Store {
  #send;
  #owner;

  /** @param {Send} send @param {string} owner */
  constructor(send, owner) {
    this.#send = send;
    this.#owner = owner;
  }

  /** @type {api.Store["get"]} */
  async get(key, options) {
    const { kvs } = await this.#send("/v3/kv/range", { key: encode(key, "the key") }, {}, options);
    return kvs?.length ? { value: decode(kvs[0].value), revision: BigInt(kvs[0].mod_revision) } : undefined;
  }

  /** @type {api.Keys["getPrefix"]} */
  async getPrefix(prefix, options) {
    return readPrefix((path, body, call) => this.#send(path, body, call, options), rangeOf(prefix));
  }

  /** @type {api.Store["put"]} */
  async put(key, value, options) {
    const put = encodePut({ key, value });
    await this.#send("/recipes/v1/key/put", put, once("/v3/kv/put", put, put.key), options);
  }

  /** @type {api.Store["delete"]} */
  async delete(key, options) {
    const body = { key: encode(key, "the key") };
    const call = once("/v3/kv/deleterange", body, body.key);
    const { changed, deleted } = await this.#send("/recipes/v1/key/delete", body, call, options);
    return changed ?? Number(deleted) > 0;
  }

  /** @type {api.Store["compareAndSwap"]} */
  async compareAndSwap(key, revision, value, options) {
    const compare = compareOf(encodeCondition({ key, revision }));
    const put = encodePut({ key, value });
    const call = once("/v3/kv/txn", { compare: [compare], success: [{ request_put: put }] }, put.key);
    const { changed, succeeded } = await this.#send("/recipes/v1/key/swap", { ...put, revision }, call, options);
    return changed ?? succeeded === true;
  }

  /** @type {api.Keys["commit"]} */
  async commit(transaction, options) {
    const given = fields(transaction, "conditions", "puts", "deletes");
    for (const [name, list] of Object.entries(given)) check(list === undefined || Array.isArray(list), `${name} must be an array`);
    const [conditions, puts] = [given.conditions?.map(encodeCondition) ?? [], given.puts?.map(encodePut) ?? []];
    const deletes = [...new Set(given.deletes?.map((key) => encode(key, "a key to delete")))].map((key) => ({ key }));
    const changed = [...puts, ...deletes].map(({ key }) => key);
    check(changed.length > 0, "the transaction has neither a put nor a delete");
    check(new Set(changed).size === changed.length, "the transaction changes a key twice");
    const success = [...puts.map((put) => ({ request_put: put })), ...deletes.map((one) => ({ request_delete_range: one }))];
    const call = once("/v3/kv/txn", { compare: conditions.map(compareOf), success }, changed[0]);
    const response = await this.#send("/recipes/v1/key/swap", { transaction: { conditions, puts, deletes } }, call, options);
    return response.changed ?? response.succeeded === true;
  }

  /** @type {api.Store["push"]} */
  async push(name, items, options) {
    check(Array.isArray(items), "the items must be an array of { body }");
    const body = { name, request_id: randomUUID(), owner: this.#owner, items: items.map(encodeItem) };
    const response = await this.#send("/recipes/v1/queue/push", body, { writes: true }, options);
    return response.items.map((/** @type {Message} */ item) => item.id);
  }
}

/** @param {{ key: api.Bytes, value: api.Bytes }} put */
function encodePut(put) {
  const { key, value } = fields(put, "key", "value");
  return { key: encode(key, "the key"), value: encode(value, "the value") };
}

/** @param {{ key: api.Bytes, revision: bigint }} condition */
function encodeCondition(condition) {
  const { key, revision } = fields(condition, "key", "revision");
  check(typeof revision === "bigint" && revision >= 0n, "the revision must be a bigint from get, or 0n for a missing key");
  return { key: encode(key, "the key"), revision };
}

/** @param {{ key: string, revision: bigint }} condition */
const compareOf = ({ key, revision }) => ({ key, target: "MOD", result: "EQUAL", mod_revision: revision });

/** @param {api.NewItem} item */
function encodeItem(item) {
  const { body, id, priority, maxAttempts, delayMs } = fields(item, "body", "id", "priority", "maxAttempts", "delayMs");
  return { body: encode(body, "the body"), id, priority, max_attempts: maxAttempts, delay_ms: wholeDelay(delayMs ?? 0) };
}

exports.once = once;
exports.Store = Store;
exports.encodePut = encodePut;
