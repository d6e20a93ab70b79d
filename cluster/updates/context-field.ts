/** HOT PATH. Encodes the optional causal context (the versions a writer has seen) in a forwarded request. */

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
  // This clock ends up in stored objects, and other replicas would reject duplicate actors or counters beyond the safe
  // integer range.
  if (clock === undefined || !hasSafeCounters(clock) || !encodeClock(clock).equals(bytes)) {
    throw new MalformedFields('a context is not a version vector');
  }
  return clock;
}

function hasSafeCounters(clock: VersionVector): boolean {
  for (const counter of clock.values()) if (counter > Number.MAX_SAFE_INTEGER) return false;
  return true;
}
