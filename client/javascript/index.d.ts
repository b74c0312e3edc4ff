import type { SecureContextOptions } from "node:tls";

export interface ClientOptions {
  user?: string;
  password?: string;
  /** TLS with the nodes; `{}` trusts the authorities of the system, `{ca}` the one that has signed the nodes' certificates. */
  tls?: SecureContextOptions;
  /** Of an operation with all its attempts; 10,000. */
  timeoutMs?: number;
  /** After that another node is asked; 2,000. */
  attemptTimeoutMs?: number;
}

/** What is stored under a key. */
export interface Entry {
  /** The value that was written last is at the end; of equal ones there is one. None: nothing is stored. */
  values: Buffer[];
  /** For the write that replaces them. */
  context?: string;
  /** For a write that is to be done only if nobody has written since. */
  version?: string;
  /** Of a key of Redis clients also "hash", "set", "zset" or "list": then the value is JSON. */
  type: string;
}

export interface DeleteOptions {
  /** Of the entry whose values are replaced; others stay. */
  context?: string;
  /** Of the entry that must still be there: otherwise an EddyError with the code "conflict". */
  ifVersion?: string;
}

export interface PutOptions extends DeleteOptions {
  ttlMs?: number;
  /** Only if nothing is stored. */
  ifAbsent?: boolean;
}

/** Not done; after the code "unknown-outcome" it may have been. The message says what to do. */
export class EddyError extends Error {
  readonly code: string;
  constructor(code: string, message: string);
}

export class Client {
  /** HOST or HOST:PORT of the nodes' HTTP doors. */
  constructor(nodes: string | string[], options?: ClientOptions);
  get(bucket: string, key: string | Uint8Array): Promise<Entry>;
  /** Gives the context for the next write. */
  put(bucket: string, key: string | Uint8Array, value: string | Uint8Array, options?: PutOptions): Promise<string | undefined>;
  delete(bucket: string, key: string | Uint8Array, options?: DeleteOptions): Promise<string | undefined>;
  /**
   * Replaces what is stored by what `merge` makes of it; undefined deletes the key. `merge` gets all values: none, one, or
   * several that were written at the same time. A write that comes in between is not lost: the next merge has it.
   * In a linearizable bucket it makes this fail with the code "conflict", also if it creates or deletes the key: update again.
   */
  update(
    bucket: string,
    key: string | Uint8Array,
    merge: (values: Buffer[]) => string | Uint8Array | undefined,
    options?: { ttlMs?: number },
  ): Promise<string | undefined>;
  /** All keys that begin so. There is no index: it looks at everything that is stored. */
  keys(bucket: string, prefix?: string): AsyncGenerator<Buffer>;
  /** Ends the connections that are idle. */
  close(): void;
}
