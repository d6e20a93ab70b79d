import test from 'ava';
import * as fc from 'fast-check';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import {
  type Collection,
  collectionError,
  decodeCollection,
  decodeSeen,
  type Element,
  encodeCollection,
  encodeSeen,
} from '../../../../cluster/versioning/collection.js';
import { mergeCollections, withoutSeen } from '../../../../cluster/versioning/format-10/collection-fold.js';
import type { Dot } from '../../../../cluster/versioning/object.js';
import { addToSums } from './format-10-writers.js';
import { ACTORS, anyClock, inOrder } from './objects.js';

const [A = '' as ActorId, B = '' as ActorId, C = '' as ActorId] = ACTORS;
const NONE: Collection = { type: 'hash', clock: new Map(), elements: [] };

/** One replica of a collection. It writes locally and merges with others on demand. */
class Replica {
  collection: Collection = NONE;
  #counter = 0;

  constructor(
    readonly actor: ActorId,
    readonly type: Collection['type'] = 'hash',
  ) {
    this.collection = { ...NONE, type };
  }

  set(name: string, value: string): void {
    this.#write(name, { value: Buffer.from(value) });
  }

  add(name: string, by: number): void {
    const held = this.collection.elements.find((element) => element.name === name);
    const value = String(Number(held?.value ?? 0) + by);
    const sums = addToSums('hash', held, String(by), this.#next());
    this.#write(name, { value: Buffer.from(value), ...(sums && { sums }) });
  }

  delete(name: string): void {
    const { clock, elements, type } = this.collection;
    this.collection = { type, clock, elements: elements.filter((element) => element.name !== name) };
  }

  merge({ collection }: Replica): void {
    this.collection = mergeCollections(this.collection, collection);
    for (const counter of collection.clock.values()) this.#counter = Math.max(this.#counter, counter);
  }

  get values(): Record<string, string> {
    const { elements } = this.collection;
    return Object.fromEntries(
      elements
        .map(({ name, value }): [string, string] => [name, value.toString()])
        .sort(([a], [b]) => (a < b ? -1 : 1)),
    );
  }

  #next(): Dot {
    return { actor: this.actor, counter: this.#counter + 1 };
  }

  #write(name: string, written: Pick<Element, 'value' | 'sums'>): void {
    const dot = this.#next();
    this.#counter++;
    const { clock, elements, type } = this.collection;
    const others = elements.filter((element) => element.name !== name);
    const next = new Map(clock).set(dot.actor, dot.counter);
    this.collection = { type, clock: next, elements: [...others, { name, expiryMs: 0, dot, ...written }] };
  }
}

const anyElement = (clock: readonly (readonly [ActorId, number])[]): fc.Arbitrary<Element> =>
  fc.record({
    name: fc.string({ unit: 'binary-ascii', maxLength: 200 }),
    value: fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
    dot: fc.constantFrom(...clock).map(([actor, counter]): Dot => ({ actor, counter })),
    expiryMs: fc.constantFrom(0, 1, 2 ** 41),
  });
const anyCollection: fc.Arbitrary<Collection> = anyClock
  .filter((clock) => clock.size > 0)
  .chain((clock) =>
    fc.record({
      type: fc.constantFrom('hash' as const, 'set' as const, 'list' as const),
      clock: fc.constant(clock),
      elements: fc.uniqueArray(anyElement([...clock]), { selector: ({ name }) => name, maxLength: 6 }),
    }),
  );

test('a collection survives being encoded and decoded', async (t) => {
  await fc.assert(
    fc.property(anyCollection, (collection) => {
      const bytes = encodeCollection(collection);
      t.is(collectionError(bytes), undefined);
      const decoded = decodeCollection(bytes);
      t.deepEqual(decoded.elements, collection.elements);
      t.deepEqual(inOrder(decoded.clock), inOrder(collection.clock));
      t.is(decoded.type, collection.type);
    }),
  );
});

test('a truncated collection, or one with trailing bytes, is rejected', async (t) => {
  await fc.assert(
    fc.property(anyCollection, fc.nat(), (collection, at) => {
      const bytes = encodeCollection(collection);
      t.not(collectionError(bytes.subarray(0, at % bytes.length)), undefined);
      t.not(collectionError(Buffer.concat([bytes, Buffer.alloc(3)])), undefined);
    }),
  );
});

test('the clock of a collection deletion round-trips', async (t) => {
  await fc.assert(
    fc.property(anyClock, (clock) => t.deepEqual(inOrder(decodeSeen(encodeSeen(clock))), inOrder(clock))),
  );
  t.is(decodeSeen(Buffer.alloc(0)).size, 0);
});

