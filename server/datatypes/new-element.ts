import type { ActorId } from '../../cluster/versioning/actor.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Dot } from '../../cluster/versioning/object.js';

/** Stands for the dots that elements get once they are written. */
const NOT_WRITTEN: Dot = { actor: '0'.repeat(16) as ActorId, counter: 0 };
const NOTHING = Buffer.alloc(0);

/** An element that was not written yet, for `OpenKey.copy`. Those of lists get their names there. */
export function newElement(name: string, value: Buffer = NOTHING, expiryMs = 0): Element {
  return { name, value, dot: NOT_WRITTEN, expiryMs };
}
