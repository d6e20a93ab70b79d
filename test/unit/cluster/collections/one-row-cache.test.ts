import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { dataTypeOf } from '../../../../cluster/collections/key-command.js';
import { CACHED_ROW_BYTES_MIN, CACHED_ROW_OVERHEAD_BYTES } from '../../../../cluster/collections/limits.js';
import { OneRow, OneRowCache } from '../../../../cluster/collections/one-row.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { addressAt } from '../../address-at.js';
import { COMMANDS, heldOf, Side } from './partition-side.js';

const KEYS = 6;

/** A key that holds a hash large enough to be cached. */
class Key {
  readonly side = new Side('1'.repeat(16) as ActorId);
  readonly address;
  flushedUpTo = 0;

  constructor(name: string) {
    this.address = addressAt(0, 0, name);
    this.side.run('HSET', 'filler', 'x'.repeat(CACHED_ROW_BYTES_MIN), 'field', 'a');
  }

  get object(): Buffer {
    assert(this.side.object !== null);
    return this.side.object;
  }

  get #held() {
    return { ...heldOf(this.object), flushedUpTo: this.flushedUpTo };
  }

  decode(): OneRow {
    const live = OneRow.open(dataTypeOf(COMMANDS, 'hash'), this.#held, this.side, true);
    assert(live !== undefined);
    return live;
  }

  checkOut(cache: OneRowCache): OneRow | undefined {
    return cache.checkOut(this.address, Buffer.from(this.object), this.#held, this.side);
  }

  checkIn(cache: OneRowCache, live = this.decode()): void {
    cache.checkIn(this.address, this.object, live);
  }
}

test('a value is returned once, and only while its object and the last flush are the same', (t) => {
  const [cache, key] = [new OneRowCache(() => 1_000_000), new Key('k')];
  const live = key.decode();
  key.checkIn(cache, live);
  t.is(key.checkOut(cache), live);
  t.is(key.checkOut(cache), undefined);
  key.checkIn(cache);
  key.side.run('HSET', 'field', 'b');
  t.is(key.checkOut(cache), undefined);
  key.checkIn(cache);
  key.flushedUpTo++;
  t.is(key.checkOut(cache), undefined);
});

test('the cache stays within its limit, and never returns the value of an object that has changed', async (t) => {
  const step = fc.record({
    at: fc.nat(KEYS - 1),
    what: fc.constantFrom('use', 'use', 'check in', 'write', 'lengthen'),
    length: fc.nat(8 * CACHED_ROW_BYTES_MIN),
  });
  let hits = 0;
  let fullest = 0;
  await fc.assert(
    fc.property(
      fc.nat(KEYS * CACHED_ROW_OVERHEAD_BYTES),
      fc.array(step, { maxLength: 60, size: 'max' }),
      (bytesMax, steps) => {
        const cache = new OneRowCache(() => bytesMax);
        const keys = Array.from({ length: KEYS }, (_, at) => new Key(`k${at}`));
        for (const { at, what, length } of steps) {
          const key = keys[at];
          if (what === 'write') key.side.run('HSET', 'field', String(length % 10));
          else if (what === 'lengthen') key.side.run('HSET', 'long', 'y'.repeat(length));
          else {
            const cached = what === 'use' ? key.checkOut(cache) : undefined;
            if (cached !== undefined) {
              hits++;
              assert.deepEqual([...cached.each()], [...key.decode().each()]);
            }
            key.checkIn(cache, cached);
          }
          assert(cache.bytes <= bytesMax);
          if (bytesMax > 0) fullest = Math.max(fullest, cache.bytes / bytesMax);
        }
        // Every entry is charged at least the length of its object.
        const charged = cache.bytes;
        assert(keys.reduce((sum, key) => sum + (key.checkOut(cache) ? key.object.length : 0), 0) <= charged);
      },
    ),
  );
  t.true(hits > 0 && fullest > 0.9, `${hits} hits, filled to ${fullest}`);
});
