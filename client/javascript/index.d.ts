import type { SecureContextOptions } from "node:tls";

/** A string is sent as UTF-8. */
export type Data = string | Uint8Array;

/** A number of replicas, or one, a majority or all of the key's replicas. */
export type Quorum = number | "one" | "quorum" | "all";

/** What the merge function of `update` returns to delete the key. */
export const DELETE: unique symbol;

export interface ClientOptions {
  user?: string;
  password?: string;
  /** Enables TLS. `true` trusts the system's certificate authorities, `{ ca }` the cluster's; `cert` and `key` log in. */
  tls?: SecureContextOptions | boolean;
  /** Limits a request with all its retries. The default is 10,000. */
  timeoutMs?: number;
  /** A node that is silent for this long has failed, and the client tries another. The default is 2,000. */
  attemptTimeoutMs?: number;
  /** Requests in flight; others wait for their turn. The default is 64. */
  connections?: number;
  /** The regions to prefer, in order, such as `["eu", "us"]` or `"eu,us"`. The default is the order of the listed nodes. */
  regions?: string | readonly string[];
}

/** One of a key's values, with all that was written with it. */
export interface Sibling {
  value: Buffer;
  /** In Unix milliseconds, where the node tells it. */
  writtenMs?: number;
  /** Missing if it never expires. */
  expiresAtMs?: number;
  contentType?: string;
  /** Names are in lower case. */
  metadata?: Record<string, string>;
  /** Its terms, by index. */
  index?: Record<string, string[]>;
}

/** The result of a conditional write. Pass it, or its `context`, as the `context` of the next write. */
export interface Written {
  /** Missing after a delete. */
  version?: string;
  context: string;
}

/** Part of a listing. It can be short or empty, although more keys follow. */
export interface KeyPage {
  keys: Buffer[];
  /** For the next page, through any client. Missing at the end. */
  cursor?: string;
}

/** The state of a key. */
export interface Entry {
  /** Distinct, oldest first; empty if the key does not exist. */
  values: Buffer[];
  /** Oldest first. */
  siblings: Sibling[];
  /** For the write that replaces these values. */
  context?: string;
  /** For a conditional write. */
  version?: string;
  /** "string", or the type of a Redis collection, such as "hash", whose value is JSON. */
  type: string;
  /** When the last of the values expires, in Unix milliseconds. Missing if one of them never does. */
  expiresAtMs?: number;
  /** Set if only fallback nodes answered, so that the key may hold other values too. */
  noPrimary?: boolean;
  /** These two are those of the last of the siblings that has any. */
  contentType?: string;
  /** Names are in lower case. */
  metadata?: Record<string, string>;
}

/** A row of a range, or a key that a look-up has found. */
export interface Row extends Entry {
  key: Buffer;
  /** Missing for a plain key. */
  sort?: Buffer;
  /** By which it was found. */
  term?: string;
}

export interface Page extends Array<Row> {
  /** Pass it as `after` to continue. Missing at the end. */
  next?: Buffer;
  /** Fewer primary replicas than the read quorum answered, so recent writes may be missing. */
  isDegraded: boolean;
}

/** Of sort keys or terms. `from` and `to` are inclusive. */
export interface Range {
  prefix?: Data;
  from?: Data;
  to?: Data;
}

export interface PageOptions extends Range, ReadQuorum {
  reverse?: boolean;
  /** Without it, the whole range is read. */
  limit?: number;
  after?: Data;
}

export interface RowOption {
  /** The operation is about the key's row with this sort key. */
  sort?: Data;
}

/** The terms by which `find` finds a value, such as `{ email: address }`. */
export type Terms = Record<string, string | readonly string[]>;

export type Operation =
  | ({ op: "get"; key: Data } & RowOption & ReadQuorum)
  | ({ op: "put"; key: Data; value: Data } & PutOptions)
  | ({ op: "delete"; key: Data } & DeleteOptions);

type ResultOf<T> = T extends { op: "get" } ? Entry : Written | string | undefined;

/** Overrides the bucket's read quorum. Linearizable buckets refuse these options. */
export interface ReadQuorum {
  /** How many nodes must answer. */
  r?: Quorum;
  /** How many of them must be primary replicas. */
  pr?: Quorum;
  /** Whether fallback nodes count. */
  sloppy?: boolean;
}

/** Overrides the bucket's write quorum. Linearizable buckets refuse these options. */
export interface WriteQuorum {
  /** How many nodes must store the write. */
  w?: Quorum;
  /** How many of them must be primary replicas. */
  pw?: Quorum;
  /** Whether fallback nodes count. */
  sloppy?: boolean;
}

export interface DeleteOptions extends RowOption, WriteQuorum {
  /** The write replaces the values that this context has seen, and keeps the others. */
  context?: string | Written;
  /** Writes only if the key still has this version, and otherwise fails with the code "conflict". */
  ifVersion?: string;
}

