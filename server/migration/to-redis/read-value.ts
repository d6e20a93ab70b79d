/** Reads a key of the cluster, and turns it into commands for a Redis. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { type Loss, RDB_VERSION, type Words } from '../../datatypes/rdb/rdb-codec.js';
import { decodeForRestore } from '../../datatypes/rdb/restored-value.js';
import { dumpedElements } from '../../datatypes/rdb/value-payload.js';
import { type ExpiringFields, expiringFieldsOf, expiryCommands } from '../../types/hash/rdb.js';
import { TIMED_HASH } from '../../types/hash/timed-rdb.js';
import type { CommandClient } from '../import-export/export-keys.js';
import { type KeySnapshot, readSnapshot } from '../import-export/key-snapshot.js';
import { Refused } from './errors.js';

const NO_FIELDS: ExpiringFields = new Map();

const LOSS_TEXTS: Readonly<Record<Loss, string>> = {
  'field-ttls': 'its fields have TTLs, which need Redis 7.4 or Valkey 9',
  'released-entries': 'it has entries released by XNACK, which need Redis 8.8',
  idempotency: 'it has idempotency state, which needs Redis 8.8',
  array: 'it is an array, which needs Redis 8.8',
  siblings: 'it has several siblings, and Redis holds only the newest',
};

export interface SentValue extends KeySnapshot {
  /** The Redis 8.8 payload. Set only if `payload` loses part of a stream or an array. */
  readonly latest: Buffer | undefined;
  /** The field TTLs that `payload` omits. */
  readonly expiringFields: ExpiringFields;
}

/**
 * Reads a key for a Redis of this RDB version. Resolves to undefined if there is no such key. Rejects with `Refused` if
 * it can't be read.
 */
export async function readKey(client: CommandClient, name: Buffer, version: number): Promise<SentValue | undefined> {
  const read = async (wanted: number): Promise<KeySnapshot | undefined> => {
    const snapshot = await readSnapshot(client, name, wanted);
    if (snapshot instanceof Error) throw new Refused(`the cluster can't read it: ${snapshot.message}`);
    return snapshot;
  };
  const snapshot = await read(version);
  if (snapshot === undefined) return undefined;
  const value = { ...snapshot, latest: undefined, expiringFields: NO_FIELDS };
  if (snapshot.losses.every((loss) => loss === 'siblings')) return value;
  // A write between the two reads triggers a notification and another copy. Field expiry does not, so a hash is built
  // from the second read alone.
  const latest = await read(RDB_VERSION.redis88);
  if (latest === undefined) return undefined;
  if (!snapshot.losses.includes('field-ttls')) return { ...value, latest: latest.payload };
  if (latest.payload[0] !== TIMED_HASH.type) return readKey(client, name, version);
  return { ...value, expiryMs: latest.expiryMs, ...splitTimedHash(latest.payload) };
}

function splitTimedHash(timed: Buffer): Pick<SentValue, 'payload' | 'expiringFields'> {
  const hash = runToCompletion(decodeForRestore(timed, timed.length, 0));
  if (typeof hash === 'string' || hash.type === 'string') throw new Refused('the cluster has dumped a damaged hash');
  const fields = [...hash.each()];
  return { payload: dumpedElements(hash.type, fields), expiringFields: expiringFieldsOf(fields) };
}

/** Returns the earliest time in `expiringFields`, or undefined if it is empty. */
export function firstFieldExpiryMs({ expiringFields }: SentValue): number | undefined {
  let firstMs: number | undefined;
  for (const atMs of expiringFields.keys()) firstMs = Math.min(atMs, firstMs ?? atMs);
  return firstMs;
}

/** Describes the losses for the user, or returns undefined if there are none. */
export function lossText(losses: readonly Loss[]): string | undefined {
  return losses.length === 0 ? undefined : losses.map((loss) => LOSS_TEXTS[loss]).join('; ');
}

export function restoreCommand(name: Buffer, expiryMs: number, payload: Buffer): Words {
  return ['RESTORE', name, `${expiryMs}`, payload, 'REPLACE', 'ABSTTL'];
}

/**
 * Returns the commands that write as much of the value as the target supports. `withFieldTtls` means that it has
 * `HPEXPIREAT`.
 */
export function writingCommands(name: Buffer, sent: SentValue, withFieldTtls: boolean): readonly Words[] {
  // The target can't store the array, so delete the key rather than leave a stale value.
  if (sent.losses.includes('array')) return [['DEL', name]];
  const restore = restoreCommand(name, sent.expiryMs, sent.payload);
  return withFieldTtls ? [restore, ...expiryCommands(name, sent.expiringFields)] : [restore];
}
