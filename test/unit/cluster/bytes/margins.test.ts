import test from 'ava';
import * as fc from 'fast-check';
import { allocWithMargins, surround } from '../../../../cluster/bytes/margins.js';

test('a value can be surrounded repeatedly, and no result overwrites another', async (t) => {
  const frames = fc.array(fc.tuple(fc.nat(140), fc.nat(140)), { maxLength: 3 });
  await fc.assert(
    fc.property(fc.integer({ min: 900, max: 5000 }), frames, (length, sizes) => {
      const value = allocWithMargins(length).fill(255);
      const results = sizes.map(([before, after], mark) =>
        surround(value, before, before + length + after)
          .fill(mark, 0, before)
          .fill(mark, before + length),
      );
      return sizes.every(([before, after], mark) =>
        results[mark].equals(Buffer.alloc(before + length + after, mark).fill(255, before, before + length)),
      );
    }),
  );
  const value = allocWithMargins(5000);
  t.is(surround(value, 50, 5100).buffer, value.buffer, 'the first result needs no copy');
});
