import test from 'ava';
import {
  changedRules,
  NO_PREFIXES,
  NO_RULES,
  nOfKey,
  prefixesOf,
  withChanges,
} from '../../../../cluster/strict/rules.js';
import { ROW } from '../../../simulation/fixtures/small-cluster.js';

const LOCKS = new Map([['lock:', 3]]);

test('the longest matching prefix decides whether a key is strict', (t) => {
  const prefixes = prefixesOf([
    ROW,
    { ...ROW, prefix: 'lock:', strict: true },
    { ...ROW, prefix: 'lock:loose:' },
    { ...ROW, prefix: 'lock:loose:five:', n: 5, strict: true },
  ]);
  t.deepEqual(
    ['a', 'lock:a', 'lock:loose:a', 'lock:loose:five:a'].map((key) => nOfKey(prefixes, key)),
    [0, 3, 0, 5],
  );
});

test('a node changes only the prefixes that its own configuration has changed', (t) => {
  const money = new Map([['money:', 3]]);
  t.deepEqual([...withChanges(LOCKS, NO_PREFIXES, money).keys()], ['money:', 'lock:']);
  t.deepEqual(withChanges(new Map([...LOCKS, ...money]), money, NO_PREFIXES), LOCKS);
  t.deepEqual(withChanges(NO_PREFIXES, LOCKS, LOCKS), NO_PREFIXES);
});

test('a non-strict prefix takes effect inside a strict one only once no other node has its keys strict', (t) => {
  const loose = new Map([['lock:loose:', 0], ...LOCKS]);
  t.deepEqual(withChanges(LOCKS, LOCKS, loose, [loose, LOCKS]), LOCKS);
  t.deepEqual(withChanges(LOCKS, LOCKS, loose, [loose, loose]), loose);
  t.deepEqual(withChanges(loose, loose, LOCKS, [loose]), LOCKS);
  t.deepEqual(withChanges(loose, loose, NO_PREFIXES, [loose]), loose);
  t.deepEqual(withChanges(loose, loose, NO_PREFIXES, [NO_PREFIXES]), NO_PREFIXES);
});

test('voters are bootstrapped again only if no prefix with their N stayed strict', (t) => {
  const first = changedRules(NO_RULES, true, LOCKS, 10);
  t.is(changedRules(first, true, new Map([['money:', 3]]), 20).bootstrapped.get(3), 10);
  t.is(changedRules(changedRules(first, true, NO_PREFIXES, 20), true, LOCKS, 30).bootstrapped.get(3), 30);
});
