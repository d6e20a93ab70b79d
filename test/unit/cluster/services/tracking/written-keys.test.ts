import test from 'ava';
import { NAMES_BYTES_MAX } from '../../../../../cluster/services/tracking/limits.js';
import { decodeReport, POLL, POLL_ALL, WrittenKeys } from '../../../../../cluster/services/tracking/written-keys.js';

const key = (name: string, version: number, expiredMs = 0) => ({ name, version, expiredMs });

function afterFirstPoll(): WrittenKeys {
  const writtenKeys = new WrittenKeys();
  writtenKeys.take(POLL);
  return writtenKeys;
}

test('the first poll of written keys invalidates everything, and later polls return only new writes', (t) => {
  for (const poll of [POLL, POLL_ALL] as const) {
    const writtenKeys = new WrittenKeys();
    const take = () => decodeReport(poll, writtenKeys.take(poll))?.keys;
    writtenKeys.add(key('before', 1));
    t.is(take(), undefined);
    t.deepEqual(take(), []);
    const keys = [key('\x00\xff', 0xffffffff), key('', 2)];
    for (const each of keys) writtenKeys.add(each);
    t.deepEqual(take(), keys);
    t.deepEqual(take(), []);
  }
});

test('reports keep their bytes, and an earlier release learns of a flush as a write of all keys', (t) => {
  const bytesOf = (poll: typeof POLL | typeof POLL_ALL, isFlushed: boolean): string => {
    const writtenKeys = afterFirstPoll();
    writtenKeys.add(key('k', 7, 9));
    if (isFlushed) writtenKeys.addFlush();
    return writtenKeys.take(poll).toString('hex');
  };
  t.is(bytesOf(POLL, true), '03 01 07000000 09000000 01000000 6b'.replaceAll(' ', ''));
  t.is(bytesOf(POLL_ALL, false), '02 07000000 01000000 6b'.replaceAll(' ', ''));
  t.is(bytesOf(POLL_ALL, true), '01');
});

test('two writes of a key have no single version, and an expiry does not hide a write', (t) => {
  const writtenKeys = afterFirstPoll();
  const pairs = [
    key('a', 1),
    key('a', 2),
    key('b', 3),
    key('b', 3),
    key('c', 0, 5),
    key('c', 0),
    key('d', 4),
    key('d', 0, 5),
  ];
  for (const each of pairs) writtenKeys.add(each);
  t.deepEqual(decodeReport(POLL, writtenKeys.take(POLL))?.keys, [key('a', 0), key('b', 3), key('c', 0), key('d', 0)]);
});

test('an oversized or malformed list of written keys invalidates everything', (t) => {
  const writtenKeys = afterFirstPoll();
  const long = 'x'.repeat(NAMES_BYTES_MAX / 4);
  for (let count = 0; count < 5; count++) writtenKeys.add(key(long + count, 1));
  t.is(writtenKeys.take(POLL).length, 1);
  writtenKeys.add(key('key', 1));
  t.is(decodeReport(POLL, writtenKeys.take(POLL).subarray(0, -1)), undefined);
  t.is(decodeReport(POLL, Buffer.alloc(0)), undefined);
});
