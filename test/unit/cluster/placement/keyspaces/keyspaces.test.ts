import test from 'ava';
import * as fc from 'fast-check';
import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { addressAt } from '../../../address-at.js';
import { draws } from '../../../draws.js';

function row(prefix: string, over: Partial<KeyspaceRow> = {}): KeyspaceRow {
  return { prefix, n: 3, r: 2, w: 2, sloppy: true, reconcile: 'newest', durability: 'log', ...over };
}

test('the longest prefix that a key begins with decides', (t) => {
  const keyspaces = new Keyspaces([row('cart:'), row(''), row('cart:old:')]);
  t.is(keyspaces.of('cart:old:7').prefix, 'cart:old:');
  t.is(keyspaces.of('cart:7').prefix, 'cart:');
  t.is(keyspaces.of('cart:').prefix, 'cart:');
  t.is(keyspaces.of('cart').prefix, '');
  t.is(keyspaces.of('').prefix, '');
  t.deepEqual(
    keyspaces.rows().map(({ prefix }) => prefix),
    ['cart:old:', 'cart:', ''],
  );
});

test('an element has the keyspace of its owner', (t) => {
  const keyspaces = new Keyspaces([row('cart:'), row('')]);
  t.is(keyspaces.ofRow(addressAt(0, 3, 'cart:7').element('x')).prefix, 'cart:');
  t.is(keyspaces.ofRow(addressAt(0, 3, 'cart:7')).prefix, 'cart:');
  t.is(keyspaces.ofRow(addressAt(0, 3, 'k').element('cart:7')).prefix, '');
});

test('keyspace lookup is independent of configuration order', async (t) => {
  const anyPrefix = fc.string({ unit: fc.constantFrom('a', 'b', ':'), minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(fc.uniqueArray(anyPrefix, { maxLength: 6 }), anyPrefix, draws(fc.nat()), (all, key, random) => {
      const rows = [row(''), ...all.map((prefix) => row(prefix))];
      const shuffled = rows
        .map((each) => ({ each, at: random() }))
        .sort((a, b) => a.at - b.at)
        .map(({ each }) => each);
      const longest = all.filter((prefix) => key.startsWith(prefix)).sort((a, b) => b.length - a.length)[0] ?? '';
      t.is(new Keyspaces(shuffled).of(key).prefix, longest);
    }),
  );
});

test('the distinct values of N are listed in ascending order', (t) => {
  t.deepEqual(new Keyspaces([row('', { n: 5 }), row('a', { n: 1 }), row('b', { n: 5 })]).ns, [1, 5]);
});

test('a default keyspace is required', (t) => {
  t.throws(() => new Keyspaces([row('cart:')]));
  t.throws(() => new Keyspaces([]));
});
