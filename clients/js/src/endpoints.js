"use strict";
/** @import { Cluster } from "./cluster.js" */
/** @import { Link } from "./link.js" */
/** @import { Message } from "./member.js" */
const { hasCode } = require("./errors.js");
const { Member } = require("./member.js");
const { Scope } = require("./scope.js");
const { Timelines } = require("./timelines.js");

const PROBE_MS = 4000;

/**
 * What a failure says about its connection. One that is `silent` is replaced. So is one that has `failed`, or whose member cannot
 * serve, unless it is younger than one backoff: an outage must cause no flood of handshakes.
 * @typedef {"silent" | "failed" | "sound"} Verdict
 */

/** Chooses where the next attempt goes: to a configured endpoint, or while none serves, to one that the cluster or the file names. */
class Endpoints {
  #cluster;
  #settings;
  #scope;
  /** @type {Member[]} */
  configured = [];
  /** @type {Member[]} Of the connection file, until they replace the configured ones. */
  #inFile = [];
  /** @type {Member[]} As the cluster last named them. */
  #members = [];
  /** @type {Member} */
  current;
  #listAt = Infinity;
  /** @type {Timelines} */
  timelines;
  /** @type {string | undefined} The last failure, unless a request has succeeded since. */
  trouble;
  #troubleSince = 0;

