import test from 'ava';
import { ElementExpiries } from '../../../../cluster/collections/element-expiries.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { Prng } from '../../../simulation/world/prng.js';

const ACTOR = '0a'.repeat(8) as ActorId;

function element(name: string, expiryMs: number): Element {
  return { name, value: Buffer.alloc(0), dot: { actor: ACTOR, counter: 1 }, expiryMs };
}

test('every element is found when it expires, however often its expiry changed', (t) => {
  const random = new Prng(7);
  const expiries = new ElementExpiries();
  const held = new Map<string, number>();
  for (let nowMs = 1; nowMs < 3_000; nowMs++) {
    const name = `f${random.below(200)}`;
    const expiryMs = random.chance(0.2) ? 0 : nowMs + 1 + random.below(500);
    held.set(name, expiryMs);
    expiries.add([element(name, expiryMs), undefined]);
    const first = Math.min(...[...held.values()].filter((ms) => ms !== 0));
    t.true(expiries.firstMs <= first);
    for (const over of expiries.popDue(nowMs)) {
      const ms = held.get(over) ?? 0;
      if (ms !== 0 && ms <= nowMs) held.delete(over);
      else expiries.add([element(over, ms)]);
    }
    t.true([...held.values()].every((ms) => ms === 0 || ms > nowMs));
  }
});

test('an element whose expiry is extended repeatedly comes due only once', (t) => {
  const expiries = new ElementExpiries();
  for (let at = 0; at < 1_000; at++) expiries.add([element('a', 1_000 + at)]);
  t.deepEqual([...expiries.popDue(5_000)], ['a']);
  t.is(expiries.firstMs, Number.POSITIVE_INFINITY);
});
