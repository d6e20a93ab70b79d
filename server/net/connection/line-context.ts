import type { Clock } from '../../../cluster/ports/clock.js';
import type { AnswerTimes } from '../../monitoring/node/answer-times.js';
import type { BufferPool } from '../../protocol/resp/reply-memory.js';
import type { RequestMemory } from '../../protocol/resp/request-bytes.js';
import type { TurnShare } from '../admission/turn-share.js';
import type { ClientLimits } from './limits.js';
import type { FlushQueue } from './socket-writer.js';
import type { TrafficTotals } from './traffic-totals.js';

/** What the lines of requests and of replies of all connections share. */
export interface LineContext {
  readonly limits: ClientLimits;
  readonly clock: Clock;
  /** Limits the time that each client has of a turn. */
  readonly share: TurnShare;
  readonly pool: BufferPool;
  /** Keeps the bytes that clients send. */
  readonly requestMemory: RequestMemory;
  readonly totals: TrafficTotals;
  readonly flushes: FlushQueue;
  /** Is told how long each command took. */
  readonly times: Pick<AnswerTimes, 'note'>;
}
