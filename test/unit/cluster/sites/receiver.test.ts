import test from 'ava';
import { FieldWriter } from '../../../../cluster/bytes/byte-fields.js';
import { BYTES } from '../../../../cluster/bytes/codecs.js';
import { CALL_TIMEOUT_MS, MERGING_BYTES_MAX, MERGING_HOLD_MS } from '../../../../cluster/sites/limits.js';
import { Receiver } from '../../../../cluster/sites/receiver.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

/** Delivers `count` full-size batches to a receiver whose merges never end, as if they waited for a lock. */
function deliverStuck(count: number) {
  const world = new ManualWorld();
  const handlers = new Map();
  const mesh = { on: handlers.set.bind(handlers) };
  const node = { world, calls: { mergeEncoded: 'batch', merge: { request: BYTES } }, rpc: { on: () => undefined } };
  const receiver = new Receiver(node as never, mesh as never, {} as never, new Map());
  const seen = { merges: 0, errors: [] as string[] };
  receiver.merge = () => new Promise(() => seen.merges++);
  const batch = new FieldWriter().bytes(Buffer.alloc(MERGING_BYTES_MAX)).finish();
  const deliver = () =>
    void handlers
      .get('batch')(batch)
      .catch(({ message }: Error) => seen.errors.push(message));
  for (let at = 0; at < count; at++) deliver();
  return { timers: world.timers, seen, deliver };
}

test('a batch that waits for a lock delays the next one only briefly', async (t) => {
  const { timers, seen } = deliverStuck(2);
  await timers.advance(MERGING_HOLD_MS * 0.9);
  t.is(seen.merges, 1);
  await timers.advance(MERGING_HOLD_MS * 0.2);
  t.deepEqual(seen, { merges: 2, errors: [] });
});

test('queued batches are dropped once their sender has given up, and later ones are merged', async (t) => {
  const inTime = CALL_TIMEOUT_MS / MERGING_HOLD_MS + 1;
  const { timers, seen, deliver } = deliverStuck(inTime + 3);
  await timers.advance(2 * CALL_TIMEOUT_MS);
  t.deepEqual(seen, { merges: inTime, errors: Array(3).fill('the site is overloaded') });
  deliver();
  await timers.advance(1);
  t.is(seen.merges, inTime + 1);
});
