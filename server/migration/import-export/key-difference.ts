/** Compares a key from an RDB file with the same key in the cluster. Performs no I/O. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { streamPayload } from '../../datatypes/rdb/collection-payload.js';
import type { BackupSibling, FileKey } from '../../datatypes/rdb/file-parser.js';
import { appendFooter } from '../../datatypes/rdb/payload.js';
import { decodeForRestore, type RestoredValue } from '../../datatypes/rdb/restored-value.js';
import { flattened } from '../../types/json/document.js';
import { parseJson } from '../../types/json/text.js';
import { areEqual } from '../../types/json/value.js';
import { entryFields, PART } from '../../types/stream/parts.js';
import { streamOf } from '../../types/stream/rdb-reader.js';
import type { KeySnapshot } from './key-snapshot.js';

type Collection = Exclude<RestoredValue, { type: 'string' }>;

export interface KeyDifference {
  /** Completes "the cluster has the key with …". */
  readonly what: string;
  /** Whether the cluster's collection is a subset of the file's, or for a list or stream a prefix. */
  readonly isPart: boolean;
}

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
  const difference = collectionDifference(wanted, found, nowMs);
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

function collectionDifference(wanted: Collection, found: Collection, nowMs: number): KeyDifference | undefined {
  if (wanted.type === JSON_TYPE) {
    const [a, b] = [wanted, found].map(({ each }) => parseJson(flattened(each()).value));
    return areEqual(a, b) ? undefined : other('another value');
  }
  if (wanted.type === 'stream') {
    const canonical = ({ each }: Collection): Buffer =>
      Buffer.concat(runToCompletion(streamPayload(streamOf(each()), 'redis88', nowMs)));
    if (canonical(wanted).equals(canonical(found))) return undefined;
    const [all, first] = [wanted, found].map(({ each }) =>
      [...each()].filter(({ name }) => name.startsWith(PART.entry)),
    );
    const isPart = first.every(
      (entry, at) => entry.name === all.at(at)?.name && entryFields(entry).equals(entryFields(all[at])),
    );
    return { what: 'other entries, groups or idempotency state', isPart };
  }
  const keyOf = ({ name }: Element, index: number): string | number => (wanted.type === 'list' ? index : name);
  const missing = new Map(Array.from(wanted.each(), (element, index) => [keyOf(element, index), element]));
  let hasOtherTtls = false;
  let index = 0;
  for (const element of found.each()) {
    const key = keyOf(element, index++);
    const same = missing.get(key);
    if (same === undefined || !same.value.equals(element.value)) return other('other elements');
    hasOtherTtls ||= same.expiryMs !== element.expiryMs;
    missing.delete(key);
  }
  if (missing.size > 0) return { what: 'fewer elements', isPart: true };
  return hasOtherTtls ? { what: 'other field TTLs', isPart: true } : undefined;
}

function other(what: string): KeyDifference {
  return { what, isPart: false };
}
