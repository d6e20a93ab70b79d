import type { Prng } from '../../../test/simulation/world/prng.js';
import type { Fleet } from './fleet.js';
import type { Mix } from './workload.js';

/** The configuration of one kind of chaos run. */
export interface Mode {
  readonly name: string;
  /** Command-line options for every node. */
  readonly nodeArgs: readonly string[];
  readonly mix: Mix;
  /** Time reserved at the end of a run for active faults to finish, for convergence and for the final reads. */
  readonly cooldownMs: number;
  /**
   * Whether to check for stale reads. Valid only if no fault makes fallbacks serve reads, since they may have missed
   * writes.
   */
  readonly readsInOrder?: boolean;
  /** True if no fault can give a key two leaders. Enables `leader-workload.ts` and `differential-workload.ts`. */
  readonly hasOneLeader?: boolean;
  /** Enables `strict-workload.ts` and reduces the regular workload to one worker. */
  readonly isStrict?: boolean;
  /** Injects faults until the deadline and waits for them to end. Returns the count of each kind. */
  readonly injectFaults: (context: RunContext) => Promise<ReadonlyMap<string, number>>;
}

/** The environment in which a mode injects its faults. */
export interface RunContext {
  readonly fleet: Fleet;
  readonly prng: Prng;
  /** Returns the time since the run began. */
  readonly nowMs: () => number;
  /** Deadline for starting new faults, on the `nowMs` clock. */
  readonly untilMs: number;
  /** Resolves once the cluster has converged. Rejects on timeout. */
  readonly converged: () => Promise<void>;
  readonly print: (line: string) => void;
}

/**
 * Base node options for all modes, which a mode can override by appending its own. Anti-entropy runs often and moved
 * partitions are released early, so that a short run covers more.
 */
export const NODE_ARGS: readonly string[] = [
  ...['--enable-debug-command', 'local', '--keyspace', 'cart: reconcile=siblings'],
  ...['--exchange-period-ms', '2000', '--transfer-settle-ms', '2000'],
];
