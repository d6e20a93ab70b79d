import test from 'ava';
import fc from 'fast-check';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import { lzfDecompress } from '../../../../../server/datatypes/rdb/lzf.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { dumped, restored } from '../../../../../server/datatypes/rdb/value-payload.js';

const MANY = 1_000_000;

function dumpString(value: Buffer): Buffer {
  return dumped({ type: 'string', words: [value] });
}

/** The string, or why there is none. */
function restoredString(payload: Buffer, bytesMax: number): Buffer | string | undefined {
  const value = restored(payload, bytesMax);
  return typeof value === 'string' ? value : value.words[0];
}

/** What repeats itself here and there, and what doesn't. */
const text = fc
  .array(fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.integer({ min: 1, max: 300 })), { maxLength: 8 })
  .map((pieces) => Buffer.concat(pieces.flatMap(([piece, times]) => Array<Uint8Array>(times).fill(piece))));

/** What DUMP of Redis 7.0.15 gives, in hex and without the footer. */
const OF_REDIS: readonly (readonly [value: string, payload: string])[] = [
  ['v', '000176'],
  ['', '0000'],
  ['-128', '00c080'],
  ['-129', '00c17fff'],
  ['2147483647', '00c2ffffff7f'],
  ['2147483648', '000a32313437343833363438'],
  ['0123', '000430313233'],
];
const COMPRESSED_BY_REDIS = '00c30b405a0361626361e04b02016263';

test('what was dumped is restored, whatever it is', (t) => {
  fc.assert(
    fc.property(text, (value) => {
      t.deepEqual(restoredString(dumpString(value), MANY), value);
    }),
  );
  for (const length of [0, 63, 64, 16_383, 16_384, 70_000]) {
    const value = Buffer.from(Array.from({ length }, (_, i) => Math.imul(i, 2_654_435_761) >>> 13));
    t.deepEqual(restoredString(dumpString(value), MANY), value, `${length}`);
  }
});

test('short strings and integers are dumped to the byte as Redis does', (t) => {
  for (const [value, payload] of OF_REDIS) {
    t.is(dumpString(Buffer.from(value)).subarray(0, -10).toString('hex'), payload);
  }
});

test('what Redis has compressed in its own way is restored', (t) => {
  const body = Buffer.concat([Buffer.from(COMPRESSED_BY_REDIS, 'hex'), Buffer.of(10, 0)]);
  t.deepEqual(restoredString(Buffer.concat([body, crc64(body)]), MANY), Buffer.from('abc'.repeat(30)));
});

test('for a damaged length no memory is taken', (t) => {
  t.is(lzfDecompress(Buffer.of(0, 1), 2 ** 50), undefined);
});

test('a string that is too long is not even unpacked', (t) => {
  t.is(restoredString(dumpString(Buffer.alloc(1000)), 999), 'too long');
  t.is(restoredString(dumpString(Buffer.from('abc')), 2), 'too long');
});

test('bytes that were changed, and random ones, are refused without harm', (t) => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 50 }), fc.nat(200), (bytes, length) => {
      t.notThrows(() => restoredString(Buffer.from(bytes), MANY));
      const unpacked = lzfDecompress(Buffer.from(bytes), length);
      t.true(unpacked === undefined || unpacked.length === length);
    }),
  );
  const payload = dumpString(Buffer.from('hello'));
  for (let at = 0; at < payload.length; at++) {
    const changed = Buffer.from(payload);
    changed[at] ^= 1;
    t.is(restoredString(changed, MANY), 'footer');
  }
});

test('a stream is restored and dumped whatever its times and counts are', (t) => {
  const highest = 'ff'.repeat(8);
  const id = '00'.repeat(16);
  const pending = `01${id}${highest}81${highest}`;
  const group = `0167${'00'.repeat(3)}${pending}010163${highest}01${id}`;
  const stream = restored(appendFooter([Buffer.from(`13${'00'.repeat(9)}01${group}`, 'hex')]), MANY);
  if (typeof stream === 'string') return t.fail(stream);
  const payload = dumped(stream);
  const again = restored(payload, MANY);
  t.deepEqual(typeof again === 'string' ? again : dumped(again), payload);
});
