/**
 * Tests idempotent producers (`XADD IDMP`) and released entries (`XNACK`), with concurrent changes on two nodes and in
 * mixed-version clusters.
 */

import test from 'ava';
import * as fc from 'fast-check';
import { runToCompletion } from '../../../../../cluster/collections/key-command.js';
import { NO_DOTS, RollbackLog } from '../../../../../cluster/collections/rollback-log.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../../cluster/versioning/collection.js';
import type { Group } from '../../../../../server/types/stream/group.js';
import { idOf } from '../../../../../server/types/stream/id.js';
import { Stream } from '../../../../../server/types/stream/stream.js';
import { trimStream } from '../../../../../server/types/stream/trim.js';
import { meet, Side } from '../../../cluster/collections/partition-side.js';

const IDS = [1, 2, 3, 4, 5, 6].map((ms) => idOf(BigInt(ms), 0n));

function twoSides(...before: readonly string[]): readonly [Side, Side] {
  const sides = [new Side('1'.repeat(16) as ActorId), new Side('2'.repeat(16) as ActorId, 1)] as const;
  for (const command of before) sides[0].run(...command.split(' '));
  meet(...sides);
  return sides;
}

let counter = 1;

function loadStream(elements: readonly Element[]): Stream {
  return new Stream(
    elements,
    new RollbackLog({ ...NO_DOTS, nextDot: () => ({ actor: 'a'.repeat(16) as ActorId, counter: counter++ }) }),
  );
}

const SETUP = ['XADD 1-1 f v1', 'XADD 2-1 f v2', 'XADD 3-1 f v3', 'XGROUP create g 0'];

test('entries released by XNACK on either node have no consumer and are claimed first', (t) => {
  const [one, other] = twoSides(...SETUP);
  one.run('XREADGROUP', 'g', 'c', '>', '3', '', '');
  meet(one, other);
  one.run('XNACK', 'g', 'FATAL', 'IDS', '1', '3-1');
  other.run('XNACK', 'g', 'SILENT', 'IDS', '1', '2-1');
  meet(one, other);
  for (const side of [one, other]) {
    t.is(side.run('XPENDING', 'g', '-', '+', '9'), '1-1 c :0 :1 2-1 :-1 :0 3-1 :-1 :9223372036854775807');
  }
  t.regex(other.run('xreadgroup claim', 'g', 'd', '>', '2', '', '', '99999'), /^2-1 f v2 :1 :0 3-1 f v3 :1 :92\d+$/);
  meet(one, other);
  t.is(one.run('XPENDING', 'g'), ':3 1-1 3-1 c 1 d 2');
});

test('an entry deleted for all groups on one node is pending on neither after a merge', (t) => {
  const [one, other] = twoSides(...SETUP);
  one.run('XREADGROUP', 'g', 'c', '>', '3', '', '');
  meet(one, other);
  t.is(other.run('XDELEX', 'ACKED', 'IDS', '1', '1-1'), ':2');
  t.is(other.run('XDELEX', 'DELREF', 'IDS', '1', '1-1'), ':1');
  t.is(one.run('XACKDEL', 'g', 'ACKED', 'IDS', '1', '2-1'), ':1');
  meet(one, other);
  for (const side of [one, other]) t.is(side.run('XPENDING', 'g'), ':1 3-1 3-1 c 1');
});

test('XTRIM ACKED keeps a late entry that its group has not read yet', (t) => {
  const [one, other] = twoSides('XADD 1-1 f v1', 'XGROUP create g 0');
  one.run('XADD', '5-1', 'f', 'v5');
  one.run('XREADGROUP', 'g', 'c', '>', '9', 'noack', '');
  other.run('XADD', '3-1', 'f', 'v3');
  meet(one, other);
  t.is(one.run('XTRIM', 'MAXLEN', '0', 'ACKED'), ':2');
  t.is(one.run('XRANGE', '-', '+'), '3-1 f v3');
});

test('trimming inspects only the entries that it removes', (t) => {
  const stream = loadStream([]);
  for (let ms = 1; ms <= 5_000; ms++) stream.add(idOf(BigInt(ms), 0n), [Buffer.from('f'), Buffer.from('v')]);
  let checks = 0;
  const { isAwaited } = stream;
  stream.isAwaited = (...words) => {
    checks++;
    return isAwaited.apply(stream, words);
  };
  t.is(
    runToCompletion(
      trimStream(stream, { to: { length: 4_998 }, isApproximate: false, limit: 0, unacknowledged: 'kept' }),
    ),
    2,
  );
  t.is(checks, 2);
});

