import test from 'ava';
import { collectionError, decodeCollection, type Element } from '../../../../cluster/versioning/collection.js';
import { encodeWithExpiry, keyExpiryOf } from '../../../../cluster/versioning/collection-expiry.js';
import { foldSiblings } from '../../../../cluster/versioning/folded.js';
import { COLLECTION } from '../../../../cluster/versioning/kinds.js';
import { isLive, type Sibling } from '../../../../cluster/versioning/object.js';
import { ACTORS } from './objects.js';

const [ONE, OTHER] = ACTORS as [(typeof ACTORS)[0], (typeof ACTORS)[0]];
const VALUE = Buffer.from('v');

function element(name: string, counter: number, expiryMs = 0, actor = ONE): Element {
  return { name, value: VALUE, dot: { actor, counter }, expiryMs };
}

/** Builds a hash sibling written by `actor` at `counter`. */
function hash(elements: readonly Element[], actor: typeof ONE, counter: number, keyExpiryMs = 0): Sibling {
  const clock = new Map([[ONE, 2]]).set(actor, counter);
  const timed = encodeWithExpiry({ type: 'hash', clock, elements }, keyExpiryMs);
  return { dot: { actor, counter }, tombstone: false, kind: COLLECTION, ...timed };
}

function namesAt(siblings: readonly Sibling[], nowMs: number): string[] {
  const [newest] = foldSiblings(siblings, nowMs);
  if (newest === undefined || !isLive(newest, nowMs)) return [];
  const { elements } = decodeCollection(newest.value);
  return elements.filter(({ expiryMs }) => expiryMs === 0 || expiryMs > nowMs).map(({ name }) => name);
}

test('a hash expires with its last field, unless the key expires first', (t) => {
  const fields = [element('a', 1, 100), element('b', 2, 200)];
  const cases = [
    { fields, keyMs: 0, overMs: 200 },
    { fields, keyMs: 300, overMs: 200 },
    { fields, keyMs: 150, overMs: 150 },
    { fields: [...fields, element('c', 2)], keyMs: 0, overMs: 0 },
    { fields: [...fields, element('c', 2)], keyMs: 300, overMs: 300 },
  ];
  for (const { fields, keyMs, overMs } of cases) {
    const sibling = hash(fields, ONE, 3, keyMs);
    t.is(collectionError(sibling.value), undefined);
    t.deepEqual([sibling.expiryMs, keyExpiryOf(sibling)], [overMs, keyMs]);
  }
});

test('a fully expired hash still hides the fields it deleted from a concurrent sibling', (t) => {
  // One node deletes b and sets an expiry on a. The other concurrently adds c and still has both a and b.
  const expiring = hash([element('a', 3, 100)], ONE, 4);
  const concurrent = hash([element('a', 1), element('b', 2), element('c', 5, 0, OTHER)], OTHER, 5);
  for (const siblings of [
    [concurrent, expiring],
    [expiring, concurrent],
  ]) {
    t.deepEqual(namesAt(siblings, 50).sort(), ['a', 'c']);
    t.deepEqual(namesAt(siblings, 150), ['c']);
  }
});

test('two hash siblings whose fields have all expired merge to an absent key', (t) => {
  const siblings = [hash([element('b', 5, 90, OTHER)], OTHER, 5), hash([element('a', 3, 100)], ONE, 4)];
  t.deepEqual(namesAt(siblings, 95), ['a']);
  t.deepEqual(namesAt(siblings, 100), []);
});
