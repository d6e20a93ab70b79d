/**
 * Transactions, which redis-benchmark can't send. Each client writes `MULTI`, two `SET`s of random keys and `EXEC` at once, and
 * waits for the answers before it sends the next.
 */
import { requestOf } from '../../harness/load/request-pipe.js';
import { ExpectClient } from './expect-client.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';

const REPLIES = '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n';
const [MULTI, EXEC] = [requestOf('MULTI'), requestOf('EXEC')];

/** Sends `count` transactions to 127.0.0.1:`port`. Rejects with the server's error on failure. */
export async function runTransactions(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, keys = 1 } = load;
  const value = 'x'.repeat(valueBytes);
  const set = (): string => requestOf('SET', `key:${Math.floor(Math.random() * keys)}`.padEnd(16, '_'), value);
  const latenciesMs: number[] = [];
  let left = count;
  const clients = await Promise.all(Array.from({ length: connections }, () => ExpectClient.open(port)));
  const beganMs = performance.now();
  const work = async (connection: ExpectClient): Promise<void> => {
    while (left-- > 0) {
      const sentMs = performance.now();
      await connection.send(`${MULTI}${set()}${set()}${EXEC}`, REPLIES);
      latenciesMs.push(performance.now() - sentMs);
    }
  };
  try {
    await Promise.all(clients.map(work));
  } finally {
    for (const connection of clients) connection.close();
  }
  return measured(latenciesMs, performance.now() - beganMs);
}
