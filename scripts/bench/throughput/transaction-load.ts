/**
 * Transactions, which redis-benchmark can't send. Each client writes `MULTI`, two `SET`s of random keys and `EXEC` at
 * once, and waits for the answers before it sends the next.
 */
import { nowUs } from '../../harness/load/arrivals.js';
import { type OnReply, RequestPipe, requestOf } from '../../harness/load/request-pipe.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';

const [MULTI, EXEC] = [requestOf('MULTI'), requestOf('EXEC')];

/** Sends `count` transactions to 127.0.0.1:`port`. Rejects with the server's error on failure. */
export async function runTransactions(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, keys = 1 } = load;
  const value = 'x'.repeat(valueBytes);
  const set = (): string => requestOf('SET', `key:${Math.floor(Math.random() * keys)}`.padEnd(16, '_'), value);
  const latenciesMs: number[] = [];
  let left = count;
  const sendNext = (pipe: RequestPipe): void => {
    if (left-- <= 0) return;
    const sentUs = nowUs();
    for (const request of [MULTI, set(), set(), EXEC]) pipe.send(request, sentUs);
    pipe.flush();
  };
  let finish: (error?: Error) => void = () => undefined;
  const onReply: OnReply = (pipe, sentUs, isError, reason, reply) => {
    if (isError) return finish(new Error(reason ?? 'the server has closed the connection'));
    if (pipe.inFlight > 0) return;
    if (String(reply) !== 'OK,OK') return finish(new Error(`unexpected reply to EXEC: ${reply}`));
    latenciesMs.push((nowUs() - sentUs) / 1000);
    if (latenciesMs.length >= count) finish();
    else sendNext(pipe);
  };
  const pipes = await Promise.all(Array.from({ length: connections }, () => RequestPipe.connect(port, onReply)));
  const beganMs = performance.now();
  const error = await new Promise<Error | undefined>((resolve) => {
    finish = resolve;
    for (const pipe of pipes) sendNext(pipe);
  });
  for (const pipe of pipes) pipe.close();
  if (error !== undefined) throw error;
  return measured(latenciesMs, performance.now() - beganMs);
}
