/** A context among the fields of a forwarded request: what a writer has seen, or undefined. */

import { type FieldReader, type FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { decodeClock, encodeClock } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';

export function writeContext(writer: FieldWriter, context: VersionVector | undefined): void {
  writer.optionalBytes(context && encodeClock(context));
}

/** Throws `MalformedFields`. */
export function readContext(reader: FieldReader): VersionVector | undefined {
  const bytes = reader.optionalBytes();
  if (bytes === undefined) return undefined;
  const clock = decodeClock(bytes);
  // The clock becomes part of objects. Other replicas reject duplicate actors and counters that are no safe integers.
  if (clock === undefined || !hasSafeCounters(clock) || !encodeClock(clock).equals(bytes)) {
    throw new MalformedFields('a context is not a version vector');
  }
  return clock;
}

function hasSafeCounters(clock: VersionVector): boolean {
  for (const counter of clock.values()) if (counter > Number.MAX_SAFE_INTEGER) return false;
  return true;
}
