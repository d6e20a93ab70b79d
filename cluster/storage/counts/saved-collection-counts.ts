/**
 * Format of the large-collection counts saved at a clean shutdown (`Identity.left`), so that the next start need not
 * read a million rows before the first command.
 *
 * ```
 *   count u32 | count × collection
 *   collection:    partition u16 | db u8 | key | flushed up to u64 | all | 1 and visible, or 0 | hidden | clock | oldest | first | last
 *                  | reach f64 | oldest in runs
 *   all, visible:  rows u64 | checksum u32 | extra u64           clocks:  count u32 | count × (actor 8 bytes | counter u64)
 *   first, last:   1 and the name, or 0
 * ```
 */

import { FieldReader, FieldWriter } from '../../bytes/byte-fields.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { ACTOR_BYTES, type ActorId } from '../../versioning/actor.js';
import type { VersionVector } from '../../versioning/object.js';
import type { Counted } from './tally.js';

/** The fields are described in `collection-counts.ts` and `runs.ts`. */
export interface SavedCollectionCount {
  readonly owner: Address;
  readonly flushedUpTo: number;
  readonly all: Required<Counted>;
  /** Undefined if no element was ever hidden. */
  readonly visible: Required<Counted> | undefined;
  readonly hidden: VersionVector;
  readonly clock: VersionVector;
  readonly oldest: VersionVector;
  readonly first: string | undefined;
  readonly last: string | undefined;
  readonly reach: number;
  readonly oldestInRuns: VersionVector;
}

const DOUBLE_BYTES = 8;

export function encodeCollectionCounts(all: readonly SavedCollectionCount[]): Buffer {
  const to = new FieldWriter().u32(all.length);
  const name = (text: string): FieldWriter => to.bytes(Buffer.from(text, 'latin1'));
  const counted = ({ count, sum, extra }: Required<Counted>): FieldWriter => to.u64(count).u32(sum).u64(extra);
  for (const saved of all) {
    const { owner, visible } = saved;
    to.u16(owner.partition).u8(owner.db);
    name(owner.key).u64(saved.flushedUpTo);
    counted(saved.all).u8(Number(visible !== undefined));
    if (visible !== undefined) counted(visible);
    for (const clock of [saved.hidden, saved.clock, saved.oldest]) writeClock(to, clock);
    for (const end of [saved.first, saved.last]) {
      to.u8(Number(end !== undefined));
      if (end !== undefined) name(end);
    }
    const reach = Buffer.alloc(DOUBLE_BYTES);
    reach.writeDoubleLE(saved.reach);
    writeClock(to.raw(reach), saved.oldestInRuns);
  }
  return to.finish();
}

export function decodeCollectionCounts(bytes: Buffer): SavedCollectionCount[] {
  const from = new FieldReader(bytes);
  const name = (): string => from.bytes().toString('latin1');
  const counted = (): Required<Counted> => ({ count: from.u64(), sum: from.u32(), extra: from.u64() });
  const clock = (): VersionVector =>
    new Map(Array.from({ length: from.u32() }, () => [from.hex(ACTOR_BYTES) as ActorId, from.u64()]));
  const optional = <T>(read: () => T): T | undefined => (from.u8() === 0 ? undefined : read());
  return Array.from({ length: from.u32() }, () => ({
    owner: new Address(from.u16() as Partition, from.u8(), name()),
    flushedUpTo: from.u64(),
    all: counted(),
    visible: optional(counted),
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
  // Skip the placeholder dot (counter 0) of rows that have no siblings.
  const entries = [...clock].filter(([, counter]) => counter > 0);
  to.u32(entries.length);
  for (const [actor, counter] of entries) to.hex(actor, ACTOR_BYTES).u64(counter);
}
