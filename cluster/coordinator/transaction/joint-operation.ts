import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { WantedKey } from './taken.js';
import type { ViewedKeys } from './viewed-keys.js';

/** Where an operation stands: behind all at earlier places in the same line. */
export interface Place {
  readonly line: object;
  readonly at: number;
}

/** What a run has lacked. */
export interface Lacked {
  /** The keys that were not taken. The run stands if they turn out to be as assumed. */
  readonly missing: readonly Address[];
  /** It has ended early for want of them, and has to run again in any case. */
  readonly isStuck: boolean;
}

/** 'alone': it takes long, and has to run by itself. */
export type Ran = Lacked | 'alone';

/** An operation on several keys. */
export interface JointOperation {
  /** Whose it is. What one client asks of a key takes effect in the order in which it was asked. */
  readonly client: object;
  /** Whether it may use keys that it does not name. It then comes after all others of its client of which that is true, whatever their keys. */
  readonly mayNeedMore: boolean;
  /** Each key once. */
  readonly keys: readonly WantedKey[];
  /**
   * Runs it. Most end during the call, and need no promise. Without `keys` it asks the cluster for any key, and others may come between.
   * `isAlone`: no other operation waits for it. If it takes long and is not, it ends early, and has to run once more.
   */
  readonly run: (keys: ViewedKeys | undefined, isAlone: boolean) => Ran | Promise<Ran>;
  /** Hears why the operation could not run, or why what it wrote may not have taken effect. */
  readonly done: (failure: Failure | undefined) => void;
}

/** Runs operations, each as one step. */
export interface RunsOperations {
  /** `after`: where an operation of the same client with some of the keys stands that has not ended. */
  run(operation: JointOperation, after: Place | undefined): Place;
}
