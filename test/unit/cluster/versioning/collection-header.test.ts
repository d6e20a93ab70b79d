/** The bytes of a collection header are on disks and on the wire, so they must never change. */
import test from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import {
  decodeHeader,
  encodeHeader,
  headerError,
  type LargeHeader,
} from '../../../../cluster/versioning/large-collection.js';

const [A, B] = ['0011223344556677', '8899aabbccddeeff'] as ActorId[];
const HIDDEN = new Map([
  [A, 5],
  [B, 0x0102],
]);
const HIDDEN_HEX = '02 0011223344556677 0500000000000000 8899aabbccddeeff 0201000000000000';
const GROWN_FROM = new Map([[A, 0x060504030201]]);
const GROWN_FROM_HEX = '01 0011223344556677 0102030405060000';

function bytesOf(hex: string): Buffer {
  return Buffer.from(hex.replaceAll(' ', ''), 'hex');
}

const CASES: readonly (readonly [name: string, header: LargeHeader, hex: string])[] = [
  ['no clock', { type: 'hash', hidden: new Map(), grownFrom: new Map() }, '00 00 00'],
  ['one clock, as in format 8', { type: 'zset', hidden: HIDDEN, grownFrom: new Map() }, `00 02 ${HIDDEN_HEX}`],
  ['both clocks', { type: 'list', hidden: HIDDEN, grownFrom: GROWN_FROM }, `00 03 ${HIDDEN_HEX} ${GROWN_FROM_HEX}`],
  ['only the second clock', { type: 'set', hidden: new Map(), grownFrom: GROWN_FROM }, `00 01 00 ${GROWN_FROM_HEX}`],
];

for (const [name, header, hex] of CASES) {
  test(`a header with ${name} matches its golden bytes`, (t) => {
    t.deepEqual(encodeHeader(header), bytesOf(hex));
    t.deepEqual(decodeHeader(bytesOf(hex)), header);
    t.is(headerError(bytesOf(hex)), undefined);
  });
}

test('the entries of a clock are ordered by actor', (t) => {
  const header = encodeHeader({ type: 'zset', hidden: new Map([...HIDDEN].reverse()), grownFrom: new Map() });
  t.deepEqual(header, bytesOf(`00 02 ${HIDDEN_HEX}`));
});

test('the second clock is left out if the first covers it', (t) => {
  const header = encodeHeader({ type: 'stream', hidden: HIDDEN, grownFrom: new Map([[A, 5]]) });
  t.deepEqual(header, bytesOf(`00 04 ${HIDDEN_HEX}`));
});

test('a header that ends inside a clock, or has bytes after the second, is rejected', (t) => {
  const bytes = bytesOf(`00 03 ${HIDDEN_HEX} ${GROWN_FROM_HEX}`);
  const firstEnd = bytesOf(`00 03 ${HIDDEN_HEX}`).length;
  for (let length = 0; length < bytes.length; length++) {
    t.is(headerError(bytes.subarray(0, length)) === undefined, length === firstEnd, `${length} bytes`);
  }
  t.not(headerError(Buffer.concat([bytes, Buffer.of(0)])), undefined);
});
