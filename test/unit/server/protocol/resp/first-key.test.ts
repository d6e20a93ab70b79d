import test from 'ava';
import * as fc from 'fast-check';
import { encodeCommand } from '../../../../../server/protocol/resp/encode-command.js';
import { FirstKey } from '../../../../../server/protocol/resp/first-key.js';

const anyBytes = (minLength: number, maxLength: number) =>
  fc.uint8Array({ minLength, maxLength, size: 'max' }).map((bytes) => Buffer.from(bytes));

test('the key of the first request is found, whatever surrounds that', async (t) => {
  const args = fc.tuple(anyBytes(1, 20), anyBytes(1, 999), fc.array(anyBytes(0, 20), { maxLength: 20 }));
  await fc.assert(
    fc.property(anyBytes(0, 9), args, anyBytes(0, 9), (before, [name, key, rest], after) => {
      const input = Buffer.concat([before, encodeCommand([name, key, ...rest]), after]);
      const found = new FirstKey();
      t.true(found.find(input, before.length, input.length));
      t.deepEqual(input.subarray(found.start, found.end), key);
    }),
  );
});

test('a key that is found in broken or incomplete input lies within that input', async (t) => {
  const piece = fc.constantFrom('*', '$', '\r\n', '2', '3', '999', '-1', 'GET', '\xff', '*2\r\n$3\r\nGET\r\n');
  await fc.assert(
    fc.property(fc.array(piece), fc.nat(), (pieces, cut) => {
      const input = Buffer.from(`*${pieces.join('')}`, 'latin1');
      const end = 1 + (cut % input.length);
      const found = new FirstKey();
      t.true(!found.find(input, 0, end) || (found.start > 0 && found.start < found.end && found.end <= end));
    }),
  );
});