export interface PutOptions extends DeleteOptions {
  ttlMs?: number;
  /** In place of `ttlMs`. That of an entry keeps the key's expiry. */
  expiresAtMs?: number;
  /** Writes only if the key does not exist, and otherwise fails with the code "conflict". */
  ifAbsent?: boolean;
  contentType?: string;
  metadata?: Record<string, string>;
  index?: Terms;
}

export interface RetryOptions {
  /** The code "conflict" is thrown after this many attempts (64 by default), or after the client's timeout. */
  attempts?: number;
}

export interface UpdateOptions extends RowOption, ReadQuorum, WriteQuorum, RetryOptions {
  /** Without it, the result keeps the terms of the sibling that it equals, or else those of all siblings. */
  index?: Terms | ((value: Buffer) => Terms);
  /** Without it, the key keeps the expiry that was read. */
  ttlMs?: number;
  /** `false` writes without an expiry, or with that of the bucket. */
  keepExpiry?: boolean;
  /**
   * Called before `merge` if no primary replica answered. `merge` then gets what the fallback nodes know, which may be nothing, and
   * its result becomes a sibling. Throw to prevent that.
   */
  onNoPrimary?: () => unknown;
}

export interface BatchOptions {
  /** Limits the operations that need requests of their own, such as retries. The default is 16. */
  concurrency?: number;
}

/** An operation failed, and the message says what to do. Nothing was written, unless the code is "unknown-outcome". */
export class EddyError extends Error {
  readonly code: string;
  /** After a failed condition: the key's current version, if the key exists. */
  readonly version?: string;
  /** After a conflict in a transaction: the key that caused it. */
  readonly bucket?: Buffer;
  readonly key?: Buffer;
  constructor(code: string, message: string);
}

/** Part of a batch failed. The code is "unknown-outcome" if any key has that code, and otherwise that of the first failed key. */
export class BatchError extends EddyError {
  /** A result or an error for each key. Once no node responds, the remaining keys get the code "skipped". */
  readonly results: (Entry | Written | string | undefined | EddyError)[];
  private constructor();
}

/** The operations that clients and sessions share. Each write resolves to the context for the next write. */
declare class Keys {
  get(bucket: string, key: Data, options?: RowOption & ReadQuorum): Promise<Entry>;
  /** Without a context the value becomes a sibling, or replaces the others in a last-writer-wins bucket. */
  put(bucket: string, key: Data, value: Data, options: PutOptions & ({ ifVersion: string } | { ifAbsent: true })): Promise<Written>;
  put(bucket: string, key: Data, value: Data, options?: PutOptions): Promise<string | undefined>;
  /** Without a context it deletes all values. */
  delete(bucket: string, key: Data, options: DeleteOptions & { ifVersion: string }): Promise<Written>;
  delete(bucket: string, key: Data, options?: DeleteOptions): Promise<string | undefined>;
  /**
   * Reads a key, passes all its values to `merge`, and writes the result. DELETE deletes the key. Undefined is a TypeError,
   * because a function that lacks its `return` gives undefined. A Redis collection is refused. A result that equals a sibling keeps
   * that one's content type and metadata, and any other gets those of the entry. A client's updates of one key run in turn.
   *
   * A concurrent write is not lost. In an eventually consistent bucket it becomes a sibling. In a linearizable bucket the update
   * starts again, so `merge` can run several times.
   */
  update(
    bucket: string,
    key: Data,
    merge: (values: Buffer[]) => Data | typeof DELETE | Promise<Data | typeof DELETE>,
    options?: UpdateOptions,
  ): Promise<string | undefined>;

  /** A batch runs its operations together, not atomically. It resolves to the results in order, or throws a BatchError. */
  batch<T extends Operation[] | []>(bucket: string, operations: T, options?: BatchOptions): Promise<{ [K in keyof T]: ResultOf<T[K]> }>;
  batch(bucket: string, operations: Iterable<Operation>, options?: BatchOptions): Promise<(Entry | Written | string | undefined)[]>;
  getMany(bucket: string, keys: Iterable<Data>, options?: ReadQuorum & BatchOptions): Promise<Entry[]>;
  putMany(
    bucket: string,
    writes: Iterable<{ key: Data; value: Data } & PutOptions>,
    options?: WriteQuorum & BatchOptions & { ttlMs?: number },
  ): Promise<(Written | string | undefined)[]>;
  deleteMany(
    bucket: string,
    keys: Iterable<Data | ({ key: Data } & DeleteOptions)>,
    options?: WriteQuorum & BatchOptions,
  ): Promise<(Written | string | undefined)[]>;
}

/** Reads its own writes and never reads an older state of a key than before, with any quorum. Requests run one at a time. */
export interface Session extends Keys {
  /** Pass it to `session()` to continue in another process. */
  readonly token: string;
}

