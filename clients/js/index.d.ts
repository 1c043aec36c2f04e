/// <reference types="node" />
/// <reference lib="esnext.disposable" />

/** Connects to the members' HTTP ports, given as `HOST:PORT` or URLs, in a list or separated by commas. */
export function connect(endpoints: string | readonly string[], options?: ConnectOptions): Promise<Client>;
/** Connects with `connectionFile`, or else with the file in the variable CONCLAVE_CONNECTION. */
export function connect(options?: ConnectOptions): Promise<Client>;

/** A string is stored as UTF-8. */
export type Bytes = string | Uint8Array;

export interface CallOptions {
  /** Cancels the call, which then rejects with the signal's reason. A hold that was already acquired stays. */
  signal?: AbortSignal;
}

export interface ConnectOptions extends CallOptions {
  /** How long holds outlive a crash of this process. Rounded up to seconds; at least 2000, default 10000. */
  ttlMs?: number;
  /** The limit for a call that does not wait for its turn, with all its retries. Default 15000. */
  timeoutMs?: number;
  /** Shown to operators beside each hold. Default `HOST:PID`. */
  owner?: string;
  /** Turns TLS on. The files are read for each new connection; `ca`, `cert` and `key` take fixed PEM contents instead. */
  tls?: {
    caFile?: string;
    certFile?: string;
    keyFile?: string;
    ca?: string | Buffer;
    cert?: string | Buffer;
    key?: string | Buffer;
    servername?: string;
  };
  user?: string;
  password?: string;
  /** Or its folder, as `conclavectl setup user` writes it. The other options win over it. */
  connectionFile?: string;
  /** Gets failed members, lost leases and failed items, as `console.warn` would. Without it, only `work` warns once of a refused acknowledgement. */
  log?: (line: string) => void;
}

export type ErrorCode =
  | "lost" // The hold is lost or released. The write did not happen.
  | "not-acquired" // The lock is held, or the queue is empty.
  | "conflict" // A condition of a transaction did not hold. Nothing happened.
  | "unknown-outcome" // The write may have happened, or may still happen.
  | "unavailable" // No member served the call in time. Nothing happened.
  | "denied" // The login failed, or a permission is missing.
  | "invalid" // An argument, a certificate or an address is wrong.
  | "exhausted" // A disk or a quota is full.
  | "replaced" // Another instance has registered with this id.
  | "closed";

export class ConclaveError extends Error {
  constructor(code: ErrorCode, message: string, options?: { cause?: unknown });
  readonly code: ErrorCode;
}

export interface Entry {
  value: Buffer;
  /** The revision of the key's last change. */
  revision: bigint;
}

export interface NewItem {
  body: Bytes;
  /** The item is not pushed while the queue has one with this id, even a taken or dead one. */
  id?: string;
  /** 0 to 99; the greater comes first. */
  priority?: number;
  /** Default 5. */
  maxAttempts?: number;
  /** 2 seconds to 24 hours. */
  delayMs?: number;
}

/** `duplicates` has the ids of the items that were dropped, because the queue had their id. */
export type PushedIds = string[] & { readonly duplicates: string[] };

/** Reads and writes. Those of a hold fail with `lost` once the hold has ended. */
export interface Store {
  get(key: Bytes, options?: CallOptions): Promise<Entry | undefined>;
  /** Returns the revision of the write. With `ttlMs`, the key is deleted after that time, unless it is put again. */
  put(key: Bytes, value: Bytes, options?: CallOptions & { ttlMs?: number }): Promise<bigint>;
  /** Returns whether the key existed. */
  delete(key: Bytes, options?: CallOptions): Promise<boolean>;
  /** Writes only if the key still has this revision, and returns whether it did. `0n` stands for a missing key. */
  compareAndSwap(key: Bytes, revision: bigint, value: Bytes, options?: CallOptions): Promise<boolean>;
  /** Adds up to 1,000 items to a queue, and returns their ids. */
  push(queue: string, items: readonly NewItem[], options?: CallOptions): Promise<PushedIds>;
}

export interface KeyedEntry extends Entry {
  key: Buffer;
}

/** The keys with a prefix, in order, as they were at one revision of the store. */
export interface Snapshot {
  entries: KeyedEntry[];
  revision: bigint;
}

