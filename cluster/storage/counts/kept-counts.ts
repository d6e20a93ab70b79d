/**
 * What a replica knew of its long collections when it was stopped in order (`Identity.left`). So the next start need not read a million rows
 * before the first command.
 *
 * ```
 *   count u32 | count × collection
 *   collection:  partition u16 | db u8 | key | flushed up to u64 | all | 1 and shown, or 0 | hidden | clock | oldest | first | last
 *                | reach f64 | oldest of its runs
 *   all, shown:  rows u64 | sum u32 | more u64           clocks:  count u32 | count × (actor 8 bytes | counter u64)
 *   first, last: 1 and the name, or 0
 * ```
 */

import { FieldReader, FieldWriter } from '../../bytes/byte-fields.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ACTOR_BYTES, type ActorId } from '../../versioning/actor.js';
import type { VersionVector } from '../../versioning/object.js';
import type { Counted } from './tally.js';

/** The fields are those of a collection in `collections.ts`, and of `runs.ts`. */
export interface KeptCount {
  readonly owner: Address;
  readonly flushedUpTo: number;
  readonly all: Required<Counted>;
  /** Undefined: nothing was ever hidden. */
  readonly shown: Required<Counted> | undefined;
  readonly hidden: VersionVector;
  readonly clock: VersionVector;
  readonly oldest: VersionVector;
  readonly first: string | undefined;
  readonly last: string | undefined;
  readonly reach: number;
  readonly oldestInRuns: VersionVector;
}

const DOUBLE_BYTES = 8;

export function encodeKept(all: readonly KeptCount[]): Buffer {
  const to = new FieldWriter().u32(all.length);
  const name = (text: string): FieldWriter => to.bytes(Buffer.from(text, 'latin1'));
  const counted = ({ count, sum, more }: Required<Counted>): FieldWriter => to.u64(count).u32(sum).u64(more);
  for (const kept of all) {
    const { owner, shown } = kept;
    to.u16(owner.partition).u8(owner.db);
    name(owner.key).u64(kept.flushedUpTo);
    counted(kept.all).u8(Number(shown !== undefined));
    if (shown !== undefined) counted(shown);
    for (const clock of [kept.hidden, kept.clock, kept.oldest]) writeClock(to, clock);
    for (const end of [kept.first, kept.last]) {
      to.u8(Number(end !== undefined));
      if (end !== undefined) name(end);
    }
    const reach = Buffer.alloc(DOUBLE_BYTES);
    reach.writeDoubleLE(kept.reach);
    writeClock(to.raw(reach), kept.oldestInRuns);
  }
  return to.finish();
}

export function decodeKept(bytes: Buffer): KeptCount[] {
  const from = new FieldReader(bytes);
  const name = (): string => from.bytes().toString('latin1');
  const counted = (): Required<Counted> => ({ count: from.u64(), sum: from.u32(), more: from.u64() });
  const clock = (): VersionVector =>
    new Map(Array.from({ length: from.u32() }, () => [from.hex(ACTOR_BYTES) as ActorId, from.u64()]));
  const optional = <T>(read: () => T): T | undefined => (from.u8() === 0 ? undefined : read());
  return Array.from({ length: from.u32() }, () => ({
    owner: new Address(from.u16() as Partition, from.u8(), name()),
    flushedUpTo: from.u64(),
    all: counted(),
    shown: optional(counted),
    hidden: clock(),
    clock: clock(),
    oldest: clock(),
    first: optional(name),
    last: optional(name),
    reach: from.raw(DOUBLE_BYTES).readDoubleLE(),
    oldestInRuns: clock(),
  }));
}

function writeClock(to: FieldWriter, clock: VersionVector): void {
  // A row without siblings has a dot of nobody.
  const entries = [...clock].filter(([, counter]) => counter > 0);
  to.u32(entries.length);
  for (const [actor, counter] of entries) to.hex(actor, ACTOR_BYTES).u64(counter);
}
