import test from 'ava';
import { PAGE_BYTES_CHECKED, SHARED_KEYS_MAX, TRANSACTION_KEYS_MAX } from '../../../../cluster/executor/limits.js';
import {
  NO_MEMORY_FOR_KEYS,
  NO_MEMORY_FOR_PAGES,
  SizeGuard,
  TOO_MANY_KEYS,
} from '../../../../cluster/executor/size-guard.js';

test('a batch is stopped one key past the limit', (t) => {
  const guard = new SizeGuard(() => 1);
  t.is(guard.refusal(TRANSACTION_KEYS_MAX), undefined);
  t.is(guard.refusal(TRANSACTION_KEYS_MAX + 1), TOO_MANY_KEYS);
});

test('only a large batch is stopped when its values exceed the free heap', (t) => {
  const guard = new SizeGuard(() => 1);
  guard.valueBytes = 2;
  t.is(guard.refusal(SHARED_KEYS_MAX), undefined);
  t.is(guard.refusal(SHARED_KEYS_MAX + 1), NO_MEMORY_FOR_KEYS);
});

test('a batch of one key is stopped when its pages outgrow the free heap', (t) => {
  const { from, every } = PAGE_BYTES_CHECKED;
  const guard = new SizeGuard(() => from + every);
  guard.pageBytes = from + 1;
  t.is(guard.refusal(1), undefined);
  guard.pageBytes = from + 2 * every;
  t.is(guard.refusal(1), NO_MEMORY_FOR_PAGES);
});
