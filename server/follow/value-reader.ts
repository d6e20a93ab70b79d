/** Reads values of a source, and where in its stream of commands each of them stands. */
import { NodeClient, type NodeReply } from '../dump-files/node-client.js';
import type { NodeAddress } from '../status/connection-options.js';
import type { PlacedKey } from './touched-keys.js';

const OFFSET = /^master_repl_offset:(\d+)/m;

export interface ReadValue {
  readonly key: PlacedKey;
  /** As `DUMP` answers. Undefined: there is no such key. */
  readonly payload: Buffer | undefined;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
  /** Of all that the source has written, the value holds what stands before this offset, and nothing behind it. */
  readonly offset: number;
}

export class ValueReader {
  #address: NodeAddress;
  #client: NodeClient | undefined;
  #opening: Promise<NodeClient> | undefined;
  #closing = new AbortController();
  #selected = 0;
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

  /** Rejects if the source can't be reached, or refuses. `isAsking`: another master has said `ASK`. */
  async read(key: PlacedKey, isAsking = false): Promise<ReadValue> {
    const client = await this.#open();
    const isElsewhere = key.db !== this.#selected;
    this.#selected = key.db;
    const asked = [
      ...(isElsewhere ? [client.ask('SELECT', `${key.db}`)] : []),
      ...(isAsking ? [client.ask('ASKING')] : []),
      client.ask('MULTI'),
      client.ask('DUMP', key.name),
      client.ask(this.#tellsExpiry ? 'PEXPIRETIME' : 'PTTL', key.name),
      client.ask('INFO', 'replication'),
      client.ask('EXEC'),
    ];
    const replies = await Promise.all(asked);
    const fault = replies.find((reply) => reply instanceof Error);
    if (fault !== undefined) throw fault;
    const [payload, expiry, info] = replies.at(-1) as readonly NodeReply[];
    const expiryMs = Number(expiry) + (this.#tellsExpiry ? 0 : Date.now());
    const isThere = Buffer.isBuffer(payload);
    return {
      key,
      payload: isThere ? payload : undefined,
      expiryMs: Number(expiry) < 0 ? 0 : expiryMs,
      offset: offsetIn(info),
    };
  }

  /** How much the source has written. */
  async offset(): Promise<number> {
    return offsetIn(await this.ask('INFO', 'replication'));
  }

  async ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return (await this.#open()).ask(...words);
  }

  close(): void {
    this.#closing.abort();
    this.#client = undefined;
  }

  async #open(): Promise<NodeClient> {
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
    this.#selected = 0;
    this.#client = client;
    return client;
  }
}

function offsetIn(info: NodeReply): number {
  const offset = OFFSET.exec(String(info))?.[1];
  if (offset === undefined) throw new Error(`the source does not tell how much it has written: ${String(info)}`);
  return Number(offset);
}
