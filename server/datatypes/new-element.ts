import type { ActorId } from '../../cluster/versioning/actor.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Dot } from '../../cluster/versioning/object.js';

/** Placeholder dot, replaced when the element is written. */
const NOT_WRITTEN: Dot = { actor: '0'.repeat(16) as ActorId, counter: 0 };
const EMPTY = Buffer.alloc(0);

/** Creates an unwritten element for `OpenKey.copy`, which also assigns the names of list elements. */
export function newElement(name: string, value: Buffer = EMPTY, expiryMs = 0): Element {
  return { name, value, dot: NOT_WRITTEN, expiryMs };
}
