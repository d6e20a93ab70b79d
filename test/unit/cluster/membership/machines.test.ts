import test from 'ava';
import * as fc from 'fast-check';
import { ClusterView } from '../../../../cluster/membership/cluster-view.js';
import type { MembershipEvent } from '../../../../cluster/membership/event.js';
import { machineOf } from '../../../../cluster/membership/membership.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { anyLog, eventsOf, founded, idAt, memberAt, PARTITIONS, runsOn } from './membership-fixtures.js';

function preferenceLists(events: readonly MembershipEvent[]): (readonly NodeId[])[] {
  const ring = new ClusterView(PARTITIONS, events, 'scattered').ring();
  return Array.from({ length: PARTITIONS }, (_, at) => ring.preferenceList(at as Partition));
}

test('without a spread event, a node that does not understand machine events computes the same replicas', async (t) => {
  const property = fc.property(anyLog, (log) => {
    const events = log.filter(({ content }) => content?.kind !== 'spread');
    const asOlder = events.map((event) =>
      event.content?.kind === 'machine' ? { ...event, content: undefined } : event,
    );
    t.deepEqual(preferenceLists(events), preferenceLists(asOlder));
  });
  await fc.assert(property, { numRuns: 50 });
});

test('after a spread event, the primaries are on as many machines as possible, and stay when nodes move', async (t) => {
  const layouts = fc.array(fc.constantFrom('a', 'b', 'c', 'd'), { minLength: 3, maxLength: 8 });
  const property = fc.property(layouts, (layout) => {
    const spread = [...layout.map((machine, k) => runsOn(k + 1, machine)), { kind: 'spread', node: idAt(1) } as const];
    const lists = preferenceLists([...founded(layout.length), ...eventsOf(spread)]);
    const machines = new Map(layout.map((machine, k) => [idAt(k + 1), machine]));
    const counts = lists.map((list) => new Set(list.slice(0, 3).map((id) => machines.get(id))).size);
    t.is(Math.min(...counts), Math.min(3, new Set(layout).size));
    const moved = eventsOf([...spread, ...layout.map((_, k) => runsOn(k + 1, 'e'))]);
    t.deepEqual(preferenceLists([...founded(layout.length), ...moved]), lists);
  });
  await fc.assert(property, { numRuns: 50 });
});

test("a node's machine survives other changes, and is its host again once the option is removed", (t) => {
  const named = [runsOn(1, 'a'), { kind: 'update', node: idAt(1), member: memberAt(1, { weight: 2 }) } as const];
  const machines = [named, [...named, runsOn(1, '')]].flatMap((contents) =>
    new ClusterView(PARTITIONS, [...founded(1), ...eventsOf(contents)], 'scattered').members().map(machineOf),
  );
  t.deepEqual(machines, ['a', '10.0.0.1']);
});
