/**
 * The peer messages of a search. `cluster/wire/PROTOCOL.md` has their layout. The result of every step is a head and a
 * list of items, which travels in pieces.
 */

import { MalformedFields, readEach } from '../../../cluster/bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  oneOf,
  REST,
  TEXT,
  U8,
  U32,
  U64,
  type ValueOf,
} from '../../../cluster/bytes/codecs.js';
import type { Hit, Statistics } from '../evaluation/hits.js';
import type { Digest, Range } from '../feed/version-table.js';
import { ITEM_BYTES } from './limits.js';

/** The documents of some shards, without the keys that the coordinator evaluates itself. */
export interface Selection {
  readonly evaluated: readonly number[];
  readonly excluded: readonly string[];
  /** The mark that `open` has returned. Later arrivals are left out too, and reported as `arrived`. 0 keeps them. */
  readonly since: number;
  /** Arrivals that were written later are kept. No removal can have hidden them, or they are newer than the search. */
  readonly removedUpTo: number;
}

export interface ListedKey {
  /** The position of its range among those listed. */
  readonly range: number;
  readonly key: string;
  readonly version: number;
  readonly isDocument: boolean;
}

/** Statistics are present if the step has come with the arguments of a search. */
interface StepTypes {
  /** Items: the keys that the replica cannot vouch for. `documents` counts its whole index. */
  open: {
    body: { held: readonly number[]; compared: readonly number[]; evaluated: readonly number[] };
    head: {
      token: number;
      mark: number;
      removedUpTo: number;
      writtenUpTo: number;
      documents: number;
      digests: readonly Digest[];
      statistics: Statistics | undefined;
    };
    item: string;
  };
  /** The digests of the parts of each split range, and the entries of each listed one. */
  examine: {
    body: { split: readonly Range[]; listed: readonly Range[] };
    head: { removedUpTo: number; digests: readonly Digest[] };
    item: ListedKey;
  };
  measure: {
    body: Selection;
    head: { documents: number; failures: number; statistics: Statistics | undefined; arrived: readonly string[] };
    item: never;
  };
  evaluate: {
    body: Selection & { statistics: Statistics; count: number };
    head: { total: number; arrived: readonly string[] };
    item: Hit;
  };
}

export type StepName = keyof StepTypes;
export type BodyOf<N extends StepName> = Readonly<StepTypes[N]['body']>;
export type HeadOf<N extends StepName> = Readonly<StepTypes[N]['head']>;
export type ItemOf<N extends StepName> = StepTypes[N]['item'];

export interface ResultOf<N extends StepName> {
  readonly head: HeadOf<N>;
  readonly items: readonly ItemOf<N>[];
}

interface StepRow<N extends StepName> {
  readonly code: number;
  readonly body: Codec<BodyOf<N>>;
  readonly head: Codec<HeadOf<N>>;
  readonly item: Codec<ItemOf<N>>;
  /** Its approximate memory. */
  bytesOf(item: ItemOf<N>): number;
}

const SHARDS = listOf(U32);
const RANGES = listOf(fieldsOf<Range>({ shard: U32, depth: U8, prefix: U32 }));
const DIGESTS = listOf(fieldsOf<Digest>({ count: U32, sum: U32 }));
const STATISTICS = fieldsOf<Statistics>({ documents: U64, length: U64, frequencies: mapOf(TEXT, U64) });
const KEYS = listOf(TEXT);
const SELECTION = { evaluated: SHARDS, excluded: KEYS, since: U64, removedUpTo: U64 };
const SORT_VALUE = { none: 0, number: 1, text: 2 } as const;

const NO_ITEM: Codec<never> = {
  write: () => undefined,
  read() {
    throw new MalformedFields('the step has no items');
  },
};

const HIT: Codec<Hit> = {
  write(to, { key, version, writtenAt, score, sortValue, distances }) {
    to.text(key).u32(version).u64(writtenAt).f64(score);
    if (sortValue === undefined) to.u8(SORT_VALUE.none);
    else if (typeof sortValue === 'number') to.u8(SORT_VALUE.number).f64(sortValue);
    else to.u8(SORT_VALUE.text).text(sortValue);
    to.u16(distances.length);
    for (const distance of distances) to.f64(distance);
  },
  read(from) {
    const [key, version, writtenAt, score, kind] = [from.text(), from.u32(), from.u64(), from.f64(), from.u8()];
    if (kind > SORT_VALUE.text) throw new MalformedFields('unknown kind of sort value');
    const sortValue = kind === SORT_VALUE.none ? undefined : kind === SORT_VALUE.number ? from.f64() : from.text();
    return { key, version, writtenAt, score, sortValue, distances: readEach(from, () => from.f64(), from.u16()) };
  },
};

/** Codes are never reused. */
export const STEPS: { readonly [N in StepName]: StepRow<N> } = {
  open: {
    code: 1,
    body: fieldsOf<BodyOf<'open'>>({ held: SHARDS, compared: SHARDS, evaluated: SHARDS }),
    head: fieldsOf<HeadOf<'open'>>({
      token: U64,
      mark: U64,
      removedUpTo: U64,
      writtenUpTo: U64,
      documents: U64,
      digests: DIGESTS,
      statistics: maybe(STATISTICS),
    }),
    item: TEXT,
    bytesOf: (key) => ITEM_BYTES.entry + key.length,
  },
  examine: {
    code: 2,
    body: fieldsOf<BodyOf<'examine'>>({ split: RANGES, listed: RANGES }),
    head: fieldsOf<HeadOf<'examine'>>({ removedUpTo: U64, digests: DIGESTS }),
    item: fieldsOf<ListedKey>({ range: U32, key: TEXT, version: U32, isDocument: FLAG }),
    bytesOf: ({ key }) => ITEM_BYTES.entry + key.length,
  },
  measure: {
    code: 3,
    body: fieldsOf<Selection>(SELECTION),
    head: fieldsOf<HeadOf<'measure'>>({ documents: U64, failures: U64, statistics: maybe(STATISTICS), arrived: KEYS }),
    item: NO_ITEM,
    bytesOf: () => 0,
  },
  evaluate: {
    code: 4,
    body: fieldsOf<BodyOf<'evaluate'>>({ ...SELECTION, statistics: STATISTICS, count: U32 }),
    head: fieldsOf<HeadOf<'evaluate'>>({ total: U64, arrived: KEYS }),
    item: HIT,
    bytesOf: ({ key, sortValue }) =>
      ITEM_BYTES.hit + key.length + (typeof sortValue === 'string' ? sortValue.length : 0),
  },
};

/** `QUERY_KIND.searchStep`. `token` is the one that `open` has returned, and 0 in `open` itself. */
export const STEP_QUERY = fieldsOf({
  code: U8,
  name: TEXT,
  id: TEXT,
  layout: U32,
  token: U64,
  args: listOf(BYTES),
  body: REST,
});

/** `QUERY_KIND.searchPoll` and `searchCancel`. */
export const JOB_ID = U64;

/** The first piece begins with the head. `job` is 0 in the last. */
export const RESPONSE = oneOf('kind', {
  pending: [0, { job: JOB_ID }],
  piece: [1, { job: JOB_ID, bytes: REST }],
  declined: [2, { shards: SHARDS, error: TEXT }],
  error: [3, { error: TEXT }],
});

export type Response = ValueOf<typeof RESPONSE>;