  /** @param {Cluster} cluster @param {Scope} scope */
  constructor(cluster, scope) {
    this.#cluster = cluster;
    this.#settings = cluster.settings;
    this.#scope = scope;
    this.timelines = new Timelines(
      () => (this.haveFallbacksFailed ? this.configured : []),
      (url) => this.#moveTo(url),
    );
    this.current = new Member(this.#settings.urls[0], this.#settings.tls, this.timelines);
    this.configured = this.#at(this.#settings.urls);
    for (const member of this.configured) member.isOwnAddress = true;
    scope.onEnd(() => this.#all().forEach((member) => member.close()));
  }

  /** Among which calls move on: the configured endpoints, or the other members until all of those have failed. */
  get group() {
    const others = this.#isConfigured(this.current) ? [] : this.#members.filter((member) => !this.#isConfigured(member));
    return others.length > 0 ? others : this.configured;
  }

  get haveFallbacksFailed() {
    return this.#haveAllFailed(this.#fallbacks());
  }

  /** The addresses that are probed while no configured endpoint serves. */
  #fallbacks() {
    return [...this.#members, ...this.#inFile];
  }

  /** @param {Member[]} members */
  #haveAllFailed(members) {
    return members.every(({ url }) => this.timelines.hasFailed(url));
  }

  /** @param {Member} member */
  noteSuccess(member) {
    if (this.trouble) this.#settings.log(`${member.url.origin} answers`);
    this.trouble = undefined;
    this.#adoptFileIfItNames(member);
  }

  /**
   * Sends further attempts to the next endpoint. New connections matter behind a balancer, where they may lead to another member.
   * Calls that fail together advance only once, and only the first failure of an outage is logged.
   * @param {Member} member @param {Link} link @param {string} why @param {Verdict} verdict
   */
  leave(member, link, why, verdict) {
    const now = performance.now();
    this.timelines.noteFailure(member.url);
    if (link.scope.ended) return;
    const isOld = now - (link.firstUsedAt ?? now) >= this.#settings.backoffMsMax;
    const isCurrent = this.current === member;
    if (isCurrent) {
      this.#reread();
      const group = this.#haveAllFailed(this.group) ? this.configured : this.group;
      this.current = group[(group.indexOf(member) + 1) % group.length];
    }
    if (verdict === "silent" || (verdict === "failed" && isOld)) member.replace(link);
    if (!isCurrent) return;
    if (!this.trouble) {
      this.#settings.log(`${why}; trying again`);
      this.#troubleSince = now;
    }
    this.trouble = why;
    if (now - this.#troubleSince >= this.#settings.attemptMs) this.#probeEach([...this.configured, ...this.#fallbacks()]);
  }

  /** Asks for the members. That also shows whether the connection of the waits is alive, since they are rightly silent. */
  async list() {
    this.#listAt = Infinity;
    try {
      const call = { background: true, optional: true };
      const { members = [] } = await this.#cluster.call("/v3/cluster/member/list", { linearizable: true }, call);
      const { protocol } = this.configured[0].url;
      const addresses = members.flatMap((/** @type {Message} */ member) => member.clientURLs ?? []);
      this.#members = this.#at(addresses.flatMap((/** @type {string} */ address) => URL.parse(address) ?? []));
      this.#members = this.#members.filter(({ url }) => url.protocol === protocol);
    } catch {
      // The last list stays.
    }
    this.#listAt = performance.now() + this.#settings.reopenMs;
    if (this.#isConfigured(this.current)) return;
    this.#reread();
    this.#probeEach(this.configured);
  }

  listIfDue() {
    if (performance.now() >= this.#listAt) void this.list();
  }

  /** With the next call, unless a list is under way. */
  listSoon() {
    if (this.#listAt !== Infinity) this.#listAt = 0;
  }

  #all() {
    return [this.current, ...this.configured, ...this.#fallbacks()];
  }

  /** @param {Member} member */
  #isConfigured(member) {
    return this.configured.includes(member);
  }

  /**
   * Keeps what is known of each address.
   * @param {URL[]} urls
   */
  #at(urls) {
    const known = new Map(this.#all().map((member) => [member.url.origin, member]));
    const distinct = new Map(urls.map((url) => [url.origin, url]));
    return [...distinct].map(([origin, url]) => known.get(origin) ?? new Member(url, this.#settings.tls, this.timelines));
  }

  #reread() {
    const urls = this.#settings.urlsInFile();
    if (urls) this.#inFile = this.#at(urls);
    for (const member of this.#members) member.isOwnAddress = true;
    const own = this.#inFile.find((member) => member.isOwnAddress);
    if (own) this.#adoptFileIfItNames(own);
  }

  /**
   * The file may have been reused for another cluster.
   * @param {Member} own An address of the client's own cluster.
   */
  #adoptFileIfItNames(own) {
    own.isOwnAddress = true;
    if (this.#inFile.includes(own)) [this.configured, this.#inFile] = [this.#inFile, []];
  }

  /**
   * Moves from the configured endpoints to a member that serves, or back. Calls do not try the members themselves: a firewall may
   * hide them, and the calls would then be late for the endpoints' return.
   * @param {Member[]} candidates
   */
  #probeEach(candidates) {
    const isOtherKind = (/** @type {Member} */ member) => this.#isConfigured(member) !== this.#isConfigured(this.current);
    for (const member of candidates.filter((each) => !each.isProbed && isOtherKind(each))) {
      member.isProbed = true;
      void this.#serves(member).then(async (serves) => {
        if (serves) this.#adoptFileIfItNames(member);
        else this.timelines.noteFailure(member.url);
        if (serves && isOtherKind(member) && !this.#scope.ended) {
          const left = this.current;
          this.current = member;
          left.replaceLinks("reopen");
        }
        await this.#scope.sleep(this.#settings.backoffMsMax);
        member.isProbed = false;
      });
    }
  }

  /**
   * The probe has no login, so a stranger at that address learns no secret.
   * @param {Member} member
   */
  async #serves(member) {
    const [link, scope] = [member.newLink(), new Scope(this.#scope)];
    scope.after(PROBE_MS, () => scope.end());
    member.isOwnCluster = false;
    try {
      await member.send(link, { path: "/v3/lease/timetolive", json: '{"ID":"0"}', scope });
      return member.isOwnCluster;
    } catch (error) {
      return member.isOwnCluster && hasCode(error, "denied");
    } finally {
      scope.end();
      link.scope.end();
    }
  }

  /** @param {URL} url Of a member of the cluster that has replaced the known one, whose members may still serve streams. */
  #moveTo(url) {
    const known = new Set(this.#all());
    [this.current] = this.#at([url]);
    for (const member of known) member.replaceLinks("reopen");
    this.listSoon();
  }
}

exports.Endpoints = Endpoints;
