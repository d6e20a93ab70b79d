/**
 * Replicates what a transaction has written. Once any of it is written, all of it has to be: what fails is tried again,
 * also after the client was told that it is not certain yet. The objects are final, so it does no harm if somebody else
 * writes them too.
 */
import type { Failure } from '../../failure.js';
import { isNothingDone, ofPart } from '../../quorum/outcome.js';
import { areOneStep, replicate } from '../../quorum/replicate.js';
import { madeRow, type RowPut } from '../../quorum/row-put.js';
import { joinBytes, newestLiveSibling } from '../../version/encoded.js';
import { isPrimary } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { ANSWER_WITHIN_MS, WRITE_AGAIN_MS, WRITE_MS_MAX } from './limits.js';
import type { ChangedKey } from './taken.js';

type Done = (failure: Failure | undefined) => void;

/** `part`: others write the rest of the transaction. `led`: this node leads all its keys, and stops if another one does by now. */
type Extent = 'part' | 'whole' | 'led';

/**
 * `done` is called once. So is `over`, as soon as all reads here include what was written, or others may have it without this node, or nothing was
 * written at all.
 */
export function writeAll(
  node: Coordination,
  changed: readonly ChangedKey[],
  extent: Extent,
  done: Done,
  over: (isWritten: boolean) => void = () => undefined,
): void {
  const { clock, timers } = node.world;
  const isPart = extent === 'part';
  const beganUs = clock.monotonicUs();
  const rows = changed.map(({ address, object }) => madeRow(address, object));
  const isHere = rows.every(({ address }) => isPrimary(node, address));
  const policy = { isDue: isPart, asLeader: isHere && extent === 'led' };
  const steps = isHere && areOneStep(node, rows) ? [rows] : inOrder(rows);
  let isAnswered = false;
  const answer: Done = (failure) => {
    if (!isAnswered) done(failure);
    isAnswered = true;
  };
  let isOver = false;
  const end = (isWritten: boolean): void => {
    if (!isOver) over(isWritten);
    isOver = true;
  };
  const write = (at: number, isFirstTry: boolean): void => {
    const step = steps[at];
    if (step === undefined) {
      answer(undefined);
      end(true);
      return;
    }
    const ended: Done = (failure) => {
      if (failure === undefined) {
        write(at + 1, true);
        return;
      }
      if (failure.code === 'WriteQuorumNotMet' && failure.isLedElsewhere === true) {
        answer(failure);
        end(true);
        return;
      }
      const ms = (clock.monotonicUs() - beganUs) / 1000;
      const isWhole = step.length === 1 || areOneStep(node, step);
      const isNothing = !isPart && at === 0 && isFirstTry && isWhole && hasRefused(failure);
      if (isNothing || ms > ANSWER_WITHIN_MS) {
        answer(isNothing ? failure : ofPart(failure));
        end(!isNothing);
      }
      if (!isNothing && ms < WRITE_MS_MAX && !node.takenKeys.hasStopped)
        timers.after(WRITE_AGAIN_MS, () => write(at, false));
      else end(true);
    };
    const isKnown = isHere && step.every(({ address }) => node.replica.peek(address) !== undefined);
    replicate(node, step, policy, ended);
    // Where the own replica has refused them nobody has them yet.
    const isLast = isKnown && at === steps.length - 1;
    if (isLast && missedHere(node, changed).length === 0) end(true);
  };
  write(0, true);
}

/** What this node lacks of these objects. */
export function missedHere({ replica }: Coordination, changed: readonly ChangedKey[]): readonly ChangedKey[] {
  return changed.filter(({ address, object }) => {
    const held = replica.peek(address);
    return !held || joinBytes(held, object) !== held;
  });
}

/** Deletions come last, and only if all else is written: so a value that changes its key is never lost. */
function inOrder(rows: readonly RowPut[]): (readonly RowPut[])[] {
  const isDeletion = ({ made }: RowPut): boolean => made !== undefined && newestLiveSibling(made, 0) < 0;
  return [rows.filter((row) => !isDeletion(row)), rows.filter(isDeletion)].filter(({ length }) => length > 0);
}

/** Whether a first try has written nothing. */
function hasRefused(failure: Failure): boolean {
  const isSure = failure.code === 'StoreFailed' || failure.code === 'WriteQuorumNotMet';
  return isSure ? isNothingDone(failure) : failure.code !== 'OutcomeUnknown';
}
