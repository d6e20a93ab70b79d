/**
 * What a clean shutdown saves (`Identity.shutdownState`), so that the next start need not read a million rows before the
 * first command on a collection, nor all rows before it compares its replicas. Earlier releases write and read only the collections.
 *
 * ```
 *   count u32 | count × collection | count × details | Merkle trees, to the end (`cluster/repair/anti-entropy/merkle-forest.ts`)
 *   collection:    partition u16 | db u8 | key | flushed up to u64 | all | 1 and visible, or 0 | hidden | clock | oldest | first | last
 *                  | reach f64 | oldest in runs
 *   details:       reach f64 | bytes per row u64 | count u32 | irregular row …          with such rows, the first reach is infinite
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

/** The fields are described in `collection.ts` and `runs.ts`. */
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
  readonly irregular: readonly string[];
  /** The average size of a row, or 0 if it is unknown. */
  readonly rowBytes: number;
}

export interface ShutdownState {
  readonly collections: readonly SavedCollectionCount[];
  readonly trees: Buffer;
}

const DOUBLE_BYTES = 8;

export function encodeShutdownState({ collections: all, trees }: ShutdownState): Buffer {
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
    writeClock(to.raw(double(saved.irregular.length > 0 ? Number.POSITIVE_INFINITY : saved.reach)), saved.oldestInRuns);
  }
  for (const { reach, rowBytes, irregular } of all) {
    to.raw(double(reach)).u64(rowBytes).u32(irregular.length);
    for (const row of irregular) name(row);
  }
  return to.raw(trees).finish();
}

export function decodeShutdownState(bytes: Buffer): ShutdownState {
  const from = new FieldReader(bytes);
  const name = (): string => from.bytes().toString('latin1');
  const counted = (): Required<Counted> => ({ count: from.u64(), sum: from.u32(), extra: from.u64() });
  const clock = (): VersionVector =>
    new Map(Array.from({ length: from.u32() }, () => [from.hex(ACTOR_BYTES) as ActorId, from.u64()]));
  const optional = <T>(read: () => T): T | undefined => (from.u8() === 0 ? undefined : read());
  const basics = Array.from({ length: from.u32() }, () => ({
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
  const details = () => ({
    reach: from.raw(DOUBLE_BYTES).readDoubleLE(),
    rowBytes: from.u64(),
    irregular: Array.from({ length: from.u32() }, name),
  });
  const collections = basics.map((saved) => ({
    ...saved,
    ...(from.isAtEnd() ? { rowBytes: 0, irregular: [] } : details()),
  }));
  return { collections, trees: from.rest() };
}

function double(number: number): Buffer {
  const bytes = Buffer.alloc(DOUBLE_BYTES);
  bytes.writeDoubleLE(number);
  return bytes;
}

function writeClock(to: FieldWriter, clock: VersionVector): void {
  // Skip the placeholder dot (counter 0) of rows that have no siblings.
  const entries = [...clock].filter(([, counter]) => counter > 0);
  to.u32(entries.length);
  for (const [actor, counter] of entries) to.hex(actor, ACTOR_BYTES).u64(counter);
}
