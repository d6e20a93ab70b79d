import test from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { joinClocks, type VersionVector } from '../../../../cluster/versioning/object.js';
import { awaitsHeader, isHidden, stagingActor } from '../../../../cluster/versioning/staged-rows.js';

const LEADS = ['a'.repeat(16), 'b'.repeat(16)] as ActorId[];

test('a row is shown by the head that hides what is just before it, until another hides the row', (t) => {
  for (const lead of LEADS) {
    const actor = stagingActor(lead, new Map());
    const shownBy = (seen: number): boolean => !isHidden(new Map([[actor, seen]]), { actor, counter: 10 });
    t.deepEqual([0, 8, 9, 10, 11].map(shownBy), [false, false, true, false, false]);
    t.false(awaitsHeader(new Map([[actor, 10]]), { actor, counter: 10 }));
    t.false(isHidden(new Map(), { actor: lead, counter: 10 }), 'other rows need no head');
  }
});

test('what one lead writes ahead never has the actor of what is shown', (t) => {
  let hidden: VersionVector = new Map();
  let shown: string | undefined;
  for (let counter = 10; counter < 100; counter += 10) {
    const actor = stagingActor(LEADS[0] as ActorId, hidden);
    t.not(actor, shown as ActorId);
    t.is(stagingActor(LEADS[0] as ActorId, hidden), actor, 'also where the first try has come to nothing');
    const before = shown === undefined ? [] : [[shown as ActorId, counter - 10] as const];
    hidden = joinClocks(hidden, new Map([...before, [actor, counter - 1]]));
    shown = actor;
  }
});

test('two heads that were written on both sides of a cut show the rows of both', (t) => {
  const [one, other] = LEADS.map((lead, at) => ({ actor: stagingActor(lead, new Map()), counter: 10 + at }));
  if (one === undefined || other === undefined) return t.fail();
  const hidden = joinClocks(new Map([[one.actor, one.counter - 1]]), new Map([[other.actor, other.counter - 1]]));
  t.false(isHidden(hidden, one));
  t.false(isHidden(hidden, other));
});
