/** HOT PATH. Encodes the causal context (the versions a writer has seen) or a dot in a forwarded request. */

import { type FieldReader, type FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { ACTOR_BYTES, readActor, sharedActorBytes } from '../versioning/actor.js';
import { decodeClock, encodeClock } from '../versioning/codec.js';
import type { Dot, VersionVector } from '../versioning/object.js';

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

export function writeDot(writer: FieldWriter, { actor, counter }: Dot): void {
  writer.raw(sharedActorBytes(actor)).u64(counter);
}

/** Throws `MalformedFields`. */
export function readDot(reader: FieldReader): Dot {
  return { actor: readActor(reader.raw(ACTOR_BYTES), 0), counter: reader.u64() };
}
