/**
 * Runs operations one after the other on the keys of a transaction. For a key that is not taken they go on with an assumption
 * (`assumed-key.ts`). All such keys are then taken in one round. Only if one is not as assumed, all runs again from its first use on.
 */
import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { Coordination } from '../coordination.js';
import { TRANSACTION_KEYS_MAX, TRANSACTION_RUNS_MAX } from '../limits.js';
import type { JointOperation, Lacked } from './joint-operation.js';
import { TOGETHER_MS_MAX, WRONG_ASSUMPTIONS_MAX } from './limits.js';
import { eachOnce, type WantedKey } from './taken.js';
import type { Transaction } from './transaction.js';
import type { ViewedKeys } from './viewed-keys.js';

/** An operation that has not ended yet. */
export interface Open {
  readonly operation: JointOperation;
  /** With those that it has turned out to need. */
  keys: readonly WantedKey[];
  /** Monotonic. */
  readonly sinceUs: number;
  hasRun: boolean;
  /** How often it had to run again for keys that it lacked. */
  lacks: number;
  leadsGone: number;
  /** Whether it takes so long that no other one should wait for it. */
  isAlone: boolean;
  /** Why a collection that its last run needed could not be opened. */
  unopened?: Failure | undefined;
}

/** A run that has used keys which are not taken. */
interface UnsureRun extends Lacked {
  readonly at: number;
  readonly undo: () => void;
}

/** Returns how many of the first operations have run, and whether the next one was left out because others should have their turn. */
export async function runOnKeys(
  node: Coordination,
  transaction: Transaction,
  keys: ViewedKeys,
  open: readonly Open[],
): Promise<{ readonly count: number; readonly isLate: boolean }> {
  const { clock } = node.world;
  const lateUs = clock.monotonicUs() + TOGETHER_MS_MAX * 1000;
  const unsure: UnsureRun[] = [];
  let [at, end, begun, wrongs, isLate] = [0, open.length, 1, 0, false];
  while (at < end || unsure.length > 0) {
    // What has run once is not left out: that work would be in vain.
    if (at >= begun && at < end && clock.monotonicUs() > lateUs) [end, isLate] = [at, true];
    // Only who expects to run again builds on the assumptions of others.
    const mayAssume = at < end && open[at].operation.mayNeedMore && wrongs < WRONG_ASSUMPTIONS_MAX;
    if (at < end && (unsure.length === 0 || (mayAssume && unsure.at(-1)?.isStuck === false))) {
      const undo = keys.savepoint();
      const running = run(node, keys, open[at], open.length === 1);
      const lacked = running instanceof Promise ? await running : running;
      if (lacked === 'alone') {
        undo();
        open[at].isAlone = true;
        end = at;
        continue;
      }
      if (lacked.missing.length > 0) unsure.push({ at, undo, missing: lacked.missing, isStuck: lacked.isStuck });
      begun = Math.max(begun, ++at);
    } else if (unsure.length > 0) {
      const wrong = await settle(transaction, keys, open, unsure.splice(0));
      if (wrong === undefined) continue;
      wrongs++;
      at = wrong.at;
      if (!wrong.goesOn) end = at;
    }
  }
  return { count: at, isLate };
}

function run(node: Coordination, keys: ViewedKeys, one: Open, isAlone: boolean): ReturnType<JointOperation['run']> {
  if (one.hasRun) node.counters.transactions_run_again++;
  one.hasRun = true;
  one.unopened = undefined;
  return one.operation.run(keys, isAlone);
}

/**
 * Takes the keys that these runs have lacked. Undefined: all runs stand. Otherwise the operation `at` and all behind it are undone.
 * `goesOn`: it can run again in this transaction.
 */
async function settle(
  transaction: Transaction,
  keys: ViewedKeys,
  open: readonly Open[],
  runs: readonly UnsureRun[],
): Promise<{ readonly at: number; readonly goesOn: boolean } | undefined> {
  const untaken = runs.map(({ missing }) => missing.filter((address) => keys.get(address) === undefined).map(toRead));
  const more = eachOnce(untaken.flat());
  const areTaken =
    more.length === 0 || (keys.size + more.length <= TRANSACTION_KEYS_MAX && (await transaction.add(more)));
  keys.forgetAssumed();
  const first = runs.findIndex(({ missing, isStuck }) => isStuck || !missing.every(keys.wasAssumed));
  if (first < 0) return undefined;
  const { at, undo, missing } = runs[first];
  undo();
  const one = open[at];
  // A key that could not be taken may be that of a later one, which would be in the way again and again.
  for (const [place, { at: its }] of runs.entries()) {
    if (place === first || (place > first && !areTaken)) open[its].keys = [...open[its].keys, ...untaken[place]];
  }
  if (++one.lacks >= TRANSACTION_RUNS_MAX || !areTaken) return { at, goesOn: false };
  // A run ends at the first collection that is closed. Who has met one is not to run again for each of a hundred.
  const others = one.lacks > 1 ? one.keys.map(({ address }) => address) : [];
  one.unopened = await keys.lendNow([...missing, ...others]);
  return { at, goesOn: one.unopened === undefined };
}

function toRead(address: Address): WantedKey {
  return { address, reads: true };
}
