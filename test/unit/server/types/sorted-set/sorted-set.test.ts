import test from 'ava';
import * as fc from 'fast-check';
import { runToCompletion } from '../../../../../cluster/collections/key-command.js';
import { NO_DOTS, RollbackLog } from '../../../../../cluster/collections/rollback-log.js';
import type { Dot } from '../../../../../cluster/versioning/object.js';
import { compareMembers, type Member, SortedSet } from '../../../../../server/types/sorted-set/sorted-set.js';
import { byMode } from '../../../../run-mode.js';
import { heapBytes } from '../../../heap-bytes.js';

const DOT = { actor: '0011223344556677', counter: 1 } as Dot;
/** Enough members for the rank index to span several blocks. */
const MEMBERS = 5_000;

const change = fc.record({
  kind: fc.constantFrom('set', 'set', 'delete', 'remove'),
  number: fc.nat({ max: MEMBERS * 2 }),
  score: fc.integer({ min: -50, max: 50 }),
});

function filled(): SortedSet {
  const members = new SortedSet([], new RollbackLog({ ...NO_DOTS, nextDot: () => DOT }));
  for (let index = 0; index < MEMBERS; index++) members.set(`m${index}`, index % 97);
  return members;
}

test('ranks, scores and members agree after any changes', async (t) => {
  const run = fc.property(fc.array(change, { maxLength: 60 }), fc.boolean(), (changes, isRankedFirst) => {
    const members = filled();
    if (isRankedFirst) members.at(0);
    const model = new Map(Array.from(members.names(), (name) => [name, members.score(name) ?? 0]));
    const inOrder = (): Member[] => Array.from(model, ([name, score]) => ({ name, score })).sort(compareMembers);
    for (const { kind, number, score } of changes) {
      const name = `m${number}`;
      if (kind === 'set') {
        members.set(name, score);
        model.set(name, score);
      } else if (kind === 'delete') {
        t.is(members.delete(name), model.delete(name));
      } else {
        const rank = number % MEMBERS;
        const expected = inOrder()[rank];
        t.is(runToCompletion(members.removeAt(rank, 1))[0]?.name, expected?.name);
        model.delete(expected?.name ?? '');
      }
    }
    const expected = inOrder();
    t.is(members.size, expected.length);
    t.deepEqual(
      [...members.names()],
      expected.map(({ name }) => name),
    );
    for (const rank of [0, 1_023, 1_024, expected.length - 1]) {
      const member = expected[rank];
      t.is(members.at(rank)?.name, member?.name);
      t.is(members.rank(member?.name ?? ''), rank);
    }
    t.is(members.countBefore({ score: 10, name: '' }), expected.filter(({ score }) => score < 10).length);
  });
  await t.notThrowsAsync(fc.assert(run, { numRuns: byMode(5, 20) }));
});

test('a sorted set that has built its rank index is serialised in rank order', (t) => {
  const members = filled();
  const names = [...members.names()];
  t.deepEqual(
    [...members.elements()].map(({ name }) => name),
    names,
  );
  t.deepEqual(
    [...new SortedSet([...members.elements()], new RollbackLog({ ...NO_DOTS, nextDot: () => DOT })).names()],
    names,
  );
});

test('a member takes little more memory than its name and a map entry', (t) => {
  const count = 100_000;
  const before = heapBytes();
  const members = new SortedSet([], new RollbackLog({ ...NO_DOTS, nextDot: () => DOT }));
  for (let index = 0; index < count; index++) {
    const name = `member:${index}`;
    members.applyChanges(new Map([[name, { name, value: Buffer.alloc(8), dot: DOT, expiryMs: 0 }]]));
  }
  const each = (heapBytes() - before) / count;
  t.is(members.size, count);
  t.true(each < 125, `${each} bytes`);
});
