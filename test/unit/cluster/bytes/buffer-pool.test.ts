import test from 'ava';
import * as fc from 'fast-check';
import { BufferPool, POOLED_BYTES_MIN, type PooledBlock } from '../../../../cluster/bytes/buffer-pool.js';

const MIB = 1024 * 1024;
const length = fc.oneof(fc.integer({ min: 1, max: 64 * 1024 }), fc.integer({ min: 1, max: 12 * MIB }));

test('a block is at most slightly larger than requested and is not reused until released', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(length, fc.boolean()), { maxLength: 30 }), (steps) => {
      const pool = new BufferPool();
      const taken = new Set<PooledBlock>();
      for (const [bytes, releases] of steps) {
        const block = pool.acquire(bytes);
        t.true(block.length >= bytes && block.length <= Math.max(POOLED_BYTES_MIN, bytes * 1.25));
        t.false(taken.has(block));
        taken.add(block);
        const [first] = taken;
        if (!releases || first === undefined) continue;
        pool.release(first);
        taken.delete(first);
      }
    }),
    { numRuns: 200 },
  );
});

test('a released block is reused for a request of similar size', (t) => {
  const pool = new BufferPool();
  const block = pool.acquire(100_000);
  t.not(pool.acquire(100_000), block);
  pool.release(block);
  t.not(pool.acquire(200_000), block);
  t.is(pool.acquire(99_000), block);
});

test('the pool retains a bounded amount of memory', (t) => {
  const pool = new BufferPool();
  const blocks = Array.from({ length: 100 }, () => pool.acquire(MIB));
  for (const block of blocks) pool.release(block);
  const kept = Array.from({ length: 100 }, () => pool.acquire(MIB)).filter((block) => blocks.includes(block));
  t.is(kept.length, 32);
});

test('a pool that is full of one size still reuses blocks of another', (t) => {
  const pool = new BufferPool();
  for (const block of Array.from({ length: 40 }, () => pool.acquire(MIB))) pool.release(block);
  const block = pool.acquire(100_000);
  pool.release(block);
  t.true(pool.acquire(100_000) === block);
});
