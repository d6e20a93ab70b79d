import test from 'ava';
import { elementsIn, writtenOf } from '../../../../cluster/collections/element-rows.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { addToSums } from '../versioning/format-10-writers.js';

const ACTOR = '0a'.repeat(8) as ActorId;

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
