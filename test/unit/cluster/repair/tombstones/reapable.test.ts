import test from 'ava';
import { isReapable, livenessOf, reapingAgeMs } from '../../../../../cluster/repair/tombstones/reapable.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import { objectOf } from './reaping-cluster.js';

const NOW_MS = 1_700_000_000_000;
const AGE_MS = 1_000_000;
const OLD_MS = NOW_MS - AGE_MS - 1;
const OTHER = 'ff00000000000002';
const CLOCK = new HybridClock({ nowMs: () => NOW_MS, monotonicUs: () => 0 }, { floor: 0 });

function mayReap(object: Buffer): boolean {
  return isReapable(object, NOW_MS, CLOCK, AGE_MS);
}

test('a tombstone is reapable as soon as it exceeds the reaping age', (t) => {
  t.true(mayReap(objectOf({ writtenMs: OLD_MS })));
  t.false(mayReap(objectOf({ writtenMs: OLD_MS + 1 })));
  t.false(mayReap(objectOf({ writtenMs: NOW_MS + 5_000 })), 'by a clock that is ahead');
});

test('an expired value is reapable once both its write and its expiry exceed the reaping age', (t) => {
  t.true(mayReap(objectOf({ writtenMs: OLD_MS - 9, value: 'v', expiryMs: OLD_MS })));
  t.false(mayReap(objectOf({ writtenMs: OLD_MS - 9, value: 'v', expiryMs: OLD_MS + 1 })));
  t.false(mayReap(objectOf({ writtenMs: OLD_MS + 1, value: 'v', expiryMs: OLD_MS })));
  t.false(mayReap(objectOf({ writtenMs: OLD_MS - 9, value: 'v' })), 'a value without expiry');
});

test('one sibling that is live or young keeps the whole object', (t) => {
  const tombstone = { writtenMs: OLD_MS - 5 };
  t.true(mayReap(objectOf(tombstone, { writtenMs: OLD_MS, value: 'v', expiryMs: OLD_MS, actor: OTHER })));
  t.false(mayReap(objectOf(tombstone, { writtenMs: OLD_MS, value: 'v', actor: OTHER })));
  t.false(mayReap(objectOf(tombstone, { writtenMs: NOW_MS - 5, actor: OTHER })));
});

test('the reaping age allows for clock drift between writer and reaper', (t) => {
  t.is(reapingAgeMs(86_400_000, 60_000), 86_520_000);
});

test('a key is live, deleted or expired', (t) => {
  t.is(livenessOf(objectOf({ writtenMs: 1, value: 'v' }), NOW_MS), 'live');
  t.is(livenessOf(objectOf({ writtenMs: 1, value: 'v', expiryMs: NOW_MS + 1 }), NOW_MS), 'live');
  t.is(livenessOf(objectOf({ writtenMs: 1, value: 'v', expiryMs: NOW_MS }), NOW_MS), 'expired');
  t.is(livenessOf(objectOf({ writtenMs: 1 }), NOW_MS), 'deleted');
  t.is(
    livenessOf(objectOf({ writtenMs: 1 }, { writtenMs: 2, value: 'v', expiryMs: 9, actor: OTHER }), NOW_MS),
    'expired',
  );
});
