/** Streams whose elements have rows of their own, which arrive at a node one by one. */
import test from 'ava';
import fc from 'fast-check';
import { RollbackLog } from '../../../../cluster/collections/rollback-log.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { Stream } from '../../../../server/datatypes/stream.js';
import type { Group } from '../../../../server/datatypes/stream-group.js';
import { idOf } from '../../../../server/datatypes/stream-id.js';
import { entryId } from '../../../../server/datatypes/stream-parts.js';
import { byMode } from '../../../run-mode.js';

let counter = 1_000;

/** A stream as a node has it that has received these elements. */
function opened(elements: readonly Element[], actor: string): Stream {
  return new Stream(
    elements,
    new RollbackLog({ nextDot: () => ({ actor: actor.repeat(16) as ActorId, counter: counter++ }) }),
  );
}

function id(ms: number): string {
  return idOf(BigInt(ms), 0n);
}

function add(stream: Stream, from: number, to: number): void {
  for (let ms = from; ms <= to; ms++) stream.add(id(ms), [Buffer.from('f'), Buffer.from(`${ms}`)]);
}

/** Gives the group all that is new to it, or the first ones. */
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

/** The element that says what the group has had. */
function notes(stream: Stream): Element[] {
  return stream.elements().filter(({ name }) => name.startsWith('g'));
}

test('an entry that arrives after a later one of the same node is not missed', (t) => {
  const there = opened([], '1');
  add(there, 1, 5);
  const [late, ...others] = there.elements().filter(({ name }) => name.startsWith('e'));
  const here = opened(others, '2');
  here.createGroup('g', id(0), undefined);
  t.deepEqual(read(here), [2, 3, 4, 5].map(id));
  const complete = opened([...here.elements(), late as Element], '2');
  t.deepEqual(read(complete), [id(1)]);
  t.deepEqual(read(opened(complete.elements(), '3')), []);
});

test('what a group has had stays short, also if it lags behind a stream that is trimmed', (t) => {
  const stream = opened([], '1');
  stream.createGroup('g', id(0), undefined);
  for (let round = 0; round < 200; round++) {
    add(stream, round * 10 + 1, round * 10 + 10);
    stream.trim(stream.length - 4);
    read(stream, 2);
    stream.delete([id(round * 10 + 9)]);
  }
  const [note, ...more] = notes(stream);
  t.deepEqual(more, []);
  t.true((note as Element).value.length < 100);
});

test('what several nodes note of a group is joined, and becomes one note with the next write', (t) => {
  const stream = opened([], '1');
  add(stream, 1, 4);
  stream.createGroup('g', id(0), undefined);
  const [here, there] = [opened(stream.elements(), '2'), opened(stream.elements(), '3')];
  read(here, 1);
  read(there, 3);
  const others = stream.elements().filter(({ name }) => !name.startsWith('g'));
  const both = opened([...others, ...notes(here), ...notes(there)], '1');
  t.deepEqual(read(both), [id(4)]);
  t.is(notes(both).length, 1);
});

/** All that commands can see. */
function shown(stream: Stream): unknown {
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

test('a stream that gets its elements some at a time, or as others write them, is the one that is opened with all', (t) => {
  const step = fc.record({
    what: fc.constantFrom('add', 'read', 'claim', 'ack', 'delete', 'trim', 'create', 'destroy', 'leave', 'meet'),
    group: fc.constantFrom('g', 'h'),
    consumer: fc.constantFrom('a', 'b'),
    at: fc.nat(5),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), fc.integer({ min: 1, max: 7 }), (steps, most) => {
      const writing = new RollbackLog({ nextDot: () => ({ actor: '1'.repeat(16) as ActorId, counter: counter++ }) });
      const stream = new Stream([], writing);
      const follower = opened([], '2');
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
          follower.applyChanges(writing.drain());
          writing.beginCommand();
          t.deepEqual(shown(follower), shown(opened(stream.elements(), '2')));
        }
      }
      const elements = stream.elements();
      const filled = opened([], '2');
      for (let from = 0; from < elements.length; from += most) {
        filled.applyChanges(new Map(elements.slice(from, from + most).map((element) => [element.name, element])));
      }
      t.deepEqual(shown(filled), shown(opened(elements, '2')));
    }),
    { numRuns: byMode(75, 300) },
  );
});

test('an entry costs the same in a long stream as in a short one', (t) => {
  const [short, long] = [opened([], '1'), opened([], '1')];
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
  const [shortMs, longMs] = [costMs(opened(short.elements(), '1')), costMs(long)];
  // Walking through it would take a hundred times as long.
  t.true(longMs < 20 * shortMs, `${shortMs} ms, ${longMs} ms`);
});

test('a node that follows what others add, read and delete finds the same entries new as one that opens the stream', (t) => {
  const step = fc.record({
    adds: fc.nat(3),
    isLate: fc.boolean(),
    reads: fc.nat(3),
    deletes: fc.nat(12),
    goesBack: fc.nat(9),
  });
  const run = fc.property(fc.array(step, { minLength: 5, maxLength: 25 }), (steps) => {
    const lead = opened([], 'a');
    lead.createGroup('g', id(0), undefined);
    const follower = opened(lead.elements(), 'b');
    const newTo = (stream: Stream): string => [...stream.unreadBy(stream.group('g') as Group)].map(entryId).join();
    for (const [round, { adds, isLate, reads, deletes, goesBack }] of steps.entries()) {
      newTo(follower);
      add(lead, 100 + 10 * round, 100 + 10 * round + adds);
      const other = opened([], 'c');
      if (isLate) add(other, 1 + round, 1 + round);
      lead.applyChanges(new Map([...other.from(0)].map((entry) => [entry.name, entry])));
      read(lead, reads);
      lead.delete([...lead.from(deletes)].slice(0, 1).map(entryId));
      if (goesBack === 0) lead.group('g')?.moveTo(id(105), undefined, lead.upTo(id(105)));
      const changes = new Map<string, Element | undefined>(follower.elements().map(({ name }) => [name, undefined]));
      const before = new Set(follower.elements());
      for (const element of lead.elements()) {
        if (before.has(element)) changes.delete(element.name);
        else changes.set(element.name, element);
      }
      follower.applyChanges(changes);
      t.is(newTo(follower), newTo(opened(lead.elements(), 'd')));
    }
  });
  t.notThrows(() => fc.assert(run));
});
