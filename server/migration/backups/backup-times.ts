/** When a scheduled backup last started and last completed. Every node stores both times. */
import type { Failure } from '../../../cluster/failure.js';
import type { ReplicatedConfig } from '../../../cluster/replicated-config/replicated-config.js';

export const BACKUP_EVENTS = ['started', 'completed'] as const;
export type BackupEvent = (typeof BACKUP_EVENTS)[number];

export class BackupTimes {
  readonly #config: ReplicatedConfig;

  constructor(config: ReplicatedConfig) {
    this.#config = config;
  }

  /** Unix time in seconds, or 0 for never. */
  lastS(event: BackupEvent): number {
    return Number(this.#config.state.versions.get(entryOf(event))?.text?.toString() ?? 0);
  }

  record(event: BackupEvent, nowMs: number): Promise<Failure | undefined> {
    return this.#config.change(new Map([[entryOf(event), Buffer.from(`${Math.floor(nowMs / 1000)}`)]]));
  }

  reset(): Promise<Failure | undefined> {
    return this.#config.change(new Map(BACKUP_EVENTS.map((event) => [entryOf(event), undefined])));
  }
}

/** Entry names are stored: never change them. */
function entryOf(event: BackupEvent): string {
  return `backup ${event}`;
}
