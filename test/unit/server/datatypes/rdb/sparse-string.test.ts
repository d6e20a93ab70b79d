/** Long strings of module values are written from their non-zero parts, and read back in units. */

import test from 'ava';
import * as fc from 'fast-check';
import { lzfBlocks } from '../../../../../server/datatypes/rdb/lzf.js';
import { ModuleReader, ModuleWriter } from '../../../../../server/datatypes/rdb/module-parts.js';
import { PayloadWriter } from '../../../../../server/datatypes/rdb/payload-writer.js';
import { MalformedData, RdbReader } from '../../../../../server/datatypes/rdb/rdb-reader.js';
import { SparseString } from '../../../../../server/datatypes/rdb/sparse-string.js';
import { SEED } from '../../../../run-mode.js';

function moduleValue(length: number, parts: readonly (readonly [offset: number, bytes: Buffer])[]): Buffer {
  const to = new ModuleWriter(new PayloadWriter());
  const string = new SparseString();
  for (const [offset, bytes] of parts) string.survey(offset, bytes.length);
  to.begin({ name: 'some-type', version: 1 });
  string.begin(to, length);
  for (const [offset, bytes] of parts) string.write(to, offset, bytes);
  string.end(to);
  to.end();
  return Buffer.concat(to.payload.pieces).subarray(1);
}

function readInUnits(value: Buffer, length: number, unitBytes: number): Buffer {
  const all = Buffer.alloc(length);
  const parts = new ModuleReader(new RdbReader(value));
  for (const unit of parts.sparse(length, unitBytes, (offset, bytes) => ({ offset, bytes }))) {
    if (unit?.bytes.some(Boolean) === false) throw new Error('a unit is all zero');
    unit?.bytes.copy(all, unit.offset);
  }
  parts.end();
  return all;
}

test('a sparse string reads back the same, whole and in units', async (t) => {
  const part = fc.tuple(fc.oneof(fc.nat(12), fc.nat(600), fc.nat(150_000)), fc.uint8Array({ maxLength: 100 }));
  const property = fc.property(fc.array(part), fc.constantFrom(4, 1000, 1024, 2 ** 18), (spaced, unitBytes) => {
    let length = 0;
    const parts = spaced.map(([gap, bytes]) => {
      length += gap + bytes.length;
      return [length - bytes.length, Buffer.from(bytes)] as const;
    });
    const wanted = Buffer.alloc(length);
    for (const [offset, bytes] of parts) bytes.copy(wanted, offset);
    const value = moduleValue(length, parts);
    t.true(new ModuleReader(new RdbReader(value)).string().equals(wanted));
    t.true(readInUnits(value, length, unitBytes).equals(wanted));
  });
  await fc.assert(property, { seed: SEED });
});

test('matches reach back across blocks', (t) => {
  // 8,192 literal bytes, and then matches of 264 bytes at the longest distance.
  const period = Buffer.from(Array.from({ length: 8192 }, (_, at) => (at * at + (at >> 8)) % 251));
  const literals = Array.from({ length: 256 }, (_, at) => [Buffer.of(31), period.subarray(32 * at, 32 * at + 32)]);
  const packed = Buffer.concat([...literals.flat(), Buffer.alloc(3 * 1000, 0xff)]);
  const length = period.length + 264 * 1000;
  const blocks = Array.from(lzfBlocks(packed, length, 10_000), (block) => Buffer.from(block ?? 'damaged'));
  t.true(Buffer.concat(blocks).equals(Buffer.alloc(length, period)));
  for (const wrong of [length - 1, length + 1]) t.true([...lzfBlocks(packed, wrong, 10_000)].includes(undefined));
});

test('zeros take little room and are read with pauses, and a wrong length is refused at once', (t) => {
  const length = 20_000_000;
  const value = moduleValue(length, [[1024, Buffer.of(1)]]);
  t.true(value.length < length / 80);
  const read = (wanted: number) => new ModuleReader(new RdbReader(value)).sparse(wanted, 1024, (offset) => offset);
  const steps = [...read(length)];
  t.deepEqual(steps.filter(Boolean), [1024]);
  t.true(steps.length > length / 100_000);
  t.throws(() => read(2 ** 40), { instanceOf: MalformedData });
});
