/** Compares a key from an RDB file with the same key in the cluster. Performs no I/O. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { BackupSibling, FileKey } from '../../datatypes/rdb/file-parser.js';
import { appendFooter } from '../../datatypes/rdb/payload.js';
import { decodeForRestore } from '../../datatypes/rdb/restored-value.js';
import { elementsDifference, type KeyDifference, other } from '../../types/comparison/elements-difference.js';
import { typeModule } from '../../types/table.js';
import type { KeySnapshot } from './key-snapshot.js';

/** Returns the key's value as a `RESTORE` payload. */
export function payloadOf({ type, value, version }: FileKey): Buffer {
  return appendFooter([Buffer.of(type), value], version);
}

/** Returns undefined if both are equal, ignoring anything that has expired at `nowMs`. */
export function keyDifference(key: FileKey, stored: KeySnapshot, nowMs: number): KeyDifference | undefined {
  const read = (payload: Buffer) => runToCompletion(decodeForRestore(payload, Number.POSITIVE_INFINITY, nowMs));
  const [wanted, found] = [read(payloadOf(key)), read(stored.payload)];
  if (typeof wanted === 'string' || typeof found === 'string') return other('a value that can not be compared');
  if (wanted.type === 'string' && found.type === 'string') {
    return stringDifference(
      [{ value: wanted.text, expiryMs: key.expiryMs }, ...(key.siblings ?? [])],
      [{ value: found.text, expiryMs: stored.expiryMs }, ...stored.siblings],
      nowMs,
    );
  }
  if (wanted.type !== found.type || wanted.type === 'string' || found.type === 'string') {
    return other(`another type: ${found.type}, not ${wanted.type}`);
  }
  const { difference: differenceOf = elementsDifference } = typeModule(wanted.type);
  const difference = differenceOf(wanted.each, found.each, nowMs);
  return difference ?? (key.expiryMs === stored.expiryMs ? undefined : { what: 'another TTL', isPart: true });
}

function stringDifference(all: BackupSibling[], allFound: BackupSibling[], nowMs: number): KeyDifference | undefined {
  const isLive = ({ expiryMs }: BackupSibling): boolean => expiryMs === 0 || expiryMs > nowMs;
  const [wanted, found] = [all.filter(isLive), allFound.filter(isLive)];
  if (wanted.length !== found.length || wanted.some(({ value }, at) => !value.equals(found[at].value))) {
    return other(Math.max(wanted.length, found.length) > 1 ? 'other siblings' : 'another value');
  }
  return wanted.every(({ expiryMs }, at) => expiryMs === found[at].expiryMs) ? undefined : other('another TTL');
}
