/** The client side of `DUMP key VERSION n`. */

import type { NodeClient } from '../../client/node-client.js';
import { patiently } from '../../client/patience.js';
import type { Sibling } from '../../datatypes/rdb/file-parser.js';
import type { Loss } from '../../datatypes/rdb/versioned-payload.js';

const OLD_NODE = /^ERR wrong number of arguments/;

export interface KeySnapshot {
  /** For `RESTORE`. */
  readonly payload: Buffer;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
  /** What a Redis of that version will lack. */
  readonly losses: readonly Loss[];
  /** Older concurrent values, newest first. */
  readonly siblings: readonly Sibling[];
}

/** Reads a key for a reader of that RDB version. Undefined: there is no such key. An error: the node refused. */
export async function readSnapshot(
  node: Pick<NodeClient, 'ask'>,
  name: Buffer,
  version: number,
): Promise<KeySnapshot | Error | undefined> {
  const reply = await patiently(() => node.ask('DUMP', name, 'VERSION', `${version}`));
  if (reply === null) return undefined;
  if (reply instanceof Error) {
    return OLD_NODE.test(reply.message)
      ? new Error('the node runs an earlier release, which can not dump a key exactly: name an upgraded node')
      : reply;
  }
  const [payload, expiryMs, losses, others] = reply as [Buffer, number, Buffer[], (Buffer | number)[]];
  const siblings = Array.from({ length: others.length / 2 }, (_, at) => ({
    value: others[2 * at] as Buffer,
    expiryMs: Number(others[2 * at + 1]),
  }));
  return { payload, expiryMs: Number(expiryMs), losses: losses.map(String) as Loss[], siblings };
}
