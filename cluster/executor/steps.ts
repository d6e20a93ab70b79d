/** Divides work on many keys into steps. A node that blocks its event loop for a second counts as down. */

import { chunksOf } from '../bytes/chunks.js';
import type { Work } from '../collections/key-command.js';
import { endOfTick } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { STEPS_SLICE_MS } from './limits.js';

type Node = Pick<QuorumDependencies, 'thresholds' | 'world'>;

/** Yields the items in chunks, and lets other requests run after each but the last. */
export async function* inSteps<T>({ thresholds, world }: Node, items: Iterable<T>): AsyncGenerator<T[], void> {
  let count = 0;
  for (const step of chunksOf(items, thresholds.keysPerStep)) {
    if (count++ > 0) await endOfTick(world.timers);
    yield step;
  }
}

/** Paces steps that may be too short to be worth a pause each. */
export class Pacer {
  #resumedUs: number;

  constructor(private readonly node: Node) {
    this.#resumedUs = node.world.clock.monotonicUs();
  }

  async pauseIfDue(): Promise<void> {
    const { clock, timers } = this.node.world;
    if (clock.monotonicUs() - this.#resumedUs < STEPS_SLICE_MS * 1000) return;
    await endOfTick(timers);
    this.#resumedUs = clock.monotonicUs();
  }

  async run<T>(work: Work<T>): Promise<T> {
    for (;;) {
      const next = work.next();
      if (next.done === true) return next.value;
      await this.pauseIfDue();
    }
  }
}
