/**
 * Converting a collection from one row to many is not a write: if it happens on one side of a network partition, the
 * merge result is unchanged.
 */
import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { elementsIn } from '../../../../cluster/collections/element-rows.js';
import { Growth } from '../../../../cluster/collections/growth.js';
import type { Failure } from '../../../../cluster/failure.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { clockIn } from '../../../../cluster/versioning/codec.js';
import { type Collection, decodeCollection, type Element } from '../../../../cluster/versioning/collection.js';
import { mergeCollections } from '../../../../cluster/versioning/format-10/collection-fold.js';
import { COLLECTION } from '../../../../cluster/versioning/kinds.js';
import { decodeHeader, encodeHeader, type LargeHeader } from '../../../../cluster/versioning/large-collection.js';
import { byMode } from '../../../run-mode.js';
import { addressAt } from '../../address-at.js';
import { ScriptedNode } from '../../scripted-node.js';
import { heldOf, meet, Side } from './partition-side.js';

const ADDRESS = addressAt(0, 0, 'k');
const name = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const number = fc.nat(9).map(String);

/** For each type, a first command that keeps the collection from being empty, and random ones. */
const TYPES: Record<string, readonly [first: string[], command: fc.Arbitrary<string[]>]> = {
  hash: [
    ['HSET', 'stays', '0'],
    fc.oneof(fc.tuple(fc.constantFrom('HSET', 'HINCRBY'), name, number), fc.tuple(fc.constant('HDEL'), name)),
  ],
  set: [['SADD', 'stays'], fc.tuple(fc.constantFrom('SADD', 'SREM'), name)],
  'sorted set': [
    ['ZADD', '0', 'stays'],
    fc.oneof(fc.tuple(fc.constantFrom('ZADD', 'ZINCRBY'), number, name), fc.tuple(fc.constant('ZREM'), name)),
  ],
  list: [
    ['RPUSH', 'stays'],
    fc.oneof(fc.tuple(fc.constantFrom('LPUSH', 'RPUSH'), name), fc.tuple(fc.constant('LREM'), fc.constant('1'), name)),
  ],
};

function collectionOf({ object }: Side): Collection {
  const { newest } = heldOf(object);
  assert(newest?.kind === COLLECTION);
  return decodeCollection(newest.value);
}

function succeeded<T extends object>(result: T | Failure): T {
  assert(!('code' in result), JSON.stringify(result));
  return result;
}

function shown(elements: readonly Element[]): string[] {
  return elements.map(({ name, value }) => `${JSON.stringify(name)}: ${value.toString('hex')}`).sort();
}

/**
 * Grows the collection of `side` on a node, joins `sibling` with the rows, and returns what readers see after each
 * step.
 */
async function growAndJoin(side: Side, sibling: Collection): Promise<{ grown: Element[]; joined: Element[] }> {
  const { core, node, world } = await ScriptedNode.open({ nodes: 1, keyspace: { n: 1, r: 1, w: 1 } });
  const rows = core.large.localRows(ADDRESS);
  const growth = new Growth(node, rows, rows);
  const read = async (header: LargeHeader): Promise<Element[]> => {
    const stored = succeeded(await world.timers.until(rows.read({ from: '', limit: 1_000 })));
    return stored.flatMap(({ name, object }) => elementsIn(name, Buffer.from(object), header, 1).elements);
  };
  const { type, clock, elements } = collectionOf(side);
  assert(side.object !== null);
  const growing = {
    address: ADDRESS,
    type,
    clock,
    committed: clock,
    keyClock: clockIn(side.object),
    born: 0,
    isStrict: false,
    rowsWithHeaderMax: 0,
    hiddenBefore: new Map(),
    elements: () => elements,
    deferred: [],
    hasEntries: false,
    withEntries: [],
    overwritten: new Map(),
    removed: undefined,
  };
  const { header: head } = succeeded(await world.timers.until(growth.grow(growing, side.nextDot())));
  const header = decodeHeader(encodeHeader(head));
  const grown = await read(header);
  return { grown, joined: await read(succeeded(await world.timers.until(growth.absorb(ADDRESS, header, sibling)))) };
}

for (const [type, [first, command]] of Object.entries(TYPES)) {
  test(`a grown ${type} joined with a concurrent one-row one has the elements of their merge`, async (t) => {
    // A step runs a command on one side or merges both sides. Commands after the last merge are concurrent.
    const step = fc.oneof(
      { weight: 6, arbitrary: fc.tuple(fc.nat(1), command) },
      { weight: 1, arbitrary: fc.constant('meet' as const) },
    );
    await fc.assert(
      fc.property(fc.boolean(), fc.array(step, { maxLength: 24, size: 'max' }), async (hasCommonPast, steps) => {
        const sides = [new Side('1'.repeat(16) as ActorId), new Side('2'.repeat(16) as ActorId, 1)] as const;
        sides[0].run(...first);
        if (hasCommonPast) meet(...sides);
        else sides[1].run(...first);
        for (const each of steps) {
          if (each === 'meet') meet(...sides);
          else sides[each[0]].run(...each[1]);
        }
        const [a, b] = sides.map(collectionOf);
        const { grown, joined } = await growAndJoin(sides[0], b);
        assert.deepEqual(shown(grown), shown(a.elements));
        assert.deepEqual(shown(joined), shown(mergeCollections(a, b).elements));
      }),
      { numRuns: byMode(100, 300) },
    );
    t.pass();
  });
}
