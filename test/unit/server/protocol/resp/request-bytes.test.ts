import test from 'ava';
import * as fc from 'fast-check';
import { RequestMemory } from '../../../../../server/protocol/resp/request-bytes.js';

test('retained request bytes of any length survive reuse of the read buffer', async (t) => {
  const lengths = fc.array(fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: 65_536 })), {
    minLength: 1,
    maxLength: 60,
  });
  await fc.assert(
    fc.property(lengths, (all) => {
      const memory = new RequestMemory();
      const read = Buffer.alloc(65_536);
      const kept = all.map((length, at) => memory.keep(read.subarray(0, length).fill(at + 1)));
      for (const [at, bytes] of kept.entries()) {
        t.is(bytes.length, all[at]);
        t.true(bytes.every((byte) => byte === at + 1));
      }
    }),
    { numRuns: 50 },
  );
});

test('short requests share memory, and a long one has its own', (t) => {
  const memory = new RequestMemory();
  const first = memory.keep(Buffer.from('first'));
  const long = memory.keep(Buffer.alloc(40_000));
  const second = memory.keep(Buffer.from('second'));
  t.is(first.buffer, second.buffer);
  t.not(first.buffer, long.buffer);
  t.is(long.buffer.byteLength, 40_000);
});
