/** Reads one key on one side, and classifies error replies as specific to the key or fatal to the comparison. */

import type { NodeReply } from '../../client/node-client.js';
import { isTransient } from '../../client/retry.js';
import { quoted } from '../../types/comparison/difference.js';
import { type KeyReader, keyChanged, UnreadableKey } from '../../types/comparison/key-reader.js';
import type { Argument } from './connection.js';
import type { Dataset } from './dataset.js';

const CHANGED = /^(?:WRONGTYPE|Existing key has wrong|NOGROUP|ERR no such key)/;
const FATAL = /^(?:NOPERM|NOAUTH|MASTERDOWN|ERR unknown command)/;
const REDIRECTED = /^(?:MOVED|ASK) /;

export class DatasetReader implements KeyReader {
  readonly dataset: Dataset;
  readonly key: Buffer;
  readonly #database: number;

  constructor(dataset: Dataset, database: number, key: Buffer) {
    this.dataset = dataset;
    this.key = key;
    this.#database = database;
  }

  request(command: string, ...rest: readonly Argument[]): Promise<NodeReply> {
    return this.send([command, this.key, ...rest]);
  }

  async requestIfSupported(command: string, ...rest: readonly Argument[]): Promise<NodeReply | undefined> {
    if (!this.dataset.maySupport(command)) return undefined;
    const reply = await this.dataset.serverOf(this.key).request(this.#database, [command, this.key, ...rest]);
    return this.dataset.detectUnsupported(command, reply) ? undefined : this.#checkReply(command, reply);
  }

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
