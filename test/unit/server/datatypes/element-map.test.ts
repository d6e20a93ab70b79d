import test from 'ava';
import * as fc from 'fast-check';
import { runToCompletion } from '../../../../cluster/collections/key-command.js';
import { UNPACKED_MAX } from '../../../../cluster/collections/packed/packed-elements.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { ElementMap } from '../../../../server/datatypes/element-map.js';
import { randomNames } from '../../../../server/datatypes/random-names.js';

const names = fc.uniqueArray(fc.string({ unit: 'binary-ascii', maxLength: 12 }), { maxLength: 400 });

function elementOf(name: string): Element {
  return { name, value: Buffer.alloc(0), dot: { actor: 'a' as ActorId, counter: 1 }, expiryMs: 0 };
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `a long field ${index}`);
}

/** Builds a map of these names. `isPacked` forces the packed form by first adding and deleting many elements. */
function mapOf(held: readonly string[], isPacked = false): ElementMap {
  const gone = numbered(isPacked ? UNPACKED_MAX + 1 : 0);
  const byName = new ElementMap(gone.map(elementOf));
  for (const name of gone) byName.delete(name);
  for (const name of held) byName.put(elementOf(name));
  return byName;
}

test('a scan returns each stable name once, despite concurrent changes and switching nodes', async (t) => {
  const run = fc.property(names, names, fc.integer({ min: 1, max: 30 }), (stable, others, count) => {
    const transient = others.filter((name) => !stable.includes(name));
    // The two nodes differ in representation, insertion order and transient names.
    const nodes = [mapOf(stable, true), mapOf(stable.toReversed())];
    const found: string[] = [];
    let cursor = 0;
    let step = 0;
    do {
      const order = nodes[step % 2];
      for (const name of transient.slice(step)) order.put(elementOf(name));
      for (const name of transient.slice(step * 2)) if (step % 3 === 0) order.delete(name);
      const page = order.scanAfter(cursor, count);
      found.push(...page.names);
      cursor = page.next;
      step++;
    } while (cursor !== 0);
    t.deepEqual(found.filter((name) => stable.includes(name)).sort(), [...stable].sort());
  });
  await t.notThrowsAsync(fc.assert(run));
});

for (const isPacked of [false, true]) {
  test(`every scan page but the last has the requested size${isPacked ? ', packed' : ''}`, (t) => {
    const order = mapOf(numbered(25), isPacked);
    const first = order.scanAfter(0, 10);
    const second = order.scanAfter(first.next, 10);
    const third = order.scanAfter(second.next, 10);
    t.deepEqual([first.names.length, second.names.length, third.names.length, third.next], [10, 10, 5, 0]);
    t.deepEqual(order.scanAfter(Number.MAX_SAFE_INTEGER, 10), { names: [], next: 0 });
  });
}

for (const [size, counts] of [
  [4, [1, 2, 3, 4, 5, -1, -9]],
  [2_000, [1, 50, 1_999, 2_000, -1, -5_000]],
] as const) {
  test(`random sampling reaches all ${size} names, and repeats names only for a negative count`, (t) => {
    const byName = mapOf(numbered(size));
    const collection = { byName, names: () => byName.names() };
    for (const count of counts) {
      const seen = new Set<string>();
      while (seen.size < size) {
        const names = runToCompletion(randomNames(collection, count, nodeRandom));
        t.is(names.length, count < 0 ? -count : Math.min(count, size));
        if (count > 0) t.is(new Set(names).size, names.length);
        for (const name of names) seen.add(name);
      }
      t.deepEqual([...seen].sort(), numbered(size).sort());
    }
    for (const name of numbered(size)) byName.delete(name);
    t.deepEqual(runToCompletion(randomNames(collection, -3, nodeRandom)), []);
  });
}
