/** Tests streams that are stored as one row per element, whose rows reach a node individually. */

import test from 'ava';
import * as fc from 'fast-check';
import { runToCompletion } from '../../../../../cluster/collections/key-command.js';
import { NO_DOTS, RollbackLog } from '../../../../../cluster/collections/rollback-log.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../../cluster/versioning/collection.js';
import type { Group } from '../../../../../server/types/stream/group.js';
import { idOf } from '../../../../../server/types/stream/id.js';
import { entryId } from '../../../../../server/types/stream/parts.js';
import { Stream } from '../../../../../server/types/stream/stream.js';
import { byMode } from '../../../../run-mode.js';

let counter = 1_000;

/** Builds the stream as seen by a node that has received these elements. */
function loadStream(elements: readonly Element[], actor: string): Stream {
  return new Stream(
    elements,
    new RollbackLog({ ...NO_DOTS, nextDot: () => ({ actor: actor.repeat(16) as ActorId, counter: counter++ }) }),
  );
}

function id(ms: number): string {
  return idOf(BigInt(ms), 0n);
}

function add(stream: Stream, from: number, to: number): void {
  for (let ms = from; ms <= to; ms++) stream.add(id(ms), [Buffer.from('f'), Buffer.from(`${ms}`)]);
}

/** Delivers up to `count` unread entries to the group and returns their IDs. */
function read(stream: Stream, count = Number.POSITIVE_INFINITY, name = 'g'): string[] {
  const group = stream.group(name) as Group;
  const entries = [...stream.unreadBy(group)].slice(0, count);
  for (const entry of entries) {
    group.markRead(entry);
    if (entryId(entry) > group.lastId) group.lastId = entryId(entry);
  }
  group.save();
  return entries.map(entryId);
}

/** Returns the elements that record which entries each group has read. */
function groupRecords(stream: Stream): Element[] {
  return stream.elements().filter(({ name }) => name.startsWith('g'));
}

test('an entry that arrives after a later one of the same node is not missed', (t) => {
  const there = loadStream([], '1');
  add(there, 1, 5);
  const [late, ...others] = there.elements().filter(({ name }) => name.startsWith('e'));
  const here = loadStream(others, '2');
  here.createGroup('g', id(0), undefined);
  t.deepEqual(read(here), [2, 3, 4, 5].map(id));
  const complete = loadStream([...here.elements(), late as Element], '2');
  t.deepEqual(read(complete), [id(1)]);
  t.deepEqual(read(loadStream(complete.elements(), '3')), []);
});

test("a group's read state stays small, even if the group lags behind a trimmed stream", (t) => {
  const stream = loadStream([], '1');
  stream.createGroup('g', id(0), undefined);
  for (let round = 0; round < 200; round++) {
    add(stream, round * 10 + 1, round * 10 + 10);
    stream.trim(stream.length - 4);
    read(stream, 2);
    stream.delete([id(round * 10 + 9)]);
  }
  const [record, ...more] = groupRecords(stream);
  t.deepEqual(more, []);
  t.true((record as Element).value.length < 100);
});

test("a group's read states from several nodes are merged, and compacted by the next write", (t) => {
  const stream = loadStream([], '1');
  add(stream, 1, 4);
  stream.createGroup('g', id(0), undefined);
  const [here, there] = [loadStream(stream.elements(), '2'), loadStream(stream.elements(), '3')];
  read(here, 1);
  read(there, 3);
  const others = stream.elements().filter(({ name }) => !name.startsWith('g'));
  const both = loadStream([...others, ...groupRecords(here), ...groupRecords(there)], '1');
  t.deepEqual(read(both), [id(4)]);
  t.is(groupRecords(both).length, 1);
});

test('a group that starts anywhere in a long stream of several writers gets only the later entries', (t) => {
  let stream = loadStream([], '1');
  for (const [at, writer] of ['1', '2', '1', '3'].entries()) {
    stream = loadStream(stream.elements(), writer);
    add(stream, 100 * at + 1, 100 * at + 100);
  }
  for (const start of [0, 1, 100, 150, 201, 399, 400, 500]) {
    stream.createGroup('g', id(start), undefined);
    const later = Array.from({ length: Math.max(0, 400 - start) }, (_, at) => id(start + 1 + at));
    t.deepEqual(read(loadStream(stream.elements(), '4')), later);
  }
});

test('a group gets only later entries after XSETID has gone below the first entry of a writer', (t) => {
  let stream = loadStream([], '1');
  add(stream, 1_000, 1_000);
  stream.trim(1);
  stream.setLast(id(0), undefined, undefined);
  stream = loadStream(stream.elements(), '2');
  add(stream, 1, 200);
  stream = loadStream(stream.elements(), '1');
  add(stream, 201, 206);
  stream.createGroup('g', id(205), undefined);
  t.deepEqual(read(loadStream(stream.elements(), '1')), [id(206)]);
});

/** Returns all state that is visible to commands. */
function visibleState(stream: Stream): unknown {
  const groups = stream.groups().map((group) => ({
    name: group.name,
    lastId: group.lastId,
    read: group.entriesRead,
    new: [...stream.unreadBy(group)].map(entryId),
    pending: Array.from(group.pending, (each) => [each.id, each.consumer?.name, each.deliveredMs, each.count]),
    consumers: group.consumers().map(({ name, pending }) => [name, Array.from(pending, ({ id }) => id)]),
  }));
  const { size, length, firstId, lastId, deletedId, added } = stream;
  return { size, length, firstId, lastId, deletedId, added, groups };
}

