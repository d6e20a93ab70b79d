import test from 'ava';
import { NAMES_BYTES_MAX } from '../../../../../cluster/services/tracking/limits.js';
import { decodeWrittenKeys, WrittenKeys } from '../../../../../cluster/services/tracking/written-keys.js';

function freshNews(): WrittenKeys {
  const news = new WrittenKeys();
  news.take();
  return news;
}

test('a node that asks for the first time may have missed anything, and then hears what is new', (t) => {
  const news = new WrittenKeys();
  news.add('before', 1);
  t.is(decodeWrittenKeys(news.take()), undefined);
  t.deepEqual(decodeWrittenKeys(news.take()), []);
  news.add('\x00\xff', 0xffffffff);
  news.add('', 2);
  t.deepEqual(decodeWrittenKeys(news.take()), [
    ['\x00\xff', 0xffffffff],
    ['', 2],
  ]);
  t.deepEqual(decodeWrittenKeys(news.take()), []);
});

test('of a key that was written twice the version is not known, unless both are the same', (t) => {
  const news = freshNews();
  for (const version of [1, 2]) news.add('changed', version);
  for (const version of [3, 3]) news.add('same', version);
  t.deepEqual(decodeWrittenKeys(news.take()), [
    ['changed', 0],
    ['same', 3],
  ]);
});

test('what takes too much memory, or can not be read, may be anything', (t) => {
  const news = freshNews();
  const long = 'x'.repeat(NAMES_BYTES_MAX / 4);
  for (let count = 0; count < 5; count++) news.add(long + count, 1);
  t.is(news.take().length, 1);
  news.add('key', 1);
  const answer = news.take();
  t.is(decodeWrittenKeys(answer.subarray(0, -1)), undefined);
  t.is(decodeWrittenKeys(Buffer.alloc(0)), undefined);
});
