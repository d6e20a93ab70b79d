import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import { inParts } from '../../../cluster/in-parts.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { CollectionType } from '../../../cluster/version/collection.js';
import { type Element, encodeCollection } from '../../../cluster/version/collection.js';
import { functionStep } from '../on-key.js';
import type { Steps } from '../steps.js';

/** The command whose function is `writeWhole`. */
const FUNCTION = 'restore';
const WRITTEN = ':1\r\n';

/** How many elements are copied in one step. */
const COPIED_AT_ONCE = 1_000;

/** Elements, and what belongs to them. */
interface Source {
  readonly type: CollectionType | undefined;
  readonly expiryMs: number;
  each(): Iterable<Element>;
}

/**
 * Writes a collection to another key, as `putCollection` would, some elements at a time. Undefined: it has to be read and written whole.
 * `staysAsItIs`: whether nobody changes the source before the transaction ends. Then most elements go from there straight to their rows.
 */
export function* copyCollection(
  keys: Keys,
  address: Address,
  source: Source,
  replaces: boolean,
  staysAsItIs: () => boolean,
): Steps<boolean | Failure | undefined> {
  const { type } = source;
  if (type === undefined) return undefined;
  const undo = keys.savepoint();
  const parts = inParts(source.each(), COPIED_AT_ONCE);
  const first = parts.next().value ?? [];
  const clock = new Map(first.map(({ dot }) => [dot.actor, dot.counter]));
  const isWritten = yield* putCollection(
    keys,
    address,
    encodeCollection({ type, clock, elements: first }),
    source.expiryMs,
    replaces,
  );
  const second = isWritten === true ? parts.next().value : undefined;
  if (second === undefined) return isWritten;
  const target = keys.openKey(address);
  if (target === undefined) {
    undo?.();
    return undefined;
  }
  if (staysAsItIs()) {
    target.copyLater(flat(second, parts));
    return true;
  }
  for (const part of inParts(flat(second, parts), COPIED_AT_ONCE)) {
    yield (answer) => {
      target.copy(part);
      answer(undefined);
    };
  }
  return true;
}

function* flat(first: readonly Element[], others: Iterable<readonly Element[]>): Generator<Element, void> {
  yield* first;
  for (const part of others) yield* part;
}

/** Writes a collection in place of what the key holds. Returns whether it did: not if `replaces` is false and something is there. */
export function* putCollection(
  keys: Keys,
  address: Address,
  collection: Buffer,
  expiryMs: number,
  replaces: boolean,
): Steps<boolean | Failure> {
  const words = [FUNCTION, address.key, replaces ? '' : 'NX', String(expiryMs), collection];
  const answer = yield* functionStep(keys, address, words);
  if ('error' in answer) return { code: 'NotApplicable', reason: answer.error.replace(/^ERR /, '') };
  return 'code' in answer ? answer : answer.toString('latin1') === WRITTEN;
}
