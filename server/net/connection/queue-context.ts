import type { Clock } from '../../../cluster/ports/clock.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { BufferPool } from '../../protocol/resp/reply-memory.js';
import type { RequestMemory } from '../../protocol/resp/request-bytes.js';
import type { AdmissionWindow } from './admission-window.js';
import type { ClientScheduler } from './client-scheduler.js';
import type { ClientLimits } from './limits.js';
import type { FlushQueue } from './socket-writer.js';
import type { TrafficTotals } from './traffic-totals.js';

/** State shared by the request and reply queues of all connections. */
export interface QueueContext {
  readonly limits: ClientLimits;
  readonly clock: Clock;
  /** Limits each client's time per tick. */
  readonly scheduler: ClientScheduler;
  readonly window: AdmissionWindow;
  readonly pool: BufferPool;
  /** Storage for the bytes received from clients. */
  readonly requestMemory: RequestMemory;
  readonly totals: TrafficTotals;
  readonly flushes: FlushQueue;
  /** Records command durations. */
  readonly timings: {
    observe(
      command: Command,
      args: readonly Buffer[],
      us: number,
      client: { readonly address: string; readonly name: string },
      replyBytes: number,
      skipsSlowLog: boolean,
    ): void;
  };
}
