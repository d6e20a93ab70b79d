/** Tests how concurrent changes to a stream and its groups on two nodes are merged. */
import test from 'ava';
import * as fc from 'fast-check';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { byMode } from '../../../../run-mode.js';
import { meet, Side } from '../../../cluster/collections/partition-side.js';

function twoSides(...before: readonly string[]): readonly [Side, Side] {
  const sides = [new Side('1'.repeat(16) as ActorId), new Side('2'.repeat(16) as ActorId, 1)] as const;
  for (const command of before) sides[0].run(...command.split(' '));
  meet(...sides);
  return sides;
}

/**
 * Reads new entries for group `g` and returns their values. Uses the internal argument form of `XREADGROUP`, which
 * differs from the client syntax.
 */
function read(side: Side, count = 100): string[] {
  const reply = side.run('XREADGROUP', 'g', 'c', '>', String(count), '', '');
  return reply.split(' ').filter((word) => word.startsWith('v'));
}

test('a merged stream has the entries of both nodes in ID order', (t) => {
  const [one, other] = twoSides('XADD 1-1 f v1');
  one.run('XADD', '2-1', 'f', 'v2');
  one.run('XADD', '5-1', 'f', 'v5');
  other.run('XADD', '3-1', 'f', 'v3');
  other.run('XDEL', '1-1');
  meet(one, other);
  for (const side of [one, other]) {
    t.is(side.run('XRANGE', '-', '+'), '2-1 f v2 3-1 f v3 5-1 f v5');
    t.is(
      side.run('XADD', '4-1', 'f', 'v4'),
      '-ERR The ID specified in XADD is equal or smaller than the target stream top item',
    );
  }
});

test('IDs generated concurrently on two nodes do not collide', (t) => {
  const [one, other] = twoSides();
  for (const side of [one, other, one, other]) side.run('XADD', '*', 'f', 'v');
  meet(one, other);
  t.is(one.run('XLEN'), ':4');
  for (const side of [one, other]) side.run('XADD', '*', 'f', 'v');
  meet(one, other);
  t.is(other.run('XLEN'), ':6');
});

test('a group receives late entries without redelivery of others', (t) => {
  const [one, other] = twoSides('XADD 1-1 f v1', 'XGROUP create g 0');
  one.run('XADD', '5-1', 'f', 'v5');
  t.deepEqual(read(one), ['v1', 'v5']);
  other.run('XADD', '3-1', 'f', 'v3');
  meet(one, other);
  t.deepEqual(read(other), ['v3']);
  meet(one, other);
  t.deepEqual(read(one), []);
});

test('after a merge, read entries are not redelivered and unacknowledged ones stay pending', (t) => {
  const [one, other] = twoSides('XADD 1-1 f v1', 'XADD 2-1 f v2', 'XGROUP create g 0');
  t.deepEqual(read(one, 1), ['v1']);
  t.deepEqual(read(other), ['v1', 'v2']);
  one.run('XACK', 'g', '1-1');
  other.run('XACK', 'g', '1-1');
  meet(one, other);
  t.deepEqual(read(one), []);
  t.is(one.run('XPENDING', 'g'), ':1 2-1 2-1 c 1');
});

test("a group's lag is correct again once it has read the entries of both nodes", (t) => {
  for (const readers of [1, 2]) {
    const sides = twoSides('XADD 1-1 f v1', 'XGROUP create g 0');
    const [one, other] = sides;
    one.run('XADD', '5-1', 'f', 'v5');
    other.run('XADD', '3-1', 'f', 'v3');
    for (const side of sides.slice(0, readers)) read(side);
    meet(one, other);
    read(one);
    t.regex(one.run('XINFO', 'groups'), /lag :0$/);
    one.run('XADD', '7-1', 'f', 'v7');
    read(one);
    one.run('XADD', '9-1', 'f', 'v9');
    t.regex(one.run('XINFO', 'groups'), /lag :1$/);
  }
});

test('a group misses no entry in any interleaving of adds, reads, deletes and merges', async (t) => {
  const step = fc.record({
    side: fc.nat(1),
    what: fc.constantFrom('add', 'add', 'add', 'read', 'read one', 'ack', 'delete', 'meet', 'trim'),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const sides = twoSides('XGROUP create g 0 MKSTREAM');
      const [added, seen, removed] = [new Set<string>(), new Set<string>(), new Set<string>()];
      const take = (values: readonly string[]): void => {
        for (const value of values) seen.add(value);
      };
      const entriesOf = (side: Side): [id: string, value: string][] => {
        const words = side.run('XRANGE', '-', '+').split(' ');
        return words.flatMap((word, at) => (at % 3 === 0 && word !== '' ? [[word, words[at + 2] ?? '']] : []));
      };
      for (const { side: index, what } of steps) {
        const side = sides[index] as Side;
        const [first] = entriesOf(side);
        if (what === 'add') {
          const value = `v${added.size}`;
          added.add(value);
          side.run('XADD', '*', 'f', value);
        } else if (what === 'read') take(read(side));
        else if (what === 'read one') take(read(side, 1));
        else if (what === 'meet') meet(...sides);
        else if (first !== undefined && what === 'ack') side.run('XACK', 'g', first[0]);
        else if (first !== undefined) {
          removed.add(first[1]);
          if (what === 'delete') side.run('XDEL', first[0]);
          else side.run('XTRIM', 'MAXLEN', String(entriesOf(side).length - 1));
        }
      }
      meet(...sides);
      take(read(sides[0]));
      t.deepEqual(
        [...added].filter((value) => !seen.has(value) && !removed.has(value)),
        [],
      );
      t.deepEqual(read(sides[0]), []);
    }),
    { numRuns: byMode(75, 300) },
  );
});
