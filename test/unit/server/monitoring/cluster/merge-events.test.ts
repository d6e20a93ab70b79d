import test from 'ava';
import { type EventContent, makeEvent } from '../../../../../cluster/membership/event.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import {
  credibleEvents,
  distinctEvents,
  membershipChanges,
  type ObservedEvent,
} from '../../../../../server/monitoring/cluster/merge-events.js';
import type { TimelineEvent } from '../../../../../server/monitoring/cluster/report-fields.js';

function seen(by: string, node: string, what: TimelineEvent['what'], atS: number, detail = ''): ObservedEvent {
  return { by: [by], node, what, atMs: atS * 1000, detail };
}

function shown(observations: readonly ObservedEvent[]): string[] {
  return credibleEvents(distinctEvents(observations)).map(({ node, what, atMs }) => `${node} ${what} ${atMs / 1000}`);
}

test('reports of the same event from several nodes are merged into one', (t) => {
  const observations = [1, 3].flatMap((atS) => [
    seen('a', 'c', 'down', atS),
    seen('b', 'c', 'down', atS + 0.5),
    seen('b', 'c', 'up', atS + 1),
    seen('a', 'c', 'up', atS + 1.5),
  ]);
  t.deepEqual(shown(observations), ['c down 1', 'c up 2', 'c down 3', 'c up 4']);
  t.deepEqual(distinctEvents([...distinctEvents(observations), ...observations]), distinctEvents(observations));
});

test('each config change is a separate event', (t) => {
  const changes = [seen('a', 'a', 'changed', 1, 'timeout'), seen('a', 'a', 'changed', 2, 'timeout')];
  t.deepEqual(shown([...changes, ...changes]), ['a changed 1', 'a changed 2']);
});

test('down events reported by a node that was itself frozen are discarded', (t) => {
  const ofOthers = ['a', 'b'].flatMap((by) => [seen(by, 'c', 'down', 1), seen(by, 'c', 'up', 101)]);
  const ofFrozen = ['a', 'b'].flatMap((node) => [seen('c', node, 'down', 100), seen('c', node, 'up', 101)]);
  t.deepEqual(shown([...ofOthers, ...ofFrozen]), ['c down 1', 'c up 101']);
});

test('events from the last surviving node are trusted, even right after its restart', (t) => {
  const restart = [seen('b', 'a', 'up', 2), seen('c', 'a', 'up', 2), seen('a', 'a', 'started', 1)];
  const observations = [...restart, seen('a', 'b', 'down', 5), seen('a', 'c', 'down', 6)];
  t.deepEqual(shown(observations), ['a started 1', 'a up 2', 'b down 5', 'c down 6']);
});

test('the membership log yields joined, left and forgotten events', (t) => {
  const [a, b, c] = ['a', 'b', 'c'].map((digit) => digit.repeat(40) as NodeId);
  const member = (id: NodeId) => ({ id, host: id[0], port: 1, peerPort: 2, zone: '', weight: 1 });
  const contents: EventContent[] = [
    { kind: 'found', node: a, member: member(a) },
    { kind: 'join', node: b, member: member(b) },
    { kind: 'replace', node: c, member: member(c), replaced: a },
    { kind: 'leave', node: b },
    { kind: 'gone', node: b },
    { kind: 'forget', node: c },
  ];
  const events = contents.map((content, ms) =>
    makeEvent({ counter: ms * 1000, incarnation: '0'.repeat(12) }, a, content),
  );
  t.deepEqual(
    membershipChanges(events, 1).map(({ atMs, what, detail }) => `${atMs} ${detail} ${what}`),
    ['2 a:1 forgotten', '2 c:1 joined', '4 b:1 left', '5 c:1 forgotten'],
  );
});
