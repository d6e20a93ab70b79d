/** Reads values from a source, each with the replication offset that it reflects. */

import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient, type NodeReply } from '../../client/node-client.js';
import type { PlacedKey } from './touched-keys.js';

const OFFSET = /^master_repl_offset:(\d+)/m;
const NO_KEY = -2;
const PIPELINE_TRIES_MAX = 100;

export interface ReadValue {
  readonly key: PlacedKey;
  /** As `DUMP` answers. Undefined: there is no such key. */
  readonly payload: Buffer | undefined;
  /** Absolute, ms; 0: never. */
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
  /** Before 7.0 a Redis tells only how long a key has left. */
  #tellsExpiry = true;

  constructor(address: NodeAddress) {
    this.#address = address;
  }

  get address(): NodeAddress {
    return this.#address;
  }

  /** Another server has taken the place of the source. What is being read is rejected. */
  turnTo(address: NodeAddress): void {
    this.#address = address;
    this.close();
  }

  /** Rejects if the source can't be reached, or refuses. `isAsking`: another master has redirected with `ASK`. */
  async read(key: PlacedKey, isAsking = false): Promise<ReadValue> {
    const [payload, expiry, info] = await this.#readInTransaction(key, isAsking).catch((error: unknown) => {
      // A source at `maxmemory` refuses to queue even read-only commands.
      if (error instanceof Error && error.message.startsWith('OOM')) return this.#readInPipeline(key, isAsking);
      throw error;
    });
    const expiryMs = Number(expiry) + (this.#tellsExpiry ? 0 : Date.now());
    return {
      key,
      payload: Buffer.isBuffer(payload) && expiry !== NO_KEY ? payload : undefined,
      expiryMs: Number(expiry) < 0 ? 0 : expiryMs,
      offset: offsetIn(info),
    };
  }

  /** The source's replication offset. */
  async offset(): Promise<number> {
    return offsetIn(await this.ask('INFO', 'replication'));
  }

  /** Rejects if the source refuses. */
  async info(section: string): Promise<string> {
    return String(accepted([await this.ask('INFO', section)]));
  }

  async ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return (await this.#open()).ask(...words);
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
  async #readInTransaction(key: PlacedKey, isAsking: boolean): Promise<readonly NodeReply[]> {
    const client = await this.#open();
    const replies = await Promise.all([
      client.ask('SELECT', `${key.db}`),
      ...(isAsking ? [client.ask('ASKING')] : []),
      client.ask('MULTI'),
      client.ask('DUMP', key.name),
      client.ask(this.#tellsExpiry ? 'PEXPIRETIME' : 'PTTL', key.name),
      client.ask('INFO', 'replication'),
      client.ask('EXEC'),
    ]);
    return accepted(accepted(replies).at(-1) as readonly NodeReply[]);
  }

  /** The same without `MULTI`. The read counts if the offset was the same before and after it, as it nearly always is in one pipeline. */
  async #readInPipeline(key: PlacedKey, isAsking: boolean): Promise<readonly NodeReply[]> {
    for (let tries = 0; tries < PIPELINE_TRIES_MAX; tries++) {
      const client = await this.#open();
      const askKey = async (name: string): Promise<NodeReply> =>
        (await Promise.all([isAsking && client.ask('ASKING'), client.ask(name, key.name)]))[1];
      const replies = await Promise.all([
        client.ask('SELECT', `${key.db}`),
        client.ask('INFO', 'replication'),
        askKey('DUMP'),
        askKey(this.#tellsExpiry ? 'PEXPIRETIME' : 'PTTL'),
        client.ask('INFO', 'replication'),
      ]);
      const [, before, payload, expiry, after] = accepted(replies);
      if (offsetIn(before) === offsetIn(after)) return [payload, expiry, after];
    }
    throw new Error('the source is at maxmemory, and too busy for a consistent read');
  }

  async #open(): Promise<NodeClient> {
    if (this.#isDisabled) throw new Error('the connection to the source was closed');
    if (this.#client?.isOpen) return this.#client;
    // Many keys are read at once.
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  async #connect(): Promise<NodeClient> {
    this.#closing = new AbortController();
    const client = await NodeClient.open(this.#address, this.#closing.signal);
    const known = await client.ask('COMMAND', 'INFO', 'pexpiretime');
    this.#tellsExpiry = Array.isArray(known) && Array.isArray(known[0]);
    this.#client = client;
    return client;
  }
}

/** Throws the first error among the replies. */
function accepted(replies: readonly NodeReply[]): readonly NodeReply[] {
  const fault = replies.find((reply) => reply instanceof Error);
  if (fault !== undefined) throw fault;
  return replies;
}

function offsetIn(info: NodeReply): number {
  const offset = OFFSET.exec(String(info))?.[1];
  if (offset === undefined) throw new Error(`the source does not tell how much it has written: ${String(info)}`);
  return Number(offset);
}
