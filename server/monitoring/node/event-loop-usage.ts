import { performance } from 'node:perf_hooks';

const US_PER_MS = 1000;

interface LoopWork {
  readonly cycles: number;
  /** Time not spent waiting for events. */
  readonly busyUs: number;
}

const NO_WORK: LoopWork = { cycles: 0, busyUs: 0 };

/** Reads the counters that libuv keeps anyway. */
function workSince(start: LoopWork): LoopWork {
  return {
    cycles: performance.nodeTiming.uvMetricsInfo.loopCount - start.cycles,
    busyUs: Math.round(performance.eventLoopUtilization().active * US_PER_MS) - start.busyUs,
  };
}

/** The work of the event loop, for `INFO stats`. */
export class EventLoopUsage {
  /** The work between the last two samples. */
  recent = NO_WORK;
  #atReset = workSince(NO_WORK);
  #atSample = this.#atReset;

  get total(): LoopWork {
    return workSince(this.#atReset);
  }

  sample(): void {
    this.recent = workSince(this.#atSample);
    this.#atSample = workSince(NO_WORK);
  }

  reset(): void {
    this.#atReset = workSince(NO_WORK);
  }
}
