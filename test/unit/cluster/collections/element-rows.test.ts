import test from 'ava';
import { elementsIn, writtenOf } from '../../../../cluster/collections/element-rows.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import type { Sibling } from '../../../../cluster/versioning/object.js';
import { addToSums } from '../versioning/format-10-writers.js';

const ACTOR = '0a'.repeat(8) as ActorId;
const SECOND = '0b'.repeat(8) as ActorId;
const THIRD = '0c'.repeat(8) as ActorId;

test('an incremented number of any length round-trips through its row', (t) => {
  const dot = { actor: ACTOR, counter: 7 };
  const sums = addToSums('hash', undefined, '1', dot);
  for (const digits of [1, 255, 256, 400]) {
    const element: Element = { name: 'n', value: Buffer.alloc(digits, '1'), dot, expiryMs: 0, ...(sums && { sums }) };
    const siblings = [{ ...writtenOf(element), dot }];
    const object = encodeObject({ clock: new Map([[ACTOR, 7]]), siblings });
    const read = elementsIn('n', object, { type: 'hash', hidden: new Map(), grownFrom: new Map() }, 1);
    t.is(read.elements[0]?.value.toString(), '1'.repeat(digits));
  }
});

test('the TTL of a hidden sibling does not change how the visible siblings of a field merge', (t) => {
  const incremented = (actor: ActorId, counter: number, by: string, expiryMs: number) => {
    const dot = { actor, counter };
    const sums = addToSums('hash', undefined, by, dot);
    return { ...writtenOf({ name: 'f', value: Buffer.from(by), dot, expiryMs, ...(sums && { sums }) }), dot };
  };
  const visible = [incremented(THIRD, 9, '1', 500), incremented(SECOND, 8, '10', 0)];
  const deleted = { dot: { actor: ACTOR, counter: 7 }, tombstone: false, expiryMs: 900, value: Buffer.from('old') };
  const header = { type: 'hash', hidden: new Map([[ACTOR, 7]]), grownFrom: new Map() } as const;
  const read = (siblings: Sibling[]) => {
    const clock = new Map(siblings.map(({ dot }) => [dot.actor, dot.counter]));
    const { elements } = elementsIn('f', encodeObject({ clock, siblings }), header, 1);
    return elements.map(({ value, expiryMs }) => [value.toString(), expiryMs]);
  };
  t.deepEqual(read(visible), [['11', 500]]);
  t.deepEqual(read([...visible, deleted]), read(visible));
});