export interface Transaction {
  /** The revision that each of these keys must have. `0n` stands for a missing key. */
  conditions?: readonly { key: Bytes; revision: bigint }[];
  puts?: readonly { key: Bytes; value: Bytes }[];
  deletes?: readonly Bytes[];
  deletePrefixes?: readonly Bytes[];
  pushes?: readonly Push[];
  /** The keys of `puts` are deleted after this time. Less than 2 seconds counts as 2. */
  ttlMs?: number;
}

export interface Push extends Omit<NewItem, "delayMs"> {
  queue: string;
}

export interface Applied {
  /** Of the write; see `View.waitFor`. */
  revision: bigint;
  /** For each of the transaction's pushes. `duplicate`: the queue had the id, so the item was dropped. */
  pushed: { id: string; duplicate: boolean }[];
}

/** A Store with the calls for several keys. */
export interface Keys extends Store {
  getPrefix(prefix: Bytes, options?: CallOptions): Promise<Snapshot>;
  /** Removes all keys with a prefix at once, and returns the revision after that. */
  deletePrefix(prefix: Bytes, options?: CallOptions): Promise<bigint>;
  /** Makes all changes at once, or rejects with `conflict` if a condition does not hold. Like `put`, it takes effect once. */
  apply(transaction: Transaction, options?: CallOptions): Promise<Applied>;
  /** `apply` for a caller that needs to know only whether the conditions held. */
  commit(transaction: Transaction, options?: CallOptions): Promise<boolean>;
}

/**
 * A copy of the keys with a prefix, which a watch keeps current. It always shows the store as it was at one revision. It lags a little
 * behind writes, and keeps its last state during an outage. Once it has ended, its methods throw the reason. Do not change its buffers.
 */
export interface View extends Disposable {
  /** The view shows every write that was complete so long ago. It grows until the next `sync` succeeds. */
  readonly ageMs: number;
  /** Waits until the view shows every write that was complete before the call. It costs one read. */
  sync(options?: CallOptions): Promise<void>;
  /** Waits until the view shows the write that has returned this revision. */
  waitFor(revision: bigint, options?: CallOptions): Promise<void>;
  /** Throws `invalid` for a key outside the prefix. */
  get(key: Bytes): Entry | undefined;
  snapshot(): Snapshot;
  /**
   * Yields all keys, and then those that have changed. A deleted key has no value. A slow reader skips to the newest state.
   * The loop keeps the process running, and ends when the view or the client is closed.
   */
  changes(): AsyncGenerator<{ key: Buffer; value: Buffer | undefined; revision: bigint }[], void, void>;
  close(): void;
}

/** A lock, slots of a semaphore, a leadership or an item. It keeps the process running until it ends. */
export interface Hold extends Keys, AsyncDisposable {
  /** Aborts before the lease can expire, before a release is sent, and when the hold is found to be lost. */
  readonly signal: AbortSignal;
  /** Reads the clock, so it is right even when a blocked event loop has delayed `signal`. */
  readonly held: boolean;
  /** The fencing token for other systems. Later holders have greater ones. */
  readonly token: bigint;
  /** For the header or metadata `conclave-guard` of another client. */
  readonly guard: string;
  /** The member's remark, such as that the semaphore has another size. */
  readonly warning?: string;
  /** Rejects with `lost` if the hold was lost before. Does nothing if it was already released or settled. */
  release(): Promise<void>;
}

export interface Leadership extends Hold {
  /** Changes the value that observers see. */
  proclaim(value: Bytes, options?: CallOptions): Promise<void>;
}

export interface Leader {
  value: Buffer;
  owner: string;
  token: bigint;
}

/** `release` returns the item to its queue without counting the attempt. `await using` rejects an item that is still held. */
export interface Item extends Hold {
  readonly id: string;
  readonly body: Buffer;
  /** Counts from 1. */
  readonly attempt: number;
  /**
   * Removes the item from its queue and applies the puts or the transaction, in one write: all of it, once, or nothing. From then on
   * the item leaves only with these writes. A call without any uses them, as `work` does, and a call with others replaces them.
   *
   * After `conflict`, `invalid`, `denied` or `exhausted` the item is still held. After the last two the client rejects it 10 s later,
   * unless it is settled by then. After `unknown-outcome`, a repeat with the same writes succeeds if the item is acknowledged, and
   * otherwise fails in the same way.
   */
  acknowledge(writes?: readonly { key: Bytes; value: Bytes }[] | Transaction): Promise<Applied>;
  /** Returns the item to its queue, and counts the attempt. */
  reject(options?: { delayMs?: number; reason?: string }): Promise<void>;
}

