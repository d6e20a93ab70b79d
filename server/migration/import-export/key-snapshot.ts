/** The client side of `DUMP key VERSION n`. */

import type { NodeClient } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { BackupSibling } from '../../datatypes/rdb/file-parser.js';
import type { Loss } from '../../datatypes/rdb/versioned-payload.js';

const OLD_NODE = /^ERR wrong number of arguments/;

export interface KeySnapshot {
  /** The value in `RESTORE` format. */
  readonly payload: Buffer;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  /** Features of the key that the requested RDB version cannot represent. */
  readonly losses: readonly Loss[];
  /** Older concurrent values, newest first. */
  readonly siblings: readonly BackupSibling[];
}

/**
 * Dumps a key for the given RDB version. Resolves to undefined if the key is missing, or to an error if the node
 * refuses.
 */
export async function readSnapshot(
  node: Pick<NodeClient, 'call'>,
  name: Buffer,
  version: number,
): Promise<KeySnapshot | Error | undefined> {
  const reply = await withRetries(() => node.call('DUMP', name, 'VERSION', `${version}`));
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
