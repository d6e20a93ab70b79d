import type { Clock } from './clock.js';
import type { Latencies } from './latency.js';
import type { Log } from './log.js';
import type { Random } from './random.js';
import type { Timers } from './timers.js';
import type { Transport } from './transport.js';

/**
 * A node's injected environment: all external dependencies except its store. A process has one world; each simulated
 * node has its own.
 */
export interface World {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly transport: Transport;
  readonly latencies: Latencies;
  readonly log: Log;
}