test('a stream built incrementally equals one loaded from all its elements at once', async (t) => {
  const step = fc.record({
    what: fc.constantFrom('add', 'read', 'claim', 'ack', 'delete', 'trim', 'create', 'destroy', 'leave', 'meet'),
    group: fc.constantFrom('g', 'h'),
    consumer: fc.constantFrom('a', 'b'),
    at: fc.nat(5),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), fc.integer({ min: 1, max: 7 }), (steps, batchSize) => {
      const writing = new RollbackLog({
        ...NO_DOTS,
        nextDot: () => ({ actor: '1'.repeat(16) as ActorId, counter: counter++ }),
      });
      const stream = new Stream([], writing);
      const follower = loadStream([], '2');
      let ms = 1;
      for (const { what, group: name, consumer, at } of steps) {
        const group = stream.group(name);
        const pending = group?.pending.at(at % (group.pending.size || 1));
        if (what === 'add') add(stream, ms, ms++);
        else if (what === 'delete') stream.delete([id(at)]);
        else if (what === 'trim') stream.trim(1);
        else if (what === 'create' && group === undefined) stream.createGroup(name, id(at), undefined);
        else if (what === 'destroy') stream.destroyGroup(name);
        else if (what === 'leave') group?.removeConsumer(consumer);
        else if (what === 'ack' && pending !== undefined) group?.acknowledge(pending.id);
        else if (what === 'read' || (what === 'claim' && pending !== undefined)) {
          group?.touch(consumer, ms);
          if (pending !== undefined && what === 'claim') group?.assign(pending.id, consumer, ms, 2);
          else if (group !== undefined)
            for (const entry of read(stream, at, name)) group.assign(entry, consumer, ms, 1);
        } else if (what === 'meet') {
          follower.applyChanges(writing.drain().changes);
          writing.beginCommand();
          t.deepEqual(visibleState(follower), visibleState(loadStream(stream.elements(), '2')));
        }
      }
      const elements = stream.elements();
      const filled = loadStream([], '2');
      for (let from = 0; from < elements.length; from += batchSize) {
        filled.applyChanges(new Map(elements.slice(from, from + batchSize).map((element) => [element.name, element])));
      }
      t.deepEqual(visibleState(filled), visibleState(loadStream(elements, '2')));
    }),
    { numRuns: byMode(75, 300) },
  );
});

test('the cost of adding and trimming an entry does not depend on stream length', (t) => {
  const [short, long] = [loadStream([], '1'), loadStream([], '1')];
  add(short, 1, 500);
  add(long, 1, 50_000);
  const costMs = (stream: Stream): number => {
    const start = performance.now();
    for (let left = 5_000; left > 0; left--) {
      stream.add(idOf(10n ** 12n, BigInt(5_000 - left)), []);
      stream.trim(1);
    }
    return performance.now() - start;
  };
  costMs(short);
  const [shortMs, longMs] = [costMs(loadStream(short.elements(), '1')), costMs(long)];
  // A linear scan would take 100 times as long.
  t.true(longMs < 20 * shortMs, `${shortMs} ms, ${longMs} ms`);
});

test('an incrementally updated replica finds the same unread entries as a freshly loaded one', async (t) => {
  const step = fc.record({
    adds: fc.nat(3),
    isLate: fc.boolean(),
    reads: fc.nat(3),
    deletes: fc.nat(12),
    goesBack: fc.nat(9),
  });
  const run = fc.property(fc.array(step, { minLength: 5, maxLength: 25 }), (steps) => {
    const leader = loadStream([], 'a');
    leader.createGroup('g', id(0), undefined);
    const follower = loadStream(leader.elements(), 'b');
    const newTo = (stream: Stream): string => [...stream.unreadBy(stream.group('g') as Group)].map(entryId).join();
    for (const [round, { adds, isLate, reads, deletes, goesBack }] of steps.entries()) {
      newTo(follower);
      add(leader, 100 + 10 * round, 100 + 10 * round + adds);
      const other = loadStream([], 'c');
      if (isLate) add(other, 1 + round, 1 + round);
      leader.applyChanges(new Map([...other.from(0)].map((entry) => [entry.name, entry])));
      read(leader, reads);
      leader.delete([...leader.from(deletes)].slice(0, 1).map(entryId));
      if (goesBack === 0) leader.group('g')?.moveTo(id(105), undefined, runToCompletion(leader.marksUpTo(id(105))));
      const changes = new Map<string, Element | undefined>(follower.elements().map(({ name }) => [name, undefined]));
      const before = new Set(follower.elements());
      for (const element of leader.elements()) {
        if (before.has(element)) changes.delete(element.name);
        else changes.set(element.name, element);
      }
      follower.applyChanges(changes);
      t.is(newTo(follower), newTo(loadStream(leader.elements(), 'd')));
    }
  });
  await t.notThrowsAsync(fc.assert(run));
});

test('a group finds a late entry whose writer becomes known only after the stream is loaded completely', (t) => {
  const [first, second, partial] = [loadStream([], 'a'), loadStream([], 'b'), loadStream([], 'a')];
  for (let ms = 10; ms <= 1_000; ms += 10) add(first, ms, ms);
  first.createGroup('g', id(1_000), undefined);
  add(second, 505, 505);
  const [counts, late] = second.elements();
  const gap = { from: `e${id(200)}`, to: `e${id(800)}`, before: 0 };
  const part = (isInGap: boolean) =>
    new Map(
      [...first.elements(), late]
        .filter(({ name }) => (name >= gap.from && name < gap.to) === isInGap)
        .map((each) => [each.name, each]),
    );
  partial.applyChanges(part(false), false);
  partial.setGap({ count: part(true).size, ranges: [gap] });
  t.deepEqual(read(partial), []);
  partial.applyChanges(part(true), false);
  partial.setGap(undefined);
  partial.applyChanges(new Map([[counts.name, counts]]));
  t.is(read(partial).length, 1);
});
