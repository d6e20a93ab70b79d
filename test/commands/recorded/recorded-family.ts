import type { CaseFamily } from '../case.js';

/** The reference servers whose replies are recorded, in display order. */
export const MODELS = ['redis', 'valkey'] as const;
export type ModelName = (typeof MODELS)[number];

/** Cases of commands that Debian's `redis-server` does not have. */
export interface RecordedFamily extends CaseFamily {
  /** The servers whose replies ours must match. */
  readonly like: readonly ModelName[];
}