test('a collection merge applies the adds and removes of both sides, and the newer write of an element wins', (t) => {
  const [a, b] = [new Replica(A), new Replica(B)];
  a.set('common', '1');
  a.set('gone', '1');
  b.merge(a);
  a.set('mine', '2');
  a.delete('gone');
  b.set('yours', '3');
  b.set('common', '4');
  a.merge(b);
  b.merge(a);
  t.deepEqual(a.values, { common: '4', mine: '2', yours: '3' });
  t.deepEqual(b.values, a.values);
});

test('a rewritten element survives a concurrent removal', (t) => {
  const [a, b] = [new Replica(A), new Replica(B)];
  a.set('field', 'old');
  b.merge(a);
  a.delete('field');
  b.set('field', 'new');
  a.merge(b);
  t.deepEqual(a.values, { field: 'new' });
});

test('a deletion hides only the elements that its clock covers', (t) => {
  const [a, b] = [new Replica(A), new Replica(B)];
  a.set('old', '1');
  b.merge(a);
  const seen = a.collection.clock;
  b.set('since', '2');
  t.deepEqual(
    withoutSeen(b.collection, seen).elements.map(({ name }) => name),
    ['since'],
  );
});

test('concurrent increments of one field add up', (t) => {
  const [a, b, c] = [new Replica(A), new Replica(B), new Replica(C)];
  a.set('n', '10');
  b.merge(a);
  c.merge(a);
  a.add('n', 1);
  a.add('n', 1);
  b.add('n', -5);
  c.add('n', 100);
  a.merge(b);
  a.merge(c);
  c.merge(b);
  c.merge(a);
  t.deepEqual(a.values, { n: '107' });
  t.deepEqual(c.values, a.values);
  a.merge(b);
  t.deepEqual(a.values, { n: '107' }, 'merging is idempotent');
});

test('setting a field discards concurrent increments of its old value', (t) => {
  const [a, b] = [new Replica(A), new Replica(B)];
  a.set('n', '10');
  b.merge(a);
  b.add('n', 1);
  a.set('other', '1');
  a.set('n', '50');
  a.merge(b);
  t.deepEqual(a.values, { n: '50', other: '1' });
});

test('collection replicas converge in any merge order', async (t) => {
  const step = fc.record({
    who: fc.nat(2),
    what: fc.constantFrom('set', 'add', 'delete', 'merge'),
    name: fc.constantFrom('x', 'y'),
    by: fc.integer({ min: 1, max: 3 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const replicas = [new Replica(A), new Replica(B), new Replica(C)];
      for (const { who, what, name, by } of steps) {
        const replica = replicas[who] as Replica;
        if (what === 'set') replica.set(name, String(by));
        else if (what === 'add') replica.add(name, by);
        else if (what === 'delete') replica.delete(name);
        else replica.merge(replicas[(who + by) % 3] as Replica);
      }
      for (const one of replicas) for (const other of replicas) one.merge(other);
      for (const one of replicas) for (const other of replicas) one.merge(other);
      t.deepEqual(replicas[1]?.values, replicas[0]?.values);
      t.deepEqual(replicas[2]?.values, replicas[0]?.values);
    }),
    { numRuns: 500 },
  );
});

test('a collection clock with hundreds of actors is pruned, starting with actors that have no elements', (t) => {
  const actorOf = (number: number): ActorId => number.toString(16).padStart(16, '0') as ActorId;
  const clock = new Map(Array.from({ length: 400 }, (_, at) => [actorOf(at), at + 1]));
  const elementOf = (number: number): Element => {
    return {
      name: `${number}`,
      value: Buffer.alloc(0),
      dot: { actor: actorOf(number), counter: number + 1 },
      expiryMs: 0,
    };
  };
  const few = decodeCollection(encodeCollection({ type: 'set', clock, elements: [elementOf(0), elementOf(399)] }));
  t.is(few.clock.size, 255);
  t.deepEqual([...few.clock.keys()].slice(0, 2), [actorOf(0), actorOf(146)]);
  t.deepEqual(few.elements, [elementOf(0), elementOf(399)]);
  const all = Array.from(clock.keys(), (_, number) => elementOf(number));
  const many = decodeCollection(encodeCollection({ type: 'set', clock, elements: all }));
  t.deepEqual(
    many.elements.map(({ name }) => name),
    all.map(({ name }) => name),
  );
  t.deepEqual(many.elements[0]?.dot, elementOf(399).dot, 'the oldest elements take the newest dot');
  t.is(decodeSeen(encodeSeen(clock)).size, 255);
});

test('decoding a truncated collection throws', (t) => {
  const element = { name: 'field', value: Buffer.alloc(200), dot: { actor: A, counter: 1 }, expiryMs: 0 };
  const bytes = encodeCollection({ type: 'hash', clock: new Map([[A, 1]]), elements: [element] });
  for (let length = 0; length < bytes.length; length++) t.throws(() => decodeCollection(bytes.subarray(0, length)));
});
