/** Replaces keys of the cluster with values that were read from the source. */

import { foreignType } from '../../datatypes/rdb/foreign-values.js';
import { stripFooter } from '../../datatypes/rdb/payload.js';
import type { KeyImport } from '../import-export/import-keys.js';
import { FatalFollowError } from './errors.js';
import type { ClusterTarget } from './target.js';
import type { ReadValue } from './value-reader.js';

/**
 * Resolves to false if the connection was lost and the outcome is unknown. Keys that the cluster refuses go to
 * `target.refused`.
 */
export function writeValues(target: ClusterTarget, values: readonly ReadValue[]): Promise<boolean> {
  return target.exclusively(async () => {
    const keys = await target.keys();
    try {
      // The snapshot of another master may have an older value in flight.
      await keys.end();
      await target.refused.rewrite(
        values.map(({ key }) => key),
        () => write(target, keys, values),
      );
      return true;
    } catch (error) {
      if ((await target.keys()) !== keys) return false;
      throw new FatalFollowError(error instanceof Error ? error.message : String(error));
    }
  });
}

async function write(target: ClusterTarget, keys: KeyImport, values: readonly ReadValue[]): Promise<void> {
  target.own?.release(values.flatMap(({ key, payload }) => (payload === undefined ? [] : key)));
  const deleted = new Map<number, Buffer[]>();
  for (const value of values) {
    const { db, name } = value.key;
    if ((await writeValue(target, keys, value)) || target.own?.has(value.key)) continue;
    deleted.set(db, [...(deleted.get(db) ?? []), name]);
  }
  await keys.end();
  for (const [db, names] of deleted) {
    const reply = await target.call(db, 'DEL', ...names);
    if (reply instanceof Error) for (const name of names) target.refused.add({ db, name }, reply.message);
  }
}

/** Resolves to false if there is no value to write, so that the key has to be deleted. */
async function writeValue(
  target: ClusterTarget,
  keys: KeyImport,
  { key, payload, expiryMs }: ReadValue,
): Promise<boolean> {
  if (payload === undefined) return false;
  const body = stripFooter(payload);
  if (body === undefined) {
    target.refused.add(key, 'its DUMP payload has an unknown version or a wrong checksum');
    return false;
  }
  const form = { type: body.bytes[0], version: body.version };
  target.expiry.noteValue(key.name, expiryMs, form);
  const foreign = foreignType(form, body.bytes, 1);
  if (foreign !== undefined) {
    target.omitModuleValue(key, `its type is ${foreign}`);
    return false;
  }
  await keys.take({ kind: 'key', ...key, ...form, value: body.bytes.subarray(1), expiryMs });
  return true;
}