/** The reply of a Redis command. An integer beyond 2^53 is a bigint. */
export type Reply = Buffer | number | bigint | null | Reply[];

/**
 * Reads and writes any keys of linearizable buckets atomically. The reads are consistent with each other only if the commit
 * succeeds. Nothing is locked, so a transaction can simply be abandoned.
 */
export interface Transaction {
  /** The value, or undefined if the key does not exist. Sees this transaction's own puts and deletes. */
  get(bucket: string, key: Data): Promise<Buffer | undefined>;
  put(bucket: string, key: Data, value: Data, options?: { ttlMs?: number }): void;
  delete(bucket: string, key: Data): void;
  /** Runs a single-key Redis command at the commit, such as `command("bank", "bob", "INCRBY", 3)`. */
  command(bucket: string, key: Data, command: string, ...args: (Data | number | bigint)[]): void;
  /** Commits only if the condition holds before the writes. */
  check(bucket: string, key: Data, condition: { version: string } | { value: Data } | { exists: boolean }): void;
  /**
   * Resolves to the replies of the commands, in order. Fails with the code "conflict" if a key that was read has changed or a
   * check fails, and with "unknown-outcome" if the transaction may have committed as a whole.
   */
  commit(): Promise<Reply[]>;
}

export type Change =
  /** The key's current state, without values if it was deleted. There is no entry for a collection that is too large for HTTP. */
  | { kind: "changed"; key: Buffer; sort?: Buffer; entry?: Entry }
  /** After "listing", all keys follow. At "listed", discard every key that has not appeared since "listing". */
  | { kind: "listing" | "listed" };

export interface ChangesOptions {
  prefix?: Data;
  key?: Data;
  /** The changes of rows come too. */
  rows?: boolean;
  /** Omitted for changes from now on, "0" for all existing keys first, or the position of an earlier feed. */
  since?: string;
}

/** Delivers every change at least once, whichever nodes fail. An error skips nothing, and the next iteration continues. */
export interface ChangeFeed extends AsyncIterableIterator<Change> {
  /** Save it after you have processed a change, and pass it as `since` to resume in another process. */
  readonly position: string;
  /** Ends the feed, and a loop that waits for it. Leaving a `for await` loop does the same. */
  close(): void;
}

export class Client extends Keys {
  /** The HTTP addresses of some nodes, as HOST, HOST:PORT or URL. The client spreads its requests over them. */
  constructor(nodes: string | string[], options?: ClientOptions);
  /** The bucket's keys with this prefix, in no particular order. There is no index, so the nodes scan all their records. */
  keys(bucket: string, prefix?: Data, options?: { r?: Quorum }): AsyncGenerator<Buffer>;
  /** Up to `limit` of those keys (1,000 by default), from the cursor of the previous page on. */
  keyPage(bucket: string, options?: { prefix?: Data; cursor?: string; limit?: number; r?: Quorum }): Promise<KeyPage>;
  /** The key's rows, in the order of their sort keys. */
  rows(bucket: string, key: Data, options?: PageOptions): Promise<Page>;
  /** Deletes a range of rows, or with `all` every row of the key, and resolves to their number. A concurrent write survives. */
  deleteRows(bucket: string, key: Data, options: Range & WriteQuorum & { all?: boolean }): Promise<number>;
  /** The keys and rows that have a term in one of the bucket's indexes. An ordered index also takes a range of terms. */
  find(bucket: string, index: string, term: string, options?: PageOptions): Promise<Page>;
  find(bucket: string, index: string, options?: PageOptions): Promise<Page>;
  /**
   * Runs a Redis command on a counter, set or map, such as `command("stats", "ann", "HINCRBY", "logins", 1)`. It never counts twice.
   * Options come last. The reply is undefined for an addition that no primary replica has seen yet.
   */
  command(
    bucket: string,
    key: Data,
    command: string,
    ...args: (Data | number | bigint | (RowOption & WriteQuorum))[]
  ): Promise<Reply | undefined>;
  /** Starts a session, or continues the one that has this token. */
  session(token?: string): Session;
  /** Starts a transaction that you commit yourself. */
  transaction(): Transaction;
  /**
   * Calls `steps` with a transaction, commits it, and resolves to the result of `steps`. If a key that `steps` read has changed,
   * it starts again. An exception in `steps` writes nothing.
   */
  transact<T>(steps: (transaction: Transaction) => T | Promise<T>, options?: RetryOptions): Promise<T>;
  /** Subscribes to the changes of a bucket, of the keys with a prefix, or of one key. */
  changes(bucket: string, options?: ChangesOptions): Promise<ChangeFeed>;
  /** Closes the idle connections and the change feeds. A client that is used again opens new connections. */
  close(): void;
}

// Keeps Keys from being exported: it does not exist at run time.
export {};
