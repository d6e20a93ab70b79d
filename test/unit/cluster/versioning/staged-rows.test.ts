import test from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { joinClocks, type VersionVector } from '../../../../cluster/versioning/object.js';
import { awaitsHeader, isHidden, stagingActor } from '../../../../cluster/versioning/staged-rows.js';

const LEADERS = ['a'.repeat(16), 'b'.repeat(16)] as ActorId[];

test('a staged row is visible only while the header clock is exactly one below its counter', (t) => {
  for (const leader of LEADERS) {
    const actor = stagingActor(leader, new Map());
    const isVisibleAt = (seen: number): boolean => !isHidden(new Map([[actor, seen]]), { actor, counter: 10 });
    t.deepEqual([0, 8, 9, 10, 11].map(isVisibleAt), [false, false, true, false, false]);
    t.false(awaitsHeader(new Map([[actor, 10]]), { actor, counter: 10 }));
    t.false(isHidden(new Map(), { actor: leader, counter: 10 }), 'ordinary rows need no header');
  }
});

test('a leader never stages rows under the actor of the visible rows', (t) => {
  let hidden: VersionVector = new Map();
  let visible: string | undefined;
  for (let counter = 10; counter < 100; counter += 10) {
    const actor = stagingActor(LEADERS[0] as ActorId, hidden);
    t.not(actor, visible as ActorId);
    t.is(stagingActor(LEADERS[0] as ActorId, hidden), actor, 'a retry after a failed attempt uses the same actor');
    const before = visible === undefined ? [] : [[visible as ActorId, counter - 10] as const];
    hidden = joinClocks(hidden, new Map([...before, [actor, counter - 1]]));
    visible = actor;
  }
});

test('merging headers from both sides of a network partition keeps the rows of both visible', (t) => {
  const [one, other] = LEADERS.map((leader, at) => ({ actor: stagingActor(leader, new Map()), counter: 10 + at }));
  if (one === undefined || other === undefined) return t.fail();
  const hidden = joinClocks(new Map([[one.actor, one.counter - 1]]), new Map([[other.actor, other.counter - 1]]));
  t.false(isHidden(hidden, one));
  t.false(isHidden(hidden, other));
});
