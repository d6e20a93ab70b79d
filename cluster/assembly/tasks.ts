import type { BackgroundTask } from '../background/task.js';

/** Timers that are due together fire in this order, so the simulator's pinned seeds depend on it. */
const START_ORDER = [
  'sites',
  'clockSync',
  'hints',
  'orphanSweep',
  'flushSweep',
  'expirySweep',
  'evictor',
  'earlyReaper',
  'reaper',
  'validator',
  'antiEntropy',
  'leadership',
  'strict',
  'elementSweep',
  'catchUp',
  'delays',
  'diskHeartbeat',
  'stampRounds',
  'rebalancer',
  'gossip',
] as const;

type TaskName = (typeof START_ORDER)[number];

/** The registry of a node's background tasks. */
export class Tasks {
  readonly #byName = new Map<TaskName, BackgroundTask>();

  add(name: TaskName, task: BackgroundTask): void {
    this.#byName.set(name, task);
  }

  inStartOrder(): BackgroundTask[] {
    return START_ORDER.flatMap((name) => this.#byName.get(name) ?? []);
  }
}
