import test from 'ava';
import * as fc from 'fast-check';
import type { EventContent } from '../../../../cluster/membership/event.js';
import { Fold } from '../../../../cluster/membership/fold.js';
import { byMode } from '../../../run-mode.js';
import {
  agreementOf,
  anyLog,
  eventsOf,
  forgets,
  founded,
  idAt,
  inOrder,
  isGone,
  joins,
  leaves,
  memberAt,
  PARTITIONS,
  replaces,
  viewOf,
} from './membership-fixtures.js';

test('the union of membership logs is commutative, associative and idempotent', async (t) => {
  await fc.assert(
    fc.property(anyLog, fc.array(fc.nat(2), { minLength: 23, maxLength: 23 }), (events, parts) => {
      const [a, b, c] = [0, 1, 2].map((part) => events.filter((_, at) => at < 3 || parts[at] === part)) as [
        typeof events,
        typeof events,
        typeof events,
      ];
      const all = agreementOf(viewOf(a, b, c));
      t.deepEqual(agreementOf(viewOf(c, b, a)), all);
      t.deepEqual(agreementOf(viewOf(b, viewOf(c, a).history.events)), all);
      t.deepEqual(agreementOf(viewOf(a, a, b, c, b, a)), all);
    }),
    { numRuns: byMode(15, 60) },
  );
});

test('the ring is independent of the order in which events arrive', async (t) => {
  const shuffled = anyLog.chain((events) =>
    fc.tuple(fc.constant(events), fc.shuffledSubarray(events, { minLength: events.length })),
  );
  await fc.assert(
    fc.property(shuffled, ([events, others]) => {
      const view = viewOf();
      for (const event of others) view.addEvents([event]);
      const { owners, nodes } = new Fold(PARTITIONS, 'scattered').after(inOrder(events), 0);
      t.deepEqual(view.ring().owners, owners);
      for (const [id, { state }] of nodes) t.is(view.stateOf(id), state);
    }),
    { numRuns: byMode(25, 100) },
  );
});

test('a long membership log yields the same state if some events arrive late', (t) => {
  const contents: EventContent[] = [];
  for (let round = 0; round < 50; round++) contents.push(joins(4 + (round % 5)), leaves(4 + (round % 5)), isGone(9));
  const events = [...founded(3), ...eventsOf(contents)];
  const late = events.filter((_, at) => at % 7 === 3);
  const view = viewOf(events.filter((event) => !late.includes(event)));
  for (const event of late) view.addEvents([event]);
  t.deepEqual(agreementOf(view), agreementOf(viewOf(events)));
});

test('of several events about a node the last one counts', (t) => {
  const scenarios: [EventContent[], string][] = [
    [[joins(4)], 'member'],
    [[joins(4), leaves(4)], 'leaving'],
    [[joins(4), leaves(4), isGone(4)], 'gone'],
    [[joins(4), forgets(4)], 'forgotten'],
    [[forgets(4), joins(4)], 'member'],
    [[joins(4), leaves(4), isGone(4), joins(4)], 'member'],
    [[joins(4), leaves(4), forgets(4)], 'forgotten'],
    [[joins(4), replaces(5, 4)], 'forgotten'],
    [[joins(4), replaces(5, 4), joins(4)], 'member'],
  ];
  for (const [contents, state] of scenarios) {
    const view = viewOf(founded(3), eventsOf(contents));
    t.is<string, string>(view.stateOf(idAt(4)), state);
    t.is(view.ring().owners.includes(idAt(4)), state === 'member');
    t.is(view.nodes().includes(view.find(idAt(4)) ?? memberAt(0)), state === 'member' || state === 'leaving');
  }
});

test('the incarnation breaks ties between events with the same counter', (t) => {
  const leaving = eventsOf([leaves(3)], '000000000001');
  const forgotten = eventsOf([forgets(3)], '000000000002');
  for (const view of [viewOf(founded(3), leaving, forgotten), viewOf(founded(3), forgotten, leaving)]) {
    t.is(view.stateOf(idAt(3)), 'forgotten');
  }
});

test('a node that replaces another gets exactly its tokens', (t) => {
  const before = viewOf(founded(4)).ring().owners;
  const after = viewOf(founded(4), eventsOf([replaces(5, 2)])).ring().owners;
  t.deepEqual(
    after,
    before.map((id) => (id === idAt(2) ? idAt(5) : id)),
  );
});

test('a second replacement of the same node acts as a join', (t) => {
  const once = [...founded(4), ...eventsOf([replaces(5, 2)])];
  const twice = viewOf(founded(4), eventsOf([replaces(5, 2), replaces(6, 2)]));
  const joined = viewOf(founded(4), eventsOf([replaces(5, 2), joins(6)]));
  t.is(viewOf(once).stateOf(idAt(5)), 'member');
  t.deepEqual(twice.ring().owners, joined.ring().owners);
  t.is(twice.stateOf(idAt(2)), 'forgotten');
});

test('the last member can neither leave nor be forgotten', (t) => {
  const view = viewOf(founded(2), eventsOf([leaves(1), leaves(2), forgets(2)]));
  t.is(view.stateOf(idAt(1)), 'leaving');
  t.is(view.stateOf(idAt(2)), 'member');
  t.deepEqual(new Set(view.ring().owners), new Set([idAt(2)]));
});

test('a new address for clients changes the member and not the ring', (t) => {
  const member = { ...memberAt(2), port: 7777 };
  const view = viewOf(founded(3), eventsOf([{ kind: 'update', node: member.id, member }]));
  t.deepEqual(view.find(member.id), member);
  t.deepEqual(view.ring().owners, viewOf(founded(3)).ring().owners);
});

test('a change of weight moves tokens', (t) => {
  const member = { ...memberAt(2), weight: 3 };
  const { owners } = viewOf(founded(3), eventsOf([{ kind: 'update', node: member.id, member }])).ring();
  t.true(owners.filter((id) => id === member.id).length > PARTITIONS / 2);
});

test('the founders ID depends only on the founding nodes', (t) => {
  const three = viewOf(founded(3)).history.foundersId;
  t.deepEqual(viewOf(founded(3), eventsOf([joins(4), forgets(1)])).history.foundersId, three);
  t.notDeepEqual(viewOf(founded(4)).history.foundersId, three);
});