export interface WorkOptions {
  /** Stops the worker: it takes no further item, and finishes those in progress. */
  signal?: AbortSignal;
  /** How many items are handled at once. Default 1. */
  concurrency?: number;
  /** After this time an item is rejected. By default there is no limit. */
  itemTimeoutMs?: number;
  /** How long items may still take when the worker stops. They are then released. Default 20000. */
  stopTimeoutMs?: number;
  /** Until a rejected item comes back. Default 10000. */
  retryDelayMs?: number;
}

export interface Instance {
  id: string;
  address: string;
  port?: number;
  weight?: number;
  version?: string;
  tags?: string[];
  meta?: Record<string, string>;
  state?: "UP" | "DRAINING" | "UNHEALTHY";
}

/** Comes back by itself after an outage. It keeps the process running until it ends. */
export interface Registration extends AsyncDisposable {
  /** Aborts when the registration has ended for good, for example with `replaced`. */
  readonly signal: AbortSignal;
  update(changes: Partial<Omit<Instance, "id">>, options?: CallOptions): Promise<void>;
  close(): Promise<void>;
}

export interface Client extends Keys, AsyncDisposable {
  /** Runs `work` under the lock, waits for its writes, and releases it. Rejects with `lost` if the lock was lost meanwhile. */
  withLock<T>(name: string, work: (held: Hold) => T | PromiseLike<T>, options?: CallOptions): Promise<T>;
  lock(name: string, options?: CallOptions): Promise<Hold>;
  /** Rejects with `not-acquired` if the lock is held. */
  tryLock(name: string, options?: CallOptions): Promise<Hold>;
  /** Waits for `weight` slots, by default one. `slots` is the semaphore's size, if it does not exist yet. */
  semaphore(name: string, slots: number, options?: CallOptions & { weight?: number }): Promise<Hold>;
  /** Waits until this client leads. */
  campaign(name: string, value: Bytes, options?: CallOptions): Promise<Leadership>;
  /**
   * Runs `work` whenever this client leads, with a signal that aborts with the leadership or with `options.signal`.
   * After a loss it campaigns again. If `work` ends while it still leads, or the signal aborts, it resigns and ends too.
   */
  lead(
    name: string,
    value: Bytes,
    work: (leadership: Leadership, signal: AbortSignal) => unknown,
    options?: CallOptions,
  ): Promise<void>;
  /** Yields the present leader, and then each change. A slow reader skips to the newest. */
  observe(name: string, options?: CallOptions): AsyncGenerator<Leader | undefined, void, void>;
  take(queue: string, options?: CallOptions): Promise<Item>;
  /** Rejects with `not-acquired` if no item is ready. */
  tryTake(queue: string, options?: CallOptions): Promise<Item>;
  /**
   * Takes items until the signal aborts. Acknowledges an item if `handle` succeeds, and rejects it otherwise, unless `handle`
   * has settled it. It does not wait for a handler that outlasts a timeout, so pass `item.signal` to your work.
   */
  work(queue: string, handle: (item: Item) => unknown, options?: WorkOptions): Promise<void>;
  /** Replaces any instance that has the same id. */
  register(service: string, instance: Instance, options?: CallOptions): Promise<Registration>;
  /** Returns all instances, in any state. */
  discover(service: string, options?: CallOptions): Promise<Required<Instance>[]>;
  /** Yields all instances, now and after each change. A slow reader skips to the newest. */
  watchService(service: string, options?: CallOptions): AsyncGenerator<Required<Instance>[], void, void>;
  /** Reads the keys with a prefix, and follows their changes. The signal limits only this call. */
  view(prefix: Bytes, options?: CallOptions): Promise<View>;
  /** Ends all calls, holds and registrations. What an unreachable cluster cannot free expires after the TTL. */
  close(): Promise<void>;
}
