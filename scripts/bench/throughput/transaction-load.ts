/**
 * Transactions, which redis-benchmark can't send. Each client writes `MULTI`, two `SET`s of random keys and `EXEC` at once, and
 * waits for the answers before it sends the next.
 */
import { requestOf } from '../background/request-pipe.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';
import { Talk } from './talk.js';

const ANSWERS = '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n';
const [MULTI, EXEC] = [requestOf('MULTI'), requestOf('EXEC')];

/** Sends so many transactions to 127.0.0.1:`port`. Rejects with what the server said if one fails. */
export async function runTransactions(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, keys = 1 } = load;
  const value = 'x'.repeat(valueBytes);
  const set = (): string => requestOf('SET', `key:${Math.floor(Math.random() * keys)}`.padEnd(16, '_'), value);
  const takenMs: number[] = [];
  let left = count;
  const talks = await Promise.all(Array.from({ length: connections }, () => Talk.open(port)));
  const beganMs = performance.now();
  const work = async (talk: Talk): Promise<void> => {
    while (left-- > 0) {
      const sentMs = performance.now();
      await talk.ask(`${MULTI}${set()}${set()}${EXEC}`, ANSWERS);
      takenMs.push(performance.now() - sentMs);
    }
  };
  try {
    await Promise.all(talks.map(work));
  } finally {
    for (const talk of talks) talk.close();
  }
  return measured(takenMs, performance.now() - beganMs);
}
