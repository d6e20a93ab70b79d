import {
  BYTES,
  type Codec,
  enumOf,
  FLAG,
  fieldsOf,
  listOf,
  maybe,
  oneOf,
  prefixed,
  TEXT,
  U32,
  UTF8,
  type ValueOf,
  where,
} from '../bytes/codecs.js';
import type { Block, BlockPage, BlockQuery } from '../collections/scores/score-keys.js';
import { ELEMENT_ROW, SUMMARY } from '../collections/summary-message.js';
import type { ElementRange } from '../storage/replica/elements.js';
import { decodeHeader, headerError } from '../versioning/large-collection.js';
import { CLOCK, OBJECT, withAddresses } from '../wire/row-fields.js';

const IS_REVERSE = 1;
const VISIBLE_ONLY = 2;
const HAS_END = 4;
const WITH_ABSENT = 8;

export const WRITTEN = Buffer.of(0);
export const CHANGED = Buffer.alloc(0);

const RANGE: Codec<ElementRange> = {
  write(writer, { from = '', to, isReverse, visibleOnly, withAbsent, limit }) {
    const filter = (visibleOnly ? VISIBLE_ONLY : 0) + (withAbsent ? WITH_ABSENT : 0);
    writer.u8((isReverse ? IS_REVERSE : 0) + filter + (to === undefined ? 0 : HAS_END)).text(from);
    if (to !== undefined) writer.text(to);
    writer.u32(limit);
  },
  read(reader) {
    const [flags, from] = [reader.u8(), reader.text()];
    const end = (flags & HAS_END) === 0 ? {} : { to: reader.text() };
    return {
      from,
      ...end,
      isReverse: (flags & IS_REVERSE) !== 0,
      visibleOnly: (flags & VISIBLE_ONLY) !== 0,
      ...((flags & WITH_ABSENT) !== 0 && { withAbsent: true }),
      limit: reader.u32(),
    };
  },
};

/** Bounds are UTF-8, because they may end in `AFTER_ALL`. */
const BLOCK_QUERY: Codec<BlockQuery> = oneOf('by', {
  size: [0, {}],
  key: [1, { key: UTF8 }],
  rank: [2, { first: U32, last: U32, from: UTF8 }],
});
const BLOCK = fieldsOf<Block>({ from: UTF8, to: UTF8, rank: U32, keys: listOf(TEXT) });
const SORTED_SET_HEADER = where(
  BYTES,
  (header) => headerError(header) === undefined && decodeHeader(header).type === 'zset',
  'the header is not that of a sorted set',
);

export const rowsQuery = withAddresses((owner) =>
  oneOf('kind', {
    range: [
      1,
      { owner, summary: SUMMARY, range: where(RANGE, ({ limit }) => limit > 0, 'the request has a row limit of 0') },
    ],
    named: [2, { owner, summary: SUMMARY, names: listOf(TEXT) }],
    seen: [3, { owner }],
    put: [4, { owner, loose: enumOf([undefined, 'log', 'fsync']), rows: listOf(ELEMENT_ROW) }],
    blocks: [5, { owner, summary: SUMMARY, header: SORTED_SET_HEADER, blocks: BLOCK_QUERY }],
  }),
);

export type RowsQuery = ValueOf<ReturnType<typeof rowsQuery>>;

export const RANGE_ROWS = prefixed(0, fieldsOf({ hasMore: FLAG, rows: listOf(ELEMENT_ROW) }));
export const NAMED_ROWS = where(
  prefixed(0, listOf(maybe(OBJECT))),
  ({ length }) => length > 0,
  'the response has no rows',
);
export const ROWS_CLOCK = prefixed(0, CLOCK);
/** With `isBuilding`, the request must be repeated. Otherwise a missing page means that there is no index. */
export const BLOCKS = prefixed(
  0,
  fieldsOf({ isBuilding: FLAG, page: maybe(fieldsOf<BlockPage>({ size: U32, blocks: listOf(BLOCK), hasMore: FLAG })) }),
);
