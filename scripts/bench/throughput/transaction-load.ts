/**
 * Transactions, which redis-benchmark can't send. Each client writes `MULTI`, two `SET`s of random keys and `EXEC` at once, and
 * waits for the answers before it sends the next.
 */
import type { TextClient } from '../../../server/client/node-client.js';
import { encodeCommand } from '../../../server/protocol/resp/encode-command.js';
import { expectReply, openClient } from '../../harness/processes/send-command.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';

const REPLIES = 'OK,QUEUED,QUEUED,OK,OK';
const [MULTI, EXEC] = [encodeCommand(['MULTI']), encodeCommand(['EXEC'])];

/** Sends `count` transactions to 127.0.0.1:`port`. Rejects with the server's error on failure. */
export async function runTransactions(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, keys = 1 } = load;
  const value = 'x'.repeat(valueBytes);
  const set = (): Buffer => encodeCommand(['SET', `key:${Math.floor(Math.random() * keys)}`.padEnd(16, '_'), value]);
  const latenciesMs: number[] = [];
  let left = count;
  const clients = await Promise.all(Array.from({ length: connections }, () => openClient(port)));
  const beganMs = performance.now();
  const work = async (connection: TextClient): Promise<void> => {
    while (left-- > 0) {
      const sentMs = performance.now();
      const replies = [MULTI, set(), set(), EXEC].map((command) => connection.callRaw(command));
      expectReply(await Promise.all(replies), REPLIES);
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
