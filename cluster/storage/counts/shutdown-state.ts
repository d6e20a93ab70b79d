/**
 * What a clean shutdown saves (`Identity.shutdownState`), so that the next start need not read a million rows before
 * the first command on a collection, nor all rows before it compares its replicas. Earlier releases write and read only
 * the collections.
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

import {
  type Codec,
  decode,
  encode,
  F64,
  FLAG,
  fieldsOf,
  hexOf,
  listOf,
  mapOf,
  mapped,
  maybe,
  REST,
  TEXT,
  trailing,
  U32,
  U64,
} from '../../bytes/codecs.js';
import type { Address } from '../../ring/address.js';
import { STORED_ADDRESS } from '../../ring/address-codec.js';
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

const COUNTED = fieldsOf<Required<Counted>>({ count: U64, sum: U32, extra: U64 });
const CLOCK: Codec<VersionVector> = mapped(mapOf(hexOf(ACTOR_BYTES) as Codec<ActorId>, U64), {
  toValue: (clock) => clock,
  // Skip the placeholder dot (counter 0) of rows that have no siblings.
  toFields: (clock) => new Map([...clock].filter(([, counter]) => counter > 0)),
});
const COLLECTIONS = listOf(
  fieldsOf({
    owner: STORED_ADDRESS,
    flushedUpTo: U64,
    all: COUNTED,
    visible: maybe(COUNTED, FLAG),
    hidden: CLOCK,
    clock: CLOCK,
    oldest: CLOCK,
    first: maybe(TEXT, FLAG),
    last: maybe(TEXT, FLAG),
    reach: F64,
    oldestInRuns: CLOCK,
  }),
);
const DETAILS = trailing(fieldsOf({ reach: F64, rowBytes: U64, irregular: listOf(TEXT) }));
const STATE: Codec<ShutdownState> = {
  write(to, { collections, trees }) {
    const basics = collections.map((saved) =>
      saved.irregular.length > 0 ? { ...saved, reach: Number.POSITIVE_INFINITY } : saved,
    );
    COLLECTIONS.write(to, basics);
    for (const saved of collections) DETAILS.write(to, saved);
    REST.write(to, trees);
  },
  read: (from) => ({
    collections: COLLECTIONS.read(from).map((saved) => ({
      ...saved,
      rowBytes: 0,
      irregular: [],
      ...DETAILS.read(from),
    })),
    trees: REST.read(from),
  }),
};

export function encodeShutdownState(state: ShutdownState): Buffer {
  return encode(STATE, state);
}

export function decodeShutdownState(bytes: Buffer): ShutdownState {
  return decode(STATE, bytes);
}
