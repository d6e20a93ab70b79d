/** Offers SETs of random keys at a fixed rate and a fixed pipeline depth. */
import { randomBytes } from 'node:crypto';
import { Arrivals, nowUs } from '../../harness/load/arrivals.js';
import { type OnReply, RequestPipe, requestOf } from '../../harness/load/request-pipe.js';
import { idleCoresMeter } from '../../harness/processes/cpu-time.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';

const CONNECTIONS = 48;
const TICK_MS = 1;
const REPLY_MS = 30_000;
/** 100 bytes. */
export const VALUE: string = randomBytes(75).toString('base64');

export interface Load {
  /** SETs per second. */
  readonly rate: number;
  /** A connection sends this many SETs at once, and waits for all their replies. */
  readonly depth: number;
  readonly keys: number;
}

export interface LoadResult {
  readonly sets: number;
  /** The fraction of the offered SETs that succeeded. */
  readonly servedShare: number;
  readonly idleCores: number;
}

/** Offers the load for as long as `work` runs. Rejects if a SET fails. */
export async function underLoad<T>(
  ports: readonly number[],
  { rate, depth, keys }: Load,
  work: () => Promise<T>,
): Promise<[LoadResult, T]> {
  const free: RequestPipe[] = [];
  let sets = 0;
  let failure: string | undefined;
  let endUs = Number.POSITIVE_INFINITY;
  const sendDue = (): void => {
    const untilUs = nowUs();
    while (untilUs < endUs && failure === undefined && free.length > 0 && arrivals.take(untilUs) !== undefined) {
      const pipe = free.shift();
      for (let left = depth; left > 0; left--)
        pipe?.send(requestOf('SET', `key:${Math.floor(Math.random() * keys)}`, VALUE), 0);
      pipe?.flush();
    }
  };
  const onReply: OnReply = (pipe, _, isError, reason) => {
    if (isError) failure ??= reason ?? 'the connection was lost';
    else sets++;
    // If all connections were busy, arrivals may be waiting.
    if (pipe.inFlight === 0 && free.push(pipe) === 1) sendDue();
  };
  const pipes = await Promise.all(
    Array.from({ length: CONNECTIONS }, (_, at) => RequestPipe.connect(ports[at % ports.length], onReply)),
  );
  free.push(...pipes);
  const [startUs, meter] = [nowUs(), idleCoresMeter()];
  const arrivals = new Arrivals(startUs, rate / depth);
  const timer = setInterval(sendDue, TICK_MS);
  try {
    const result = await work();
    endUs = nowUs();
    const idleCores = meter();
    await waitUntil(
      'all SETs are answered',
      REPLY_MS,
      () => pipes.every((pipe) => pipe.inFlight === 0) || 'some are not',
    );
    if (failure !== undefined) throw new Error(`a SET failed: ${failure}`);
    return [{ sets, servedShare: sets / ((rate * (endUs - startUs)) / 1e6), idleCores }, result];
  } finally {
    clearInterval(timer);
    for (const pipe of pipes) pipe.close();
  }
}

export async function offerLoad(ports: readonly number[], load: Load, seconds: number): Promise<LoadResult> {
  const [result] = await underLoad(ports, load, () => pause(seconds * 1000));
  return result;
}
