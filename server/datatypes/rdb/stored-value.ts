/** A value in Cartwheel's storage format, to be converted to a `DUMP` payload. */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { collectionTypeOf, decodeCollection, type Element } from '../../../cluster/versioning/collection.js';
import { type ExpiringFields, expiringFieldsOf } from '../../types/hash/rdb.js';
import type { VersionedKey } from '../dumped-key.js';
import { dumpedElements, stringPayload, versionedPayload } from './value-payload.js';

export interface StoredValue {
  /** The string's bytes, or the encoded collection. */
  readonly value: Buffer;
  readonly isCollection: boolean;
}

/** Returns the `DUMP` payload of a value as of `nowMs`. */
export function dumpedValue({ value, isCollection }: StoredValue, nowMs: number): Buffer {
  if (!isCollection) return stringPayload(value);
  const { type, elements } = decodeCollection(value);
  return dumpedElements(type, unexpired(elements, nowMs));
}

/** Returns the result of `DUMP … VERSION` for a value as of `nowMs`. */
export function versionedValue(stored: StoredValue, version: number, nowMs: number): VersionedKey {
  if (!stored.isCollection) return { payload: dumpedValue(stored, nowMs), losses: [] };
  const { type, elements } = decodeCollection(stored.value);
  const live = unexpired(elements, nowMs);
  const { pieces, losses } = runToCompletion(versionedPayload(type, { each: () => live }, version, nowMs));
  return { payload: Buffer.concat(pieces), losses };
}

/** An expired field stays in the stored value until the next write. */
function unexpired(elements: readonly Element[], nowMs: number): readonly Element[] {
  return elements.filter(({ expiryMs }) => expiryMs === 0 || expiryMs > nowMs);
}

/** Returns the hash fields that have a TTL, grouped by expiry time. `DUMP` omits these times. */
export function expiringFields({ value, isCollection }: StoredValue, nowMs: number): ExpiringFields {
  const isHash = isCollection && collectionTypeOf(value) === 'hash';
  return expiringFieldsOf(isHash ? unexpired(decodeCollection(value).elements, nowMs) : []);
}
