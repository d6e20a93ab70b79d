/** A value in Cartwheel's storage format, to be converted to a `DUMP` payload. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { decodeCollection, type Element } from '../../../cluster/versioning/collection.js';
import { streamOf } from '../../types/stream/rdb-reader.js';
import type { VersionedKey } from '../dumped-key.js';
import { dumped, dumpedElements } from './value-payload.js';
import { versionedPayload } from './versioned-payload.js';

export interface StoredValue {
  /** The string's bytes, or the encoded collection. */
  readonly value: Buffer;
  readonly isCollection: boolean;
}

/** Returns the `DUMP` payload of a value as of `nowMs`. */
export function dumpedValue({ value, isCollection }: StoredValue, nowMs: number): Buffer {
  if (!isCollection) return dumped({ type: 'string', words: [value] });
  const { type, elements } = decodeCollection(value);
  return dumpedElements(type, unexpired(elements, nowMs));
}

/** Returns the result of `DUMP … VERSION` for a value as of `nowMs`. */
export function versionedValue(stored: StoredValue, version: number, nowMs: number): VersionedKey {
  if (!stored.isCollection) return { payload: dumpedValue(stored, nowMs), losses: [] };
  const { type, elements } = decodeCollection(stored.value);
  const live = unexpired(elements, nowMs);
  const collection = type === 'stream' ? { type, stream: streamOf(live) } : { type, each: () => live };
  const { pieces, losses } = runToCompletion(versionedPayload(collection, version, nowMs));
  return { payload: Buffer.concat(pieces), losses };
}

/** An expired field stays in the stored value until the next write. */
function unexpired(elements: readonly Element[], nowMs: number): readonly Element[] {
  return elements.filter(({ expiryMs }) => expiryMs === 0 || expiryMs > nowMs);
}

/** Returns the hash fields that have a TTL, grouped by expiry time. `DUMP` omits these times. */
export function expiringFields(
  { value, isCollection }: StoredValue,
  nowMs: number,
): ReadonlyMap<number, readonly Buffer[]> {
  const byTime = new Map<number, Buffer[]>();
  const { type, elements } = isCollection ? decodeCollection(value) : { type: 'string', elements: [] };
  if (type !== 'hash') return byTime;
  for (const { name, expiryMs } of elements) {
    if (expiryMs <= nowMs) continue;
    const fields = byTime.get(expiryMs) ?? [];
    fields.push(Buffer.from(name, 'latin1'));
    byTime.set(expiryMs, fields);
  }
  return byTime;
}
