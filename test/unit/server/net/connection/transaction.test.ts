import test from 'ava';
import type { Address } from '../../../../../cluster/ring/address.js';
import { WATCHED_BYTES_MAX, WATCHED_KEYS_MAX } from '../../../../../server/net/connection/limits.js';
import { QueuedRequests, WatchedKeys } from '../../../../../server/net/connection/transaction.js';

test('queued requests are copied compactly out of their read buffers', (t) => {
  const transaction = new QueuedRequests();
  const read = Buffer.alloc(64 * 1024, 'x');
  let bytes = 0;
  for (let at = 0; at < 1000; at++) {
    const value = read.subarray(at, at + 1 + (at % 90) * (at % 7));
    transaction.add([Buffer.from('set'), value]);
    transaction.copyArguments();
    bytes += 3 + value.length;
    // Simulates allocations from the shared Buffer pool by other clients.
    Buffer.from('y'.repeat(3000));
  }
  read.fill('z');
  const args = transaction.requests.flat();
  t.true(args.every((argument, at) => at % 2 === 0 || argument.every((byte) => byte === 'x'.charCodeAt(0))));
  let kept = 0;
  for (const memory of new Set(args.map(({ buffer }) => buffer))) kept += memory.byteLength;
  t.true(kept < 2 * bytes, `${kept} bytes for ${bytes}`);
});

test('watched keys are limited by count and bytes, and rejected keys use no quota', (t) => {
  const [long, short] = [WATCHED_BYTES_MAX / 4, 1].map((length) => ({ key: 'k'.repeat(length) }) as Address);
  const ofLong = new WatchedKeys();
  t.deepEqual(
    [[long, long, long], [long, long], [long], [short]].map((names) => ofLong.reserve(names)),
    [true, false, true, false],
  );
  const ofShort = new WatchedKeys();
  const names = new Array<Address>(WATCHED_KEYS_MAX / 2).fill(short);
  t.deepEqual(
    [names, names, [short]].map((some) => ofShort.reserve(some)),
    [true, true, false],
  );
});

test("empty arguments count towards a transaction's size limit", (t) => {
  const transaction = new QueuedRequests();
  const request = Array.from({ length: 1000 }, () => Buffer.alloc(0));
  let taken = 0;
  while (taken < 4000 && transaction.add(request)) taken++;
  t.true(taken > 400 && taken < 4000, `${taken}`);
});
