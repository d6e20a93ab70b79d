import type { CaseFamily } from '../case.js';
import type { ModelName } from '../reference.js';

/** Cases of commands that were added after Redis 7.0, on which Redis and Valkey may disagree. */
export interface NewerFamily extends CaseFamily {
  /** The servers whose replies ours must match. */
  readonly like: readonly ModelName[];
}
