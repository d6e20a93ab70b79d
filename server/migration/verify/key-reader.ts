/** Reads one key on one side, and classifies error replies as specific to the key or fatal to the comparison. */
import type { NodeReply } from '../../client/node-client.js';
import { isTransient } from '../../client/retry.js';
import type { Argument } from './connection.js';
import type { Dataset } from './dataset.js';
import { quoted } from './difference.js';

const CHANGED = /^(?:WRONGTYPE|Existing key has wrong|NOGROUP|ERR no such key)/;
const FATAL = /^(?:NOPERM|NOAUTH|MASTERDOWN|ERR unknown command)/;
const REDIRECTED = /^(?:MOVED|ASK) /;

/** The key was deleted or replaced between two reads, or a server could not read it. */
export class UnreadableKey extends Error {}

export function keyChanged(): UnreadableKey {
  return new UnreadableKey('it changed while it was read');
}

export class KeyReader {
  readonly dataset: Dataset;
  readonly key: Buffer;
  readonly #database: number;

  constructor(dataset: Dataset, database: number, key: Buffer) {
    this.dataset = dataset;
    this.key = key;
    this.#database = database;
  }

  /** Sends `command key ...rest`. */
  request(command: string, ...rest: readonly Argument[]): Promise<NodeReply> {
    return this.send([command, this.key, ...rest]);
  }

  /** Like `request`, but returns undefined if the server is too old for the command. */
  async requestIfSupported(command: string, ...rest: readonly Argument[]): Promise<NodeReply | undefined> {
    if (!this.dataset.maySupport(command)) return undefined;
    const reply = await this.dataset.serverOf(this.key).request(this.#database, [command, this.key, ...rest]);
    return this.dataset.detectUnsupported(command, reply) ? undefined : this.#checkReply(command, reply);
  }

  /** Throws `UnreadableKey` if the error concerns only this key. */
  async send(args: readonly Argument[]): Promise<NodeReply> {
    return this.#checkReply(args[0], await this.dataset.serverOf(this.key).request(this.#database, args));
  }

  #checkReply(command: Argument, reply: NodeReply): NodeReply {
    if (!(reply instanceof Error)) return reply;
    if (CHANGED.test(reply.message)) throw keyChanged();
    if (REDIRECTED.test(reply.message)) throw new Error('slots of the Redis Cluster moved during the comparison');
    const server = this.dataset.serverOf(this.key);
    if (FATAL.test(reply.message) || isTransient(reply))
      throw server.commandError(`${command} ${quoted(this.key)}`, reply);
    throw new UnreadableKey(server.commandError(command, reply).message);
  }
}

/** The same key at the source and in the cluster. */
export type KeyPair = readonly [source: KeyReader, cluster: KeyReader];

/** Runs `read` on both sides concurrently. */
export function both<T>([source, cluster]: KeyPair, read: (reader: KeyReader) => Promise<T>): Promise<[T, T]> {
  return Promise.all([read(source), read(cluster)]);
}
