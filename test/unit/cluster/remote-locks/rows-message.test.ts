import test from 'ava';
import { MalformedFields } from '../../../../cluster/bytes/byte-fields.js';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import { decodeGranted, encodeGranted, encodeLockQuery } from '../../../../cluster/remote-locks/lock-messages.js';
import {
  NAMED_ROWS,
  RANGE_ROWS,
  ROWS_CLOCK,
  type RowsQuery,
  rowsQuery,
} from '../../../../cluster/remote-locks/rows-message.js';
import { Address } from '../../../../cluster/ring/address.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';

const QUERY = rowsQuery(16);
const owner = new Address(1 as Partition, 2, 'k');
const OWNER = '02 0004 010000006b';
const summary = { count: 3, sum: 4 };
const SUMMARY = '03000000 04000000';
const dot = { actor: '0a'.repeat(8) as ActorId, counter: 5 };
const clock = new Map([[dot.actor, dot.counter]]);
const object = encodeObject({ clock, siblings: [{ dot, tombstone: false, expiryMs: 0, value: Buffer.from('v') }] });
const OBJECT = `${object.length.toString(16)}000000 ${object.toString('hex')}`;

const bytesOf = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

const QUERIES: readonly (readonly [RowsQuery, string])[] = [
  [
    { kind: 'range', owner, summary, range: { from: 'a', to: 'b', isReverse: true, visibleOnly: false, limit: 9 } },
    `01 ${OWNER} ${SUMMARY} 05 0100000061 0100000062 09000000`,
  ],
  [{ kind: 'named', owner, summary, names: ['a', ''] }, `02 ${OWNER} ${SUMMARY} 02000000 0100000061 00000000`],
  [{ kind: 'seen', owner }, `03 ${OWNER}`],
  [
    { kind: 'put', owner, loose: 'fsync', rows: [{ name: 'a', object }] },
    `04 ${OWNER} 02 01000000 0100000061 ${OBJECT}`,
  ],
];

for (const [query, hex] of QUERIES) {
  test(`the ${query.kind} rows query has a stable encoding and is rejected if truncated`, (t) => {
    const bytes = bytesOf(hex);
    t.deepEqual(encode(QUERY, query), bytes);
    t.deepEqual(encode(QUERY, decode(QUERY, bytes)), bytes);
    for (let length = 0; length < bytes.length; length++) {
      t.throws(() => decode(QUERY, bytes.subarray(0, length)), { instanceOf: MalformedFields });
    }
  });
}

test('rows responses have a stable encoding', (t) => {
  const range = { hasMore: true, rows: [{ name: 'a', object }] };
  t.deepEqual(encode(RANGE_ROWS, range), bytesOf(`00 01 01000000 0100000061 ${OBJECT}`));
  t.deepEqual(decode(RANGE_ROWS, encode(RANGE_ROWS, range)), range);
  t.deepEqual(encode(NAMED_ROWS, [undefined, object]), bytesOf(`00 02000000 00 01 ${OBJECT}`));
  t.deepEqual(decode(NAMED_ROWS, encode(NAMED_ROWS, [undefined, object])), [undefined, object]);
  t.deepEqual(encode(ROWS_CLOCK, clock), bytesOf(`00 11000000 01 ${dot.actor} 0500000000000000`));
  t.deepEqual(decode(ROWS_CLOCK, encode(ROWS_CLOCK, clock)), clock);
});

test('a lock grant carries the leader’s row metadata', (t) => {
  const atLeader = { clock, extent: { rows: 3, elements: 7, reach: 2 ** 70 } };
  const key = { address: owner, object, actor: Buffer.alloc(8, 1), absentOrigin: undefined, summary, atLeader };
  const granted = { counter: 6, keys: [key] };
  t.deepEqual(decodeGranted(encodeGranted(granted), [{ address: owner, reads: true }]), granted);
});

test('the request for the key that a batch awaits has a fixed layout', (t) => {
  t.deepEqual(encodeLockQuery({ kind: 'awaited', id: 5 }, 16), bytesOf('0b 0500000000000000'));
});
