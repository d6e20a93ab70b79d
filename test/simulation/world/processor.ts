/** A simulated single-core CPU. Without it, simulated work takes no time and a cluster can never be overloaded. */
import type { LinkEvents, Transport } from '../../../cluster/ports/transport.js';
import type { Process, Scheduler } from './scheduler.js';

export class Processor {
  readonly #scheduler: Scheduler;
  readonly #process: Process | undefined;
  #freeAtUs = 0;
  #busyUs = 0;

  constructor(scheduler: Scheduler, process: Process | undefined) {
    this.#scheduler = scheduler;
    this.#process = process;
  }

  /** Total busy time so far. */
  get busyUs(): number {
    return this.#busyUs - Math.max(0, this.#freeAtUs - this.#scheduler.nowUs);
  }

  /** Queues work that takes `costUs`, and calls `done` when it has finished. */
  work(costUs: number, done: () => void): void {
    const { nowUs } = this.#scheduler;
    this.#freeAtUs = Math.max(nowUs, this.#freeAtUs) + costUs;
    this.#busyUs += costUs;
    this.#scheduler.after(this.#freeAtUs - nowUs, this.#process, done);
  }

  /** Wraps a transport so that received chunks queue for the CPU. `costOf` creates a cost function for each link. */
  wrapTransport(transport: Transport, costOf: () => (chunk: Buffer) => number): Transport {
    const waiting = (events: LinkEvents): LinkEvents => {
      const costUs = costOf();
      return {
        opened: () => events.opened(),
        received: (chunk) => {
          // The network overwrites the chunk after this call.
          const copy = Buffer.from(chunk);
          this.work(costUs(copy), () => events.received(copy));
        },
        closed: (reason) => this.work(0, () => events.closed(reason)),
      };
    };
    return {
      dial: (address, events) => transport.dial(address, waiting(events)),
      listen: (address, accept) => transport.listen(address, (link) => waiting(accept(link))),
    };
  }
}
