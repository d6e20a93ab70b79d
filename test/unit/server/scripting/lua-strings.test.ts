import test from 'ava';
import { sharedString } from '../../../../server/scripting/lua-strings.js';

test('strings with one hash share a copy only if their bytes are the same', (t) => {
  const bytes = Buffer.alloc(72);
  const copy = (length: number) => sharedString(bytes, new DataView(bytes.buffer), 0, length, 1);
  for (let length = 0; length < 68; length++) {
    for (let at = 0; at <= length; at++) {
      const before = copy(length);
      bytes[at] ^= 128;
      t.true(copy(length).equals(bytes.subarray(0, length)));
      t.is(copy(length) === before, at === length && length < 60);
    }
  }
});
