/** Starts transactions, scripts and commands that name very many keys. */

import type { Keys, TransactionBody } from '../../cluster/executor/keys.js';
import { SHARED_KEYS_MAX } from '../../cluster/executor/limits.js';
import type { WantedKey } from '../../cluster/executor/locked-key.js';
import { NO_MEMORY_FOR_KEYS } from '../../cluster/executor/size-guard.js';
import type { Failure } from '../../cluster/failure.js';
import { COST_MS, expectWork, isLongWork } from '../../cluster/ports/long-work.js';
import type { Call } from './command.js';

/**
 * Release 1.1.0 ran requests up to these sizes without locks, which needs little memory. They must not fail for lack of
 * it.
 */
export const UNLOCKED_MAX = { arguments: 256 * 1024, commands: 100_000 } as const;

interface LargeJob {
  readonly wanted: readonly WantedKey[];
  readonly run: TransactionBody;
  readonly done: (failure: Failure | undefined) => void;
  /** Whether it runs without locks if its keys do not fit in memory. */
  readonly mayRunUnlocked: boolean;
}

/**
 * HOT PATH. Announces long work for as long as the call runs. With many arguments or keys, any of its steps may be
 * long, if only because it collects their garbage.
 */
export function expectWorkFor(call: Call, argumentCount: number): void {
  const ms = argumentCount * COST_MS.argument;
  if (isLongWork(ms)) expectWork(ms, endOf(call));
}

function endOf({ connection, slot }: Call): () => boolean {
  const { command, startedUs } = slot;
  // A slot is reused for later requests.
  const isReused = (): boolean => slot.command !== command || slot.startedUs !== startedUs;
  return () => slot.isComplete || isReused() || connection.isClosed || connection.block !== undefined;
}

export function isLargeJob({ job }: Call, wanted: readonly WantedKey[]): boolean {
  return wanted.length > SHARED_KEYS_MAX && !job.holdsLocks;
}

/** Runs the job as its connection's only request, which is much cheaper than ordering it on each key. */
export function transactLarge(
  call: Call,
  { wanted, run, done, mayRunUnlocked }: LargeJob,
  keys: Keys = call.job.keys,
): void {
  const { server, connection, slot } = call;
  const ended = (failure: Failure | undefined): void => {
    if (failure === NO_MEMORY_FOR_KEYS && mayRunUnlocked) {
      server.log.warn({ keys: wanted.length }, 'a transaction does not fit in the heap, so it runs without atomicity');
      run(keys, () => done(undefined));
    } else done(failure);
  };
  expectWorkFor(call, wanted.length);
  const begin = (): void => connection.clusterSession.asOnlyRequest(() => keys.transact(wanted, run, ended));
  connection.requests.runExclusive(slot, () => server.timers.after(0, begin));
}
