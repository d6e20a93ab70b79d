/**
 * Converts a collection's counts to the *packed* form, which stays in memory, and to the *saved* form for the next
 * start.
 */
import {
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  TEXT,
  U32,
  type ValueOf,
} from '../../bytes/codecs.js';
import type { ActorId } from '../../versioning/actor.js';
import type { Dot, VersionVector } from '../../versioning/object.js';
import { Collection } from './collection.js';
import { SAVED_ROWS_MIN } from './limits.js';
import { RunStats } from './runs.js';
import type { SavedCollectionCount } from './shutdown-state.js';
import { type Counted, ElementTally } from './tally.js';

const DOUBLE = Buffer.alloc(8);
const IS_DOUBLE = 255;
/** Any number. Most are small integers, which take one byte. */
const NUMBER: Codec<number> = {
  write(to, value) {
    if (Number.isInteger(value) && value >= 0 && value < IS_DOUBLE) to.u8(value);
    else to.u8(IS_DOUBLE).raw(DOUBLE, DOUBLE.writeDoubleLE(value));
  },
  read(from) {
    const first = from.u8();
    return first === IS_DOUBLE ? from.raw(DOUBLE.length).readDoubleLE() : first;
  },
};
const ACTOR = TEXT as Codec<ActorId>;
const CLOCK = mapOf(ACTOR, NUMBER);
const COUNTED = maybe(fieldsOf<Required<Counted>>({ count: NUMBER, sum: U32, extra: NUMBER }));
const FIELDS = {
  flushes: NUMBER,
  all: COUNTED,
  isSplit: FLAG,
  visible: COUNTED,
  hidden: CLOCK,
  clock: CLOCK,
  oldest: CLOCK,
  staged: maybe(CLOCK),
  aheadDot: maybe(fieldsOf<Dot>({ actor: ACTOR, counter: NUMBER })),
  ahead: COUNTED,
  shared: NUMBER,
  runs: maybe(
    fieldsOf<{ reachMax: number; oldest: VersionVector; irregular: readonly string[] }>({
      reachMax: NUMBER,
      oldest: CLOCK,
      irregular: listOf(TEXT),
    }),
  ),
  first: maybe(TEXT),
  last: maybe(TEXT),
  sampledRows: NUMBER,
  sampledBytes: NUMBER,
};
type Fields = { readonly [Name in keyof typeof FIELDS]: ValueOf<(typeof FIELDS)[Name]> };
const PACKED = fieldsOf<Fields>(FIELDS);

/** Keeps everything but scans in progress, trackers and `cleanUntilMs`. */
export function toPacked(collection: Collection, flushes: number): Buffer {
  const { hidden, clock, oldest, staged, ahead, runs, first, last, sampledRows, sampledBytes } = collection;
  return encode(PACKED, {
    flushes,
    all: collection.all.counted(flushes),
    isSplit: collection.state === 'split',
    visible: collection.visible.counted(flushes),
    aheadDot: ahead?.dot,
    ahead: ahead?.tally.counted(flushes),
    shared: ahead?.shared ?? 0,
    runs: runs && { reachMax: runs.reachMax, oldest: runs.oldest, irregular: [...runs.irregular] },
    hidden,
    clock,
    oldest,
    staged,
    first,
    last,
    sampledRows,
    sampledBytes,
  });
}

export function fromPacked(bytes: Buffer): Collection {
  return collectionOf(decode(PACKED, bytes));
}

/** Returns undefined if the collection is quick to recount, or if the saved form cannot express its state. */
export function toSaved(
  collection: Collection,
  flushes: number,
): Omit<SavedCollectionCount, 'owner' | 'flushedUpTo'> | undefined {
  const { hidden, clock, oldest, first, last, ahead, staged, runs = new RunStats() } = collection;
  const [all, visible] = [collection.all, collection.visible].map((tally) => tally.counted(flushes));
  if (all === undefined || visible === undefined || visible.count < SAVED_ROWS_MIN) return undefined;
  if (ahead !== undefined || staged !== undefined) return undefined;
  const counts = { all, visible: collection.state === 'whole' ? undefined : visible };
  const rest = { hidden, clock, oldest, first, last, reach: runs.reachMax, oldestInRuns: runs.oldest };
  const more = { irregular: [...runs.irregular], rowBytes: Math.ceil(collection.bytesOf(1)) };
  return { ...counts, ...rest, ...more };
}

export function fromSaved(saved: SavedCollectionCount, flushes: number): Collection {
  const { all, visible, reach, oldestInRuns, irregular, rowBytes } = saved;
  return collectionOf({
    ...saved,
    flushes,
    isSplit: visible !== undefined,
    staged: undefined,
    aheadDot: undefined,
    ahead: undefined,
    shared: 0,
    runs: { reachMax: reach, oldest: oldestInRuns, irregular },
    sampledRows: rowBytes > 0 ? all.count : 0,
    sampledBytes: all.count * rowBytes,
  });
}

function collectionOf(fields: Fields): Collection {
  const { flushes, staged, aheadDot, shared, runs } = fields;
  const collection = new Collection(ElementTally.of(fields.all, flushes));
  if (fields.isSplit) collection.split(fields.visible, flushes);
  collection.hidden = fields.hidden;
  for (const [actor, counter] of fields.clock) collection.clock.set(actor, counter);
  for (const [actor, counter] of fields.oldest) collection.oldest.set(actor, counter);
  collection.staged = staged && new Map(staged);
  collection.ahead = aheadDot && { dot: aheadDot, tally: ElementTally.of(fields.ahead, flushes), shared };
  collection.runs = runs && new RunStats(runs.reachMax, new Map(runs.oldest), new Set(runs.irregular));
  collection.first = fields.first;
  collection.last = fields.last;
  collection.sampledRows = fields.sampledRows;
  collection.sampledBytes = fields.sampledBytes;
  return collection;
}
