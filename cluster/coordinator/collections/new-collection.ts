/**
 * How a transaction puts a large collection under a key: first the rows of its elements, some at a time, and then, with all else that it writes,
 * the head. Until that has come nobody sees the rows (`version/rows-ahead.ts`), and all see what the key had before. So whichever node dies, the
 * key has all of the collection, or what it had.
 */

import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import { beforeWriting } from '../../quorum/outcome.js';
import { TOO_MANY_ACTORS } from '../../quorum/put-refusals.js';
import type { RowsToWrite } from '../../quorum/row-put.js';
import { madeRow, type RowPut } from '../../quorum/row-put.js';
import { encodeSuccessor } from '../../quorum/successor.js';
import { LOT_COLLECTION_MIN } from '../../replica/limits.js';
import type { Address } from '../../ring/address.js';
import { actorBytes, readActor } from '../../version/actor.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { CollectionType, Element } from '../../version/collection.js';
import { encodeReplacing, type Written } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { encodeHead } from '../../version/large-collection.js';
import { type Dot, joinClocks, type VersionVector } from '../../version/object.js';
import { aheadOf } from '../../version/rows-ahead.js';
import type { Coordination } from '../coordination.js';
import type { KeyMinting } from '../leading/runs-turns.js';
import { hiddenBy, writtenOf } from './element-rows.js';
import { ElementRuns, together, writtenRun } from './element-runs.js';
import {
  NEW_AGAIN_MS,
  NEW_ELEMENTS_AT_ONCE,
  NEW_IN_RUNS_AT_ONCE,
  NEW_STEPS_UNDER_WAY_MAX,
  NEW_TRIES_MAX,
} from './limits.js';
import { inOrderOfRows } from './row-order.js';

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
 * Writes the rows. Others have their turn between. Resolves to the object for the key. `before`: what the key's lead had, or null.
 * `goesOn` hears of each step. If it fails, nobody sees what it has written. Never rejects.
 */
export async function writeNew(
  node: Coordination,
  address: Address,
  before: ObjectBytes | null,
  { type, clock, expiryMs, elements }: NewCollection,
  minting: KeyMinting,
  rows: RowsToWrite,
  goesOn: () => void,
): Promise<ObjectBytes | Failure> {
  const { clockEntriesMax, remains, world } = node;
  // What a deleted collection has left under the key has to be hidden.
  const left = await rows.seen();
  if ('code' in left) return beforeWriting(left);
  // No other write has the counter before it.
  minting.mint();
  const dot = {
    actor: aheadOf(readActor(minting.actor, 0), hiddenBy(before, world.clock.nowMs()) ?? new Map()),
    counter: minting.mint(),
  };
  const hidden = joinClocks(left, clock).set(dot.actor, dot.counter - 1);
  const head = { tombstone: false, kind: LARGE, expiryMs, value: encodeHead({ type, hidden }) };
  const isMember = node.isMember.bind(node);
  const { record: made } = encodeSuccessor(before, undefined, [head], { ...minting, clockEntriesMax, isMember });
  if (made === undefined) return TOO_MANY_ACTORS;
  node.hybridClock.observe(dot.counter);
  const pause = (): Promise<void> => {
    goesOn();
    return new Promise((resolve) => void world.timers.endOfTurn(resolve));
  };
  // Lists and streams come in that order.
  const ordered = ElementRuns.of(type) === undefined ? await inOrderOfRows(elements, pause) : elements;
  const failed = await putAll(node, rows, rowsAhead(address, type, ordered, dot), goesOn);
  if (failed === undefined) return made;
  remains.add(address);
  return failed;
}

/** The rows of the elements, some at a time. Each stands beside what its address has. */
function* rowsAhead(
  owner: Address,
  type: CollectionType,
  elements: Iterable<Element>,
  dot: Dot,
): Generator<readonly RowPut[], void> {
  const actor = actorBytes(dot.actor);
  const clock = new Map([[dot.actor, dot.counter]]);
  const ahead = ({ name }: Element, written: Written): RowPut =>
    madeRow(owner.element(name), encodeReplacing(undefined, actor, dot.counter, written));
  const alone = (element: Element): RowPut => ahead(element, writtenOf(element));
  const shared = (run: readonly Element[]): RowPut => {
    const dotted = run.map(({ name, value, expiryMs }) => ({ name, value, dot, expiryMs }));
    return run.length === 1 ? alone(run[0]) : ahead(run[0], writtenRun(type, dotted, clock));
  };
  const sharesRows = ElementRuns.of(type) !== undefined;
  for (const some of inParts(elements, sharesRows ? NEW_IN_RUNS_AT_ONCE : NEW_ELEMENTS_AT_ONCE)) {
    yield sharesRows ? together(type, some, true).map(shared) : some.map(alone);
  }
}

/**
 * Several steps are under way at once. The first rows go through the journals, as the head will. The others are lots (`replica/lots.ts`), which
 * go past them. So these are synced in the end: a loss of power must not leave the head without them.
 */
async function putAll(
  node: Coordination,
  target: RowsToWrite,
  steps: Iterable<readonly RowPut[]>,
  goesOn: () => void,
): Promise<Failure | undefined> {
  const { timers } = node.world;
  let failed: Failure | undefined;
  let count = 0;
  let lastLot: readonly RowPut[] | undefined;
  const underWay = new Set<Promise<void>>();
  for (const rows of steps) {
    if (failed !== undefined) break;
    goesOn();
    if (count >= LOT_COLLECTION_MIN) lastLot = rows;
    count += rows.length;
    const loose = lastLot === undefined ? undefined : 'log';
    const step = putSurely(node, () => target.put(rows, loose)).then((failure) => {
      failed ??= failure;
      underWay.delete(step);
    });
    underWay.add(step);
    // A lot waits for the store, so others have their turn anyway.
    if (lastLot === undefined) await new Promise<void>((resolve) => void timers.after(0, resolve));
    if (underWay.size >= NEW_STEPS_UNDER_WAY_MAX) await Promise.race(underWay);
  }
  await Promise.all(underWay);
  const last = lastLot;
  return failed ?? (last && putSurely(node, () => target.put(last, 'fsync')));
}

/** What was not written is tried again: it does no harm. Returns why nobody will see it. */
async function putSurely(node: Coordination, put: () => Promise<Failure | undefined>): Promise<Failure | undefined> {
  let failure = await put();
  for (let tries = 1; failure !== undefined && tries < NEW_TRIES_MAX; tries++) {
    await new Promise<void>((resolve) => void node.world.timers.after(NEW_AGAIN_MS, resolve));
    failure = await put();
  }
  if (failure?.code === 'WriteQuorumNotMet') return { ...failure, attempted: false };
  return failure?.code === 'OutcomeUnknown' ? NOT_IN_TIME : failure && beforeWriting(failure);
}
