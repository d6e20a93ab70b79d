/** Reads one key on one side of `cartwheel verify`. */

import type { Words } from '../../datatypes/rdb/rdb-codec.js';
import type { NodeReply } from '../../protocol/resp/node-reply.js';

/** The key was deleted or replaced between two reads, or a server could not read it. */
export class UnreadableKey extends Error {}

export function keyChanged(): UnreadableKey {
  return new UnreadableKey('it changed while it was read');
}

/** The clock of a server, relative to the clock of this process. */
export interface ServerClock {
  readonly aheadMs: number;
  readonly errorMs: number;
}

/** Its methods reject with `UnreadableKey` if an error concerns only this key. */
export interface KeyReader {
  readonly dataset: { readonly isCartwheel: boolean; readonly clock: ServerClock };
  readonly key: Buffer;
  /** Sends `command key ...rest`. */
  request(command: string, ...rest: Words): Promise<NodeReply>;
  /** Like `request`, but returns undefined if the server is too old for the command. */
  requestIfSupported(command: string, ...rest: Words): Promise<NodeReply | undefined>;
  send(args: Words): Promise<NodeReply>;
}

/** The same key at the source and in the cluster. */
export type KeyPair = readonly [source: KeyReader, cluster: KeyReader];

/** Runs `read` on both sides concurrently. */
export function both<T>([source, cluster]: KeyPair, read: (reader: KeyReader) => Promise<T>): Promise<[T, T]> {
  return Promise.all([read(source), read(cluster)]);
}
