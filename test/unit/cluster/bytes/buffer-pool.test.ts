import test from 'ava';
import fc from 'fast-check';
import { BufferPool, POOLED_BYTES_MIN, type PooledBlock } from '../../../../cluster/bytes/buffer-pool.js';

const MIB = 1024 * 1024;
const length = fc.oneof(fc.integer({ min: 1, max: 64 * 1024 }), fc.integer({ min: 1, max: 12 * MIB }));

test('memory is as long as asked and hardly longer, and nobody else has it until it is given back', (t) => {
  fc.assert(
    fc.property(fc.array(fc.tuple(length, fc.boolean()), { maxLength: 30 }), (steps) => {
      const memory = new BufferPool();
      const taken = new Set<PooledBlock>();
      for (const [bytes, givesBack] of steps) {
        const block = memory.acquire(bytes);
        t.true(block.length >= bytes && block.length <= Math.max(POOLED_BYTES_MIN, bytes * 1.25));
        t.false(taken.has(block));
        taken.add(block);
        const [first] = taken;
        if (!givesBack || first === undefined) continue;
        memory.release(first);
        taken.delete(first);
      }
    }),
    { numRuns: 200 },
  );
});

test('what was given back is taken again for what is about as long', (t) => {
  const memory = new BufferPool();
  const block = memory.acquire(100_000);
  t.not(memory.acquire(100_000), block);
  memory.release(block);
  t.not(memory.acquire(200_000), block);
  t.is(memory.acquire(99_000), block);
});

test('only so much is kept', (t) => {
  const memory = new BufferPool();
  const blocks = Array.from({ length: 100 }, () => memory.acquire(MIB));
  for (const block of blocks) memory.release(block);
  const kept = Array.from({ length: 100 }, () => memory.acquire(MIB)).filter((block) => blocks.includes(block));
  t.is(kept.length, 32);
});
