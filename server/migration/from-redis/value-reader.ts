/** Reads values from a source, each with the replication offset that it reflects. */

import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient, type NodeReply } from '../../client/node-client.js';
import { shownName } from '../import-export/key-report.js';
import type { DbKey } from './touched-keys.js';

const OFFSET = /^master_repl_offset:(\d+)/m;
const NO_KEY = -2;
const PIPELINE_TRIES_MAX = 100;

export interface ReadValue {
  readonly key: DbKey;
  /** The `DUMP` payload, or undefined if the key is missing. */
  readonly payload: Buffer | undefined;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  /** The value includes every write before this offset, and none after it. */
  readonly offset: number;
}

export class ValueReader {
  #address: NodeAddress;
  #client: NodeClient | undefined;
  #opening: Promise<NodeClient> | undefined;
  #closing = new AbortController();
  #isDisabled = false;
  /** Redis before 7.0 lacks `PEXPIRETIME`, so `PTTL` is used there. */
  #hasPexpiretime = true;

  constructor(address: NodeAddress) {
    this.#address = address;
  }

  get address(): NodeAddress {
    return this.#address;
  }

  /** Switches to a new master. Reads in flight are rejected. */
  switchTo(address: NodeAddress): void {
    this.#address = address;
    this.close();
  }

  /** Rejects if the source can't be reached, or refuses. `isAsking`: another master has redirected with `ASK`. */
  async read(key: DbKey, isAsking = false): Promise<ReadValue> {
    const [payload, expiry, info] = await this.#readInTransaction(key, isAsking).catch((error: unknown) => {
      // A source at `maxmemory` refuses to queue even read-only commands.
      if (error instanceof Error && error.message.startsWith('OOM')) return this.#readInPipeline(key, isAsking);
      if (!(error instanceof Error && error.message.startsWith('NOPERM'))) throw error;
      throw new Error(
        `${error.message}: ${shownName(key.name)} in database ${key.db} can't be read from the source, so the copy is not complete`,
      );
    });
    const expiryMs = Number(expiry) + (this.#hasPexpiretime ? 0 : Date.now());
    return {
      key,
      payload: Buffer.isBuffer(payload) && expiry !== NO_KEY ? payload : undefined,
      expiryMs: Number(expiry) < 0 ? 0 : expiryMs,
      offset: offsetIn(info),
    };
  }

  /** The source's replication offset. */
  async offset(): Promise<number> {
    return offsetIn(await this.call('INFO', 'replication'));
  }

  /** Rejects if the source refuses. */
  async info(section: string): Promise<string> {
    return String(accepted([await this.call('INFO', section)]));
  }

  async call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return (await this.#open()).call(...words);
  }

  close(): void {
    this.#closing.abort();
    this.#client = undefined;
  }

  /** Closes the connection and rejects all later requests. */
  disable(): void {
    this.#isDisabled = true;
    this.close();
  }

  /** Resolves to the payload, the expiry and `INFO replication`. */
  async #readInTransaction(key: DbKey, isAsking: boolean): Promise<readonly NodeReply[]> {
    const client = await this.#open();
    const replies = await Promise.all([
      client.call('SELECT', `${key.db}`),
      ...(isAsking ? [client.call('ASKING')] : []),
      client.call('MULTI'),
      client.call('DUMP', key.name),
      client.call(this.#hasPexpiretime ? 'PEXPIRETIME' : 'PTTL', key.name),
      client.call('INFO', 'replication'),
      client.call('EXEC'),
    ]);
    return accepted(accepted(replies).at(-1) as readonly NodeReply[]);
  }

  /**
   * Like `#readInTransaction`, without `MULTI`. The read is valid if the offset is the same before and after it, as it
   * nearly always is in one pipeline.
   */
  async #readInPipeline(key: DbKey, isAsking: boolean): Promise<readonly NodeReply[]> {
    for (let tries = 0; tries < PIPELINE_TRIES_MAX; tries++) {
      const client = await this.#open();
      const callOnKey = async (name: string): Promise<NodeReply> =>
        (await Promise.all([isAsking && client.call('ASKING'), client.call(name, key.name)]))[1];
      const replies = await Promise.all([
        client.call('SELECT', `${key.db}`),
        client.call('INFO', 'replication'),
        callOnKey('DUMP'),
        callOnKey(this.#hasPexpiretime ? 'PEXPIRETIME' : 'PTTL'),
        client.call('INFO', 'replication'),
      ]);
      const [, before, payload, expiry, after] = accepted(replies);
      if (offsetIn(before) === offsetIn(after)) return [payload, expiry, after];
    }
    throw new Error('the source is at maxmemory, and too busy for a consistent read');
  }

  async #open(): Promise<NodeClient> {
    if (this.#isDisabled) throw new Error('the connection to the source was closed');
    if (this.#client?.isOpen) return this.#client;
    // Concurrent reads share one connection attempt.
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #connect(): Promise<NodeClient> {
    this.#closing = new AbortController();
    const client = await NodeClient.open(this.#address, this.#closing.signal);
    const known = await client.call('COMMAND', 'INFO', 'pexpiretime');
    this.#hasPexpiretime = Array.isArray(known) && Array.isArray(known[0]);
    this.#client = client;
    return client;
  }
}

/** Throws the first error among the replies. */
function accepted(replies: readonly NodeReply[]): readonly NodeReply[] {
  const error = replies.find((reply) => reply instanceof Error);
  if (error !== undefined) throw error;
  return replies;
}

function offsetIn(info: NodeReply): number {
  const offset = OFFSET.exec(String(info))?.[1];
  if (offset === undefined) throw new Error(`the source does not report its replication offset: ${String(info)}`);
  return Number(offset);
}
