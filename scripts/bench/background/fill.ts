import { type OnReply, RequestPipe, requestOf } from '../../harness/load/request-pipe.js';

const PIPES = 8;
const VALUE_BYTES = 100;
const REFUSALS_MAX = 1000;
/** Retry delay after an error, since nodes that cannot reach each other reject writes immediately. */
const REFUSED_PAUSE_MS = 200;
/** Sentinel key index that tags a `SELECT` request. */
const SELECT = -1;

/** The keys with numbers from `from` up to `to` (not included), and how to write them. */
export interface KeyRange {
  readonly from: number;
  readonly to: number;
  /** Defaults to 0. */
  readonly database?: number;
  readonly keyOf: (index: number) => string;
  readonly value: string;
  /** In-flight requests per connection. */
  readonly inFlight: number;
}

/**
 * Writes `count` keys through the nodes at `ports`, with different values for each `round`. Rejects like `fillKeys`.
 */
export function fill(ports: readonly number[], count: number, round: number): Promise<void> {
  return fillKeys(ports, {
    from: 0,
    to: count,
    keyOf: (index) => `background:${index}`,
    value: `${round}`.padEnd(VALUE_BYTES, 'x'),
    // Keep concurrency low, so that the fill's latencies do not affect the background throttle.
    inFlight: 8,
  });
}

/**
 * Writes the keys through the nodes at `ports`. Writes that a busy machine refuses are repeated. Rejects after a
 * thousand refusals, or if a connection is lost.
 */
export async function fillKeys(
  ports: readonly number[],
  { from, to, database = 0, keyOf, value, inFlight }: KeyRange,
): Promise<void> {
  if (to <= from) return;
  let next = from;
  let left = to - from;
  let refusals = 0;
  const pipes: RequestPipe[] = [];
  try {
    await new Promise<void>((resolve, reject) => {
      const send = (pipe: RequestPipe, index: number): void => pipe.send(requestOf('SET', keyOf(index), value), index);
      const onReply: OnReply = (pipe, index, isError, reason) => {
        if (index === SELECT && !isError) return;
        if (isError && (reason === undefined || index === SELECT || ++refusals > REFUSALS_MAX)) {
          // Stop sending. Requests in flight on other connections end when those close.
          next = to;
          reject(new Error(`a write was refused: ${reason ?? 'the connection is gone'}`));
          return;
        }
        if (isError) {
          setTimeout(() => {
            send(pipe, index);
            pipe.flush();
          }, REFUSED_PAUSE_MS);
          return;
        }
        if (--left === 0) resolve();
        else if (next < to) send(pipe, next++);
        setImmediate(() => pipe.flush());
      };
      const start = async (): Promise<void> => {
        for (let i = 0; i < PIPES; i++) {
          const pipe = await RequestPipe.connect(ports[i % ports.length] ?? 0, onReply);
          pipes.push(pipe);
          if (database > 0) pipe.send(requestOf('SELECT', `${database}`), SELECT);
          for (let j = 0; j < inFlight && next < to; j++) send(pipe, next++);
          pipe.flush();
        }
      };
      start().catch(reject);
    });
  } finally {
    for (const pipe of pipes) pipe.close();
  }
}
