/** Values as they are stored here, and as Redis writes them. */
import { decodeCollection } from '../../cluster/version/collection.js';
import { dumped, dumpedElements } from './value-payload.js';

export interface StoredValue {
  /** As it is stored, if it is a collection. */
  readonly value: Buffer;
  readonly isCollection: boolean;
}

/** What `DUMP` answers for a value. */
export function dumpedValue({ value, isCollection }: StoredValue): Buffer {
  if (!isCollection) return dumped({ type: 'string', words: [value] });
  const { type, elements } = decodeCollection(value);
  return dumpedElements(type, elements);
}

/** The fields of a hash that expire, by the time when they do. `DUMP` leaves these times out. */
export function expiringFields({ value, isCollection }: StoredValue): ReadonlyMap<number, readonly Buffer[]> {
  const byTime = new Map<number, Buffer[]>();
  const { type, elements } = isCollection ? decodeCollection(value) : { type: 'string', elements: [] };
  if (type !== 'hash') return byTime;
  for (const { name, expiryMs } of elements) {
    if (expiryMs === 0) continue;
    const fields = byTime.get(expiryMs) ?? [];
    fields.push(Buffer.from(name, 'latin1'));
    byTime.set(expiryMs, fields);
  }
  return byTime;
}
