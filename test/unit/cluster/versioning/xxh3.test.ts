import { execFileSync } from 'node:child_process';
import test from 'ava';
import { xxh3 } from '../../../../cluster/versioning/xxh3.js';

/**
 * Unseeded vectors from xxHash (`tests/sanity_test_vectors.h`): the hash of the first `length` bytes of its test
 * buffer.
 */
const VECTORS: readonly (readonly [length: number, hash: string])[] = [
  [0, '2d06800538d394c2'],
  [1, 'c44bdff4074eecdb'],
  [6, '27b56a84cd2d7325'],
  [12, 'a713daf0dfbb77e7'],
  [24, 'a3fe70bf9d3510eb'],
  [48, '397da259ecba1f11'],
  [80, 'bcdefbbb2c47c90a'],
  [195, 'cd94217ee362ec3a'],
  [403, 'cdeb804d65c6dea4'],
  [512, '617e49599013cb6b'],
  [2048, 'dd59e2c3a5f038e0'],
  [2099, 'c6b9d9b3fc9ac765'],
  [2240, '6e73a90539cf2948'],
  [2367, 'cb37aeb9e5d361ed'],
];

function testBuffer(length: number): Buffer {
  let state = 0x9e3779b1n;
  return Buffer.from(
    Array.from({ length }, () => {
      const byte = Number(state >> 56n);
      state = BigInt.asUintN(64, state * 0x9e3779b185ebca8dn);
      return byte;
    }),
  );
}

test('xxh3 matches the reference vectors for every length class', (t) => {
  const bytes = testBuffer(2367);
  for (const [length, hash] of VECTORS) t.is(xxh3(bytes.subarray(0, length)), hash, `${length}`);
});

test('hashing a large value does not make V8 check buffers for detachment', (t) => {
  const url = new URL('../../../../cluster/versioning/xxh3.js', import.meta.url);
  const trace = (code: string) =>
    String(execFileSync(process.execPath, ['--trace-protector-invalidation', '-e', code]));
  t.regex(
    trace('const memory = new WebAssembly.Memory({ initial: 1 }); memory.buffer; memory.grow(1)'),
    /ArrayBufferDetaching/,
  );
  t.notRegex(trace(`import('${url}').then(({ xxh3 }) => xxh3(Buffer.alloc(2 ** 24)))`), /ArrayBufferDetaching/);
});
