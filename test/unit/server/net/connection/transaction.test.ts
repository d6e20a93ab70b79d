import test from 'ava';
import { WATCHED_BYTES_MAX, WATCHED_KEYS_MAX } from '../../../../../server/net/connection/limits.js';
import { QueuedRequests, WatchedKeys } from '../../../../../server/net/connection/transaction.js';

test('a transaction keeps little more memory than its requests have bytes, whatever they were read into', (t) => {
  const transaction = new QueuedRequests();
  const read = Buffer.alloc(64 * 1024, 'x');
  let bytes = 0;
  for (let at = 0; at < 1000; at++) {
    const value = read.subarray(at, at + 1 + (at % 90) * (at % 7));
    transaction.add([Buffer.from('set'), value]);
    transaction.copyArguments();
    bytes += 3 + value.length;
    // What others ask meanwhile.
    Buffer.from('y'.repeat(3000));
  }
  read.fill('z');
  const args = transaction.requests.flat();
  t.true(args.every((argument, at) => at % 2 === 0 || argument.every((byte) => byte === 'x'.charCodeAt(0))));
  let kept = 0;
  for (const memory of new Set(args.map(({ buffer }) => buffer))) kept += memory.byteLength;
  t.true(kept < 2 * bytes, `${kept} bytes for ${bytes}`);
});

test('a client may watch many short keys or some long ones, and what is refused takes no room', (t) => {
  const long = Buffer.alloc(WATCHED_BYTES_MAX / 4);
  const ofLong = new WatchedKeys();
  t.deepEqual(
    [[long, long, long], [long, long], [long], [Buffer.of(1)]].map((names) => ofLong.reserve(names)),
    [true, false, true, false],
  );
  const ofShort = new WatchedKeys();
  const names = new Array<Buffer>(WATCHED_KEYS_MAX / 2).fill(Buffer.of(1));
  t.deepEqual(
    [names, names, [Buffer.of(1)]].map((some) => ofShort.reserve(some)),
    [true, true, false],
  );
});

test('empty arguments take room too', (t) => {
  const transaction = new QueuedRequests();
  const request = Array.from({ length: 1000 }, () => Buffer.alloc(0));
  let taken = 0;
  while (taken < 1000 && transaction.add(request)) taken++;
  t.true(taken > 100 && taken < 1000, `${taken}`);
});
