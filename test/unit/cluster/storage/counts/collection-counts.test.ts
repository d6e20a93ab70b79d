import test from 'ava';
import { Address } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { CollectionCounts, checksumTerm } from '../../../../../cluster/storage/counts/collection-counts.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import type { Dot, VersionVector } from '../../../../../cluster/versioning/object.js';
import { stagingActor } from '../../../../../cluster/versioning/staged-rows.js';

const PARTITION = 0 as Partition;
const ACTOR = 'a'.repeat(16) as ActorId;

test('an emptied collection is reported once, and its counts are then dropped', (t) => {
  const collections = new CollectionCounts(1, 'secret');
  collections.begin(PARTITION);
  collections.complete(PARTITION);
  const owner = new Address(PARTITION, 0, 'queue');
  const element = owner.element('a');
  const dot = { actor: ACTOR, counter: 1 };
  collections.wrote(element, dot, true);
  collections.add(element, 1, 7, dot);
  t.is(collections.count(owner), 1);
  t.deepEqual(collections.takeEmptied(), []);
  collections.add(element, -1, 7, dot);
  // The tombstone of a deleted element remains for a while.
  collections.wrote(element, { actor: ACTOR, counter: 2 }, false);
  t.deepEqual(
    collections.takeEmptied().map(({ name }) => name),
    [owner.name],
  );
  t.is(collections.clock(owner).get(ACTOR), 2);
  t.deepEqual(collections.takeEmptied(), []);
  t.is(collections.clock(owner).size, 0);
  t.is(collections.count(owner), 0);
});

test('elements hidden by the header are excluded from the summary but still counted', (t) => {
  const collections = new CollectionCounts(1, 'secret');
  collections.begin(PARTITION);
  collections.complete(PARTITION);
  const owner = new Address(PARTITION, 0, 'set');
  const write = (name: string, counter: number, change: 1 | -1 = 1): void => {
    const dot = { actor: ACTOR, counter };
    if (change === 1) collections.wrote(owner.element(name), dot, true);
    collections.add(owner.element(name), change, counter, dot);
  };
  write('a', 1);
  write('b', 2);
  collections.hide(owner, new Map([[ACTOR, 2]]));
  t.deepEqual(collections.summary(owner), { count: 0, sum: 0 });
  t.is(collections.count(owner), 2);
  write('c', 5);
  const visible = collections.summary(owner);
  t.is(visible?.count, 1);
  // The header of the next collection under this key hides no additional element.
  collections.hide(owner, new Map([[ACTOR, 4]]));
  write('a', 1, -1);
  t.deepEqual(collections.summary(owner), visible, 'a sweep changes nothing');
  t.deepEqual([collections.count(owner), collections.owners().length], [2, 1]);
  write('d', 6);
  collections.hide(owner, new Map([[ACTOR, 5]]));
  t.is(collections.summary(owner), undefined, 'only some visible elements were hidden, so a recount is needed');
  const read = collections.read(owner);
  collections.end(owner, read, { all: { count: 3, sum: 9 }, visible: { count: 1, sum: 7 }, first: 'b', last: 'd' });
  t.deepEqual(collections.summary(owner), { count: 1, sum: 7 });
  t.is(collections.count(owner), 3);
});

test('staged rows count once their header arrives, without a rescan', (t) => {
  const collections = new CollectionCounts(1, 'secret');
  collections.begin(PARTITION);
  collections.complete(PARTITION);
  const owner = new Address(PARTITION, 0, 'set');
  const write = (name: string, dot: Dot, change: 1 | -1 = 1): void => {
    if (change === 1) collections.wrote(owner.element(name), dot, true);
    collections.add(owner.element(name), change, dot.counter, dot);
  };
  const old = { actor: ACTOR, counter: 1 };
  write('a', old);
  write('b', old);
  let hidden: VersionVector = new Map();
  for (let counter = 10; counter < 40; counter += 10) {
    const before = collections.summary(owner);
    const dot = { actor: stagingActor(ACTOR, hidden), counter };
    write('c', dot);
    write('d', dot);
    write('e', dot);
    t.deepEqual(collections.summary(owner), before);
    hidden = new Map(collections.clock(owner)).set(dot.actor, counter - 1);
    collections.hide(owner, hidden);
    t.is(collections.summary(owner)?.count, 3);
    write('e', dot, -1);
    t.is(collections.summary(owner)?.count, 2);
    const next = { actor: ACTOR, counter: counter + 1 };
    write('f', next);
    t.is(collections.summary(owner)?.count, 3);
  }
  collections.hide(owner, collections.clock(owner));
  t.is(collections.summary(owner)?.count, 0);
});

test('the startup count of elements is valid after an earlier flush, but not after a concurrent one', (t) => {
  const owner = new Address(PARTITION, 0, 'set');
  for (const isFlushedMeanwhile of [false, true]) {
    const collections = new CollectionCounts(1, 'secret');
    collections.flushed(0);
    collections.begin(PARTITION);
    collections.found(owner.element('a'), 7);
    if (isFlushedMeanwhile) collections.flushed(0);
    collections.complete(PARTITION);
    t.is(collections.summary(owner)?.count, isFlushedMeanwhile ? undefined : 1);
  }
});

test('checksums distinguish collections with similar element names and equal versions', (t) => {
  const owner = new Address(PARTITION, 0, 'set');
  const sumOf = (...names: readonly string[]): number =>
    names.reduce((sum, name) => sum ^ checksumTerm(owner.element(name), 7), 0);
  let same = 0;
  for (let a = 0; a < 100; a++) {
    for (let b = a + 1; b < 100; b++) if (sumOf(`${a}x0`, `${b}x1`) === sumOf(`${a}x1`, `${b}x0`)) same++;
  }
  t.is(same, 0);
});
