import test from 'ava';
import { NAMES_BYTES_MAX } from '../../../../../cluster/services/tracking/limits.js';
import { decodeWrittenKeys, WrittenKeys } from '../../../../../cluster/services/tracking/written-keys.js';

function afterFirstPoll(): WrittenKeys {
  const writtenKeys = new WrittenKeys();
  writtenKeys.take();
  return writtenKeys;
}

test('the first poll of written keys invalidates everything, and later polls return only new writes', (t) => {
  const writtenKeys = new WrittenKeys();
  writtenKeys.add('before', 1);
  t.is(decodeWrittenKeys(writtenKeys.take()), undefined);
  t.deepEqual(decodeWrittenKeys(writtenKeys.take()), []);
  writtenKeys.add('\x00\xff', 0xffffffff);
  writtenKeys.add('', 2);
  t.deepEqual(decodeWrittenKeys(writtenKeys.take()), [
    ['\x00\xff', 0xffffffff],
    ['', 2],
  ]);
  t.deepEqual(decodeWrittenKeys(writtenKeys.take()), []);
});

test('a key written twice has an unknown version, unless both versions are equal', (t) => {
  const writtenKeys = afterFirstPoll();
  for (const version of [1, 2]) writtenKeys.add('changed', version);
  for (const version of [3, 3]) writtenKeys.add('same', version);
  t.deepEqual(decodeWrittenKeys(writtenKeys.take()), [
    ['changed', 0],
    ['same', 3],
  ]);
});

test('an oversized or malformed list of written keys invalidates everything', (t) => {
  const writtenKeys = afterFirstPoll();
  const long = 'x'.repeat(NAMES_BYTES_MAX / 4);
  for (let count = 0; count < 5; count++) writtenKeys.add(long + count, 1);
  t.is(writtenKeys.take().length, 1);
  writtenKeys.add('key', 1);
  const response = writtenKeys.take();
  t.is(decodeWrittenKeys(response.subarray(0, -1)), undefined);
  t.is(decodeWrittenKeys(Buffer.alloc(0)), undefined);
});
