/** Writes hash fields and values to replies. */
import type { Keyed } from '../../../datatypes/keyed.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';

export function writeField(out: ReplyBuffer, field: string): void {
  out.bulkBinary(field);
}

/** Writes the field's value, or null if the field is missing. */
export function writeValue(out: ReplyBuffer, hash: Keyed, field: string): void {
  const value = hash.get(field);
  if (value === undefined) out.nullBulk();
  else out.bulk(value);
}
