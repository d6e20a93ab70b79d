/**
 * Replicates the final objects of a batch. Once a part of a multi-key batch is written, all of it must be: a failed
 * write is retried, also after the client has been told that the outcome is in doubt. Merging a final object twice
 * changes nothing.
 */

import { mergeRow } from '../background/replica-calls.js';
import type { Failure } from '../failure.js';
import { isReachable } from '../placement/target.js';
import type { Address } from '../ring/address.js';
import { LOG } from '../storage/cache/waiters.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestLiveSibling } from '../versioning/encoded.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import { putTo } from '../wire/peer-calls.js';
import type { QuorumDependencies } from './dependencies.js';
import { isPrimary, placementOf } from './key-placement.js';
import { IN_DOUBT_AFTER_MS, WRITE_MS_MAX, WRITE_RETRY_MS } from './limits.js';
import { asPartialWrite, mayHaveWritten } from './outcome.js';
import { formOneWrite, replicate } from './replicate.js';
import { finalRow, type Policy, type RowPut } from './row-put.js';

/** A row and its already versioned object, ready to be merged into replicas. */
export interface FinalRow {
  readonly address: Address;
  readonly object: ObjectBytes;
  /** The version from which `object` was derived, and which the replicas probably hold. */
  readonly base?: ObjectBytes | undefined;
}

/**
 * - `key`: single-key jobs, written by their leader, without retries.
 * - `led`: this node leads all keys, and stops if another node does by now.
 * - `part`: the commit is decided, so these rows are never abandoned.
 * - `step`: like `part`, for rows that replicas may store individually or in bulk.
 */
export type WriteScope = 'key' | 'led' | 'part' | 'step';

/**
 * How far a write got. `local`: all reads on this node see the rows. `elsewhere`: other replicas may have rows that the
 * local replica lacks.
 */
export type WriteProgress = 'nowhere' | 'local' | 'elsewhere';

type Done = (failure: Failure | undefined) => void;

/**
 * Calls `done` once with the outcome, and `progressed` once, as soon as the keys may be unlocked. `ended` is called
 * when no further attempt follows.
 */
export function writeAll(
  node: QuorumDependencies,
  rows: readonly FinalRow[],
  scope: WriteScope,
  done: Done,
  progressed: (progress: WriteProgress) => void = () => undefined,
  ended?: (isWritten: boolean) => void,
): void {
  const isDecided = scope === 'part' || scope === 'step';
  const { clock, timers } = node.world;
  const startedUs = clock.monotonicUs();
  const puts = rows.map(({ address, object }) => finalRow(address, object));
  const isLocalPrimary = scope === 'key' || puts.every(({ address }) => isPrimary(node, address));
  const steps =
    scope === 'key' || scope === 'step' || (isLocalPrimary && formOneWrite(node, puts)) ? [puts] : deletionsLast(puts);
  let [isAnswered, hasProgressed, storedCount] = [false, false, 0];
  const respond: Done = (failure) => {
    if (!isAnswered) done(failure);
    isAnswered = true;
  };
  const progress = (state: WriteProgress): void => {
    if (hasProgressed) return;
    hasProgressed = true;
    progressed(state);
  };
  const policy: Policy = {
    mustReplicate: isDecided,
    asLeader: isLocalPrimary && (scope === 'key' || scope === 'led'),
    isSeparable: scope === 'key' || scope === 'step',
  };
  const storedLocally = (count: number): void => {
    storedCount += count;
    if (isLocalPrimary && storedCount === puts.length) progress('local');
  };
  const write = (at: number, isFirstTry: boolean): void => {
    const step = steps[at];
    if (step === undefined) {
      progress('elsewhere');
      respond(undefined);
      ended?.(true);
      return;
    }
    replicate(node, step, isFirstTry ? { ...policy, storedLocally } : policy, (failure) => {
      if (failure === undefined) return write(at + 1, true);
      if (scope === 'part' && isFirstTry) void writeToReachable(node, steps.slice(at));
      const isOneWrite = scope === 'key' || step.length === 1 || formOneWrite(node, step);
      const wroteNothing = !isDecided && at === 0 && isFirstTry && isOneWrite && !mayHaveWritten(failure);
      const isFinal =
        wroteNothing || scope === 'key' || (failure.code === 'WriteQuorumNotMet' && failure.isLedElsewhere === true);
      const elapsedMs = (clock.monotonicUs() - startedUs) / 1000;
      if (isFinal || elapsedMs > IN_DOUBT_AFTER_MS || node.leaders.isStopped) {
        progress(wroteNothing ? 'nowhere' : 'elsewhere');
        respond(wroteNothing ? failure : asPartialWrite(failure));
      }
      if (!isFinal && elapsedMs < WRITE_MS_MAX && !node.leaders.isStopped)
        timers.after(WRITE_RETRY_MS, () => write(at, false));
      else {
        if (isDecided) leaveToHandoff(node, rows);
        ended?.(false);
      }
    });
  };
  write(0, true);
}

/**
 * Gives decided rows that lack a write quorum to the primaries that are up. With R < W those still serve reads, which
 * would otherwise see only the share of the witnesses that had the record.
 */
async function writeToReachable(node: QuorumDependencies, steps: readonly (readonly RowPut[])[]): Promise<void> {
  const isStored = async ({ address, final }: RowPut): Promise<boolean> => {
    const { targets, n } = placementOf(node, address);
    if (final === undefined || node.leaders.isStopped) return false;
    const writes = targets
      .slice(0, n)
      .filter(isReachable)
      .map(({ peer }) => (peer ? putTo(peer, address, final, LOG) : mergeRow(node.replica, address, final, LOG)));
    return (await Promise.all(writes)).includes(true);
  };
  for (const step of steps) if ((await Promise.all(step.map(isStored))).includes(false)) return;
}

/** Keeps decided rows that cannot reach a quorum on this node, with hints for their primaries. */
export function leaveToHandoff(node: QuorumDependencies, rows: readonly FinalRow[]): void {
  if (node.leaders.isStopped) return;
  for (const { address, object } of rows) {
    const { targets, n } = placementOf(node, address);
    node.replica.merge(address, object, LOG, IGNORE_RESULT);
    for (const { id, peer } of targets.slice(0, n)) if (peer !== undefined) node.hints.note(id, address);
  }
}

/** Deletions are written only after everything else, so that a value that moves to another key is never lost. */
function deletionsLast(rows: readonly RowPut[]): (readonly RowPut[])[] {
  const isDeletion = ({ final }: RowPut): boolean => final !== undefined && newestLiveSibling(final, 0) < 0;
  return [rows.filter((row) => !isDeletion(row)), rows.filter(isDeletion)].filter(({ length }) => length > 0);
}
