/**
 * How a transaction puts a large collection under a key: first the rows of its elements, some at a time, and then, with all else that it writes,
 * the head. Until that has come nobody sees the rows (`version/rows-ahead.ts`), and all see what the key had before. So whichever node dies, the
 * key has all of the collection, or what it had.
 */
import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import { actorBytes, readActor } from '../../version/actor.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { CollectionType, Element } from '../../version/collection.js';
import { encodeReplacing } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { encodeHead } from '../../version/large-collection.js';
import { type Dot, joinClocks, type VersionVector } from '../../version/object.js';
import { aheadOf } from '../../version/rows-ahead.js';
import type { Coordination } from '../coordination.js';
import { TOO_MANY_ACTORS } from '../copies/put-refusals.js';
import type { RowPut } from '../copies/row-put.js';
import { encodeSuccessor } from '../copies/successor.js';
import type { KeyMinting } from '../leading/runs-turns.js';
import { beforeWriting } from '../outcome.js';
import { hiddenBy, rowsOf, rowsOfRuns } from './element-rows.js';
import { ElementRuns } from './element-runs.js';
import { putWith } from './growth.js';
import {
  NEW_AGAIN_MS,
  NEW_ELEMENTS_AT_ONCE,
  NEW_IN_RUNS_AT_ONCE,
  NEW_STEPS_UNDER_WAY_MAX,
  NEW_TRIES_MAX,
} from './limits.js';

const NOT_IN_TIME: Failure = {
  code: 'Overloaded',
  reason: 'the elements of a collection could not be written in time',
};

/** What is to be written. */
export interface NewCollection {
  readonly type: CollectionType;
  /** All writes under the key that the transaction has seen, and its own. */
  readonly clock: VersionVector;
  /** That of the key. */
  readonly expiryMs: number;
  readonly elements: Iterable<Element>;
}

/**
 * Writes the rows. Others have their turn between. Resolves to the object for the key. `before`: what the key's lead had, or null. `joins`:
 * elements may share rows. `goesOn` hears of each step. If it fails, nobody sees what it has written. Never rejects.
 */
export async function writeNew(
  node: Coordination,
  address: Address,
  before: ObjectBytes | null,
  { type, clock, expiryMs, elements }: NewCollection,
  minting: KeyMinting,
  joins: boolean,
  goesOn: () => void,
): Promise<ObjectBytes | Failure> {
  const { clockEntriesMax, remains, replica, world } = node;
  try {
    // What a deleted collection has left under the key has to be hidden.
    await replica.elements.summary(address);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return { code: 'StoreFailed', reason: error.message, wroteNothing: true };
  }
  // No other write has the counter before it.
  minting.mint();
  const dot = {
    actor: aheadOf(readActor(minting.actor, 0), hiddenBy(before, world.clock.nowMs()) ?? new Map()),
    counter: minting.mint(),
  };
  const hidden = joinClocks(replica.elements.clock(address), clock).set(dot.actor, dot.counter - 1);
  const head = { tombstone: false, kind: LARGE, expiryMs, value: encodeHead({ type, hidden }) };
  const isMember = node.isMember.bind(node);
  const { record: made } = encodeSuccessor(before, undefined, [head], { ...minting, clockEntriesMax, isMember });
  if (made === undefined) return TOO_MANY_ACTORS;
  let failed: Failure | undefined;
  const underWay = new Set<Promise<void>>();
  const sharesRows = joins && ElementRuns.of(type) !== undefined;
  for (const some of inParts(elements, sharesRows ? NEW_IN_RUNS_AT_ONCE : NEW_ELEMENTS_AT_ONCE)) {
    if (failed !== undefined) break;
    goesOn();
    const changes = new Map(some.map((element) => [element.name, { ...element, dot }]));
    const runs = ElementRuns.of(type);
    const rows: readonly RowPut[] =
      runs === undefined ? rowsOf(address, changes) : rowsOfRuns(address, runs, changes, joins);
    const step = putSurely(
      node,
      rows.map((row) => ahead(row, dot)),
      dot,
    ).then((failure) => {
      failed ??= failure;
      underWay.delete(step);
    });
    underWay.add(step);
    await new Promise<void>((resolve) => void world.timers.after(0, resolve));
    if (underWay.size >= NEW_STEPS_UNDER_WAY_MAX) await Promise.race(underWay);
  }
  await Promise.all(underWay);
  if (failed === undefined) return made;
  remains.add(address);
  return failed;
}

/** Stands beside what the row has. */
function ahead({ address, context, written }: RowPut, { actor, counter }: Dot): RowPut {
  const [value] = written;
  return { address, context, written: [], made: encodeReplacing(undefined, actorBytes(actor), counter, value) };
}

/** What was not written is tried again: it does no harm. Returns why nobody will see it. */
async function putSurely(node: Coordination, rows: readonly RowPut[], dot: Dot): Promise<Failure | undefined> {
  let failure = await putWith(node, rows, dot);
  for (let tries = 1; failure !== undefined && tries < NEW_TRIES_MAX; tries++) {
    await new Promise<void>((resolve) => void node.world.timers.after(NEW_AGAIN_MS, resolve));
    failure = await putWith(node, rows, dot);
  }
  if (failure?.code === 'WriteQuorumNotMet') return { ...failure, attempted: false };
  return failure?.code === 'OutcomeUnknown' ? NOT_IN_TIME : failure && beforeWriting(failure);
}
