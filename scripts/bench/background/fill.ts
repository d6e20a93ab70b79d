import { type Answered, RequestPipe, requestOf } from './request-pipe.js';

const PIPES = 8;
const VALUE_BYTES = 100;
const REFUSALS_MAX = 1000;
/** A pause after a refusal, because nodes that do not see each other refuse at once. */
const REFUSED_PAUSE_MS = 200;
/** Stands in the place of a key's number for a `SELECT`. */
const SELECT = -1;

/** The keys with numbers from `from` up to `to` (not included), and how to write them. */
export interface KeyRange {
  readonly from: number;
  readonly to: number;
  /** 0 when not named. */
  readonly database?: number;
  readonly keyOf: (index: number) => string;
  readonly value: string;
  /** Requests without an answer on each of the eight connections. */
  readonly inFlight: number;
}

/** Writes `count` keys through the nodes at `ports`. Each `round` has other values. Rejects as `fillKeys`. */
export function fill(ports: readonly number[], count: number, round: number): Promise<void> {
  return fillKeys(ports, {
    from: 0,
    to: count,
    keyOf: (index) => `background:${index}`,
    value: `${round}`.padEnd(VALUE_BYTES, 'x'),
    // Few requests at a time, so that the governor does not remember long latencies from the fill.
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
      const answered: Answered = (pipe, index, isError, reason) => {
        if (index === SELECT && !isError) return;
        if (isError && (reason === undefined || index === SELECT || ++refusals > REFUSALS_MAX)) {
          // Requests under way on the other connections end with them.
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
          const pipe = await RequestPipe.connect(ports[i % ports.length] ?? 0, answered);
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