test("idempotency IDs deduplicate across nodes, and both nodes' counters are summed", (t) => {
  const [one, other] = twoSides('XADD 1-1 f v1');
  const id = one.run('XADD', 'IDMP', 'p', 'a', '*', 'f', 'a');
  other.run('XADD', 'IDMP', 'p', 'b', '*', 'f', 'b');
  meet(one, other);
  t.is(other.run('XADD', 'IDMP', 'p', 'a', '*', 'f', 'a'), id);
  one.run('XADD', 'IDMP', 'p', 'b', '*', 'f', 'b');
  meet(one, other);
  t.is(one.run('XLEN'), ':3');
  t.regex(one.run('XINFO', 'stream'), /pids-tracked :1 iids-tracked :2 iids-added :2 iids-duplicates :2/);
});

test("a stream keeps each producer's latest idempotency IDs and drops expired ones", (t) => {
  const stream = loadStream([]);
  stream.producers.settings = { durationSeconds: 10, namesMax: 2 };
  const name = (producer: string, names: string, nowMs: number): void => {
    for (const one of names) stream.recordIdmp({ producer, name: one }, IDS[0] as string, nowMs);
  };
  name('gone', 'xyz', 1_000);
  name('p', 'abc', 5_000);
  const known = (producer: string, names: string, nowMs: number): string =>
    [...names].filter((one) => stream.producers.idOf({ producer, name: one }, nowMs) !== undefined).join('');
  t.deepEqual([known('p', 'abc', 5_000), known('gone', 'xyz', 5_000)], ['bc', 'yz']);
  name('p', 'd', 12_000);
  t.deepEqual([known('p', 'abcd', 12_000), known('gone', 'xyz', 12_000)], ['cd', '']);
  // An inactive producer leaves no elements behind.
  t.is(stream.elements().filter(({ name: element }) => element.startsWith('a')).length, 2);
  const reloaded = loadStream(stream.elements());
  t.deepEqual(reloaded.producers.settings, { durationSeconds: 10, namesMax: 2 });
  reloaded.recordIdmp({ producer: 'p', name: 'e' }, IDS[0] as string, 13_000);
  t.deepEqual(reloaded.producers.counts(13_000), { producers: 1, names: 2 });
  t.is(reloaded.producers.idOf({ producer: 'p', name: 'c' }, 13_000), undefined);
});

test('a stream preserves unknown elements written by a newer version', (t) => {
  const stream = loadStream([]);
  stream.add(IDS[0] as string, [Buffer.from('f'), Buffer.from('v')]);
  const [element] = stream.elements();
  const newer = { ...(element as Element), name: 'zsomething', value: Buffer.from('new') };
  const held = loadStream([...stream.elements(), newer]);
  held.add(IDS[1] as string, [Buffer.from('f'), Buffer.from('v')]);
  held.createGroup('g', IDS[0] as string, undefined);
  t.deepEqual(
    held.elements().find(({ name }) => name === newer.name),
    newer,
  );
});

test('a consumer written by an older version uses its seen time as its active time', (t) => {
  const stream = loadStream([]);
  stream.createGroup('g', IDS[0] as string, undefined);
  stream.group('g')?.touch('c', 5_000);
  t.is(stream.group('g')?.consumer('c')?.activeMs, 0);
  const older = stream
    .elements()
    .map((element) => (element.name.startsWith('c') ? { ...element, value: element.value.subarray(0, 8) } : element));
  t.is(loadStream(older).group('g')?.consumer('c')?.activeMs, 5_000);
});

const operation = fc.record({
  kind: fc.constantFrom('give', 'give', 'release', 'acknowledge', 'reopen'),
  id: fc.constantFrom(...IDS),
  ms: fc.integer({ min: 1_000, max: 1_005 }),
  consumer: fc.constantFrom('a', 'b', ''),
});

test('pending entries list released ones first, in release order, then the rest by delivery time', async (t) => {
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 40 }), (operations) => {
      let stream = loadStream([]);
      stream.createGroup('g', IDS[0] as string, undefined);
      let released: string[] = [];
      for (const { kind, id, ms, consumer } of operations) {
        const group = stream.group('g') as Group;
        if (kind === 'reopen') {
          stream = loadStream(stream.elements());
          continue;
        }
        released = released.filter((other) => other !== id);
        if (kind === 'release') {
          group.release(id, 1);
          released.push(id);
        } else if (kind === 'give') {
          group.touch(consumer, ms);
          group.assign(id, consumer, ms + 2 ** 33, 1);
        } else {
          group.acknowledge(id);
        }
        const given = [...group.pending].filter((one) => one.consumer !== undefined);
        given.sort((one, other) => one.deliveredMs - other.deliveredMs || (one.id < other.id ? -1 : 1));
        t.deepEqual(
          [...group.delivered].map((one) => one.id),
          [...released, ...given.map((one) => one.id)],
        );
      }
    }),
  );
});
