import { chunksOf } from '../../../cluster/bytes/chunks.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import { type Element, encodeCollection } from '../../../cluster/versioning/collection.js';
import { namedFunction } from '../../datatypes/key-function.js';
import { replaceCollection } from '../../datatypes/replace-collection.js';
import { typeModule } from '../../types/table.js';
import { callNow, integerIn } from '../function-call.js';

const WRITE_WHOLE = namedFunction('restore', replaceCollection);
const ELEMENTS_PER_STEP = 1_000;

/** The collection to copy. */
interface Source {
  readonly type: CollectionType;
  readonly expiryMs: number;
  each(): Iterable<Element>;
}

/**
 * Replaces a locked key with a collection. Returns false if the key exists and `replaces` is false. If `isSourceStable`
 * reports that the source cannot change before the commit, most elements are copied lazily, straight to their storage
 * rows.
 */
export function* copyCollection(
  tx: Keys,
  address: Address,
  source: Source,
  replaces: boolean,
  isSourceStable: () => boolean,
): Work<boolean> {
  const parts = chunksOf(typeModule(source.type).copied?.(source.each()) ?? source.each(), ELEMENTS_PER_STEP);
  const create = (elements: readonly Element[]): boolean => {
    const clock = new Map(elements.map(({ dot }) => [dot.actor, dot.counter]));
    const collection = encodeCollection({ type: source.type, clock, elements });
    return integerIn(callNow(tx, address, [WRITE_WHOLE, replaces ? '' : 'NX', `${source.expiryMs}`, collection])) === 1;
  };
  if (!create(parts.next().value ?? [])) return false;
  // `for … of` would close the iterator, which the commit may still need.
  for (let part = parts.next().value; part !== undefined; part = parts.next().value) {
    const target = tx.openKey(address);
    if (target !== undefined && isSourceStable()) {
      target.copyLater(flat(part, parts));
      break;
    }
    // The target key does not exist yet if all elements copied so far had expired.
    if (target === undefined) create(part);
    else target.copy(part);
    yield;
  }
  return true;
}

function* flat(first: readonly Element[], others: Iterable<readonly Element[]>): Generator<Element, void> {
  yield* first;
  for (const part of others) yield* part;
}
