import test from 'ava';
import * as fc from 'fast-check';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import { lzfDecompress } from '../../../../../server/datatypes/rdb/lzf.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { dumped, restored } from './words.js';

const MANY = 1_000_000;

function dumpString(value: Buffer): Buffer {
  return dumped({ type: 'string', words: [value] });
}

/** Returns the restored value as a Buffer, or the error as a string. */
function restoredString(payload: Buffer, bytesMax: number): Buffer | string | undefined {
  const value = restored(payload, bytesMax);
  return typeof value === 'string' ? value : value.words[0];
}

/** A mix of compressible and incompressible data. */
const text = fc
  .array(fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.integer({ min: 1, max: 300 })), { maxLength: 8 })
  .map((pieces) => Buffer.concat(pieces.flatMap(([piece, times]) => Array<Uint8Array>(times).fill(piece))));

/** `DUMP` output of Redis 7.0.15, in hex and without the footer. */
const REDIS_PAYLOADS: readonly (readonly [value: string, payload: string])[] = [
  ['v', '000176'],
  ['', '0000'],
  ['-128', '00c080'],
  ['-129', '00c17fff'],
  ['2147483647', '00c2ffffff7f'],
  ['2147483648', '000a32313437343833363438'],
  ['0123', '000430313233'],
];
const COMPRESSED_BY_REDIS = '00c30b405a0361626361e04b02016263';

test('any string round-trips through DUMP and RESTORE', async (t) => {
  await fc.assert(
    fc.property(text, (value) => {
      t.deepEqual(restoredString(dumpString(value), MANY), value);
    }),
  );
  for (const length of [0, 63, 64, 16_383, 16_384, 70_000]) {
    const value = Buffer.from(Array.from({ length }, (_, i) => Math.imul(i, 2_654_435_761) >>> 13));
    t.deepEqual(restoredString(dumpString(value), MANY), value, `${length}`);
  }
});

test("dumps of short strings and integers are byte-identical to Redis's", (t) => {
  for (const [value, payload] of REDIS_PAYLOADS) {
    t.is(dumpString(Buffer.from(value)).subarray(0, -10).toString('hex'), payload);
  }
});

test('a string that Redis compressed with LZF is restored', (t) => {
  const body = Buffer.concat([Buffer.from(COMPRESSED_BY_REDIS, 'hex'), Buffer.of(10, 0)]);
  t.deepEqual(restoredString(Buffer.concat([body, crc64(body)]), MANY), Buffer.from('abc'.repeat(30)));
});

test('a corrupt LZF length causes no allocation', (t) => {
  t.is(lzfDecompress(Buffer.of(0, 1), 2 ** 50), undefined);
});

test('an oversized string is rejected before decompression', (t) => {
  t.is(restoredString(dumpString(Buffer.alloc(1000)), 999), 'too long');
  t.is(restoredString(dumpString(Buffer.from('abc')), 2), 'too long');
});

test('corrupt and random payloads are rejected without throwing', async (t) => {
  await fc.assert(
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

test('a stream with extreme timestamps and counts round-trips', (t) => {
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
