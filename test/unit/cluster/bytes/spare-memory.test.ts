import test from 'ava';
import fc from 'fast-check';
import { SPARE_BYTES_MIN, type SpareBlock, SpareMemory } from '../../../../cluster/bytes/spare-memory.js';

const MIB = 1024 * 1024;
const length = fc.oneof(fc.integer({ min: 1, max: 64 * 1024 }), fc.integer({ min: 1, max: 12 * MIB }));

test('memory is as long as asked and hardly longer, and nobody else has it until it is given back', (t) => {
  fc.assert(
    fc.property(fc.array(fc.tuple(length, fc.boolean()), { maxLength: 30 }), (steps) => {
      const memory = new SpareMemory();
      const taken = new Set<SpareBlock>();
      for (const [bytes, givesBack] of steps) {
        const block = memory.take(bytes);
        t.true(block.length >= bytes && block.length <= Math.max(SPARE_BYTES_MIN, bytes * 1.25));
        t.false(taken.has(block));
        taken.add(block);
        const [first] = taken;
        if (!givesBack || first === undefined) continue;
        memory.give(first);
        taken.delete(first);
      }
    }),
    { numRuns: 200 },
  );
});

test('what was given back is taken again for what is about as long', (t) => {
  const memory = new SpareMemory();
  const block = memory.take(100_000);
  t.not(memory.take(100_000), block);
  memory.give(block);
  t.not(memory.take(200_000), block);
  t.is(memory.take(99_000), block);
});

test('only so much is kept', (t) => {
  const memory = new SpareMemory();
  const blocks = Array.from({ length: 100 }, () => memory.take(MIB));
  for (const block of blocks) memory.give(block);
  const kept = Array.from({ length: 100 }, () => memory.take(MIB)).filter((block) => blocks.includes(block));
  t.is(kept.length, 32);
});
