/** Clients that write and read keys of their own while something else is measured: one at each node. */
import { NodeClient } from '../../../server/client/node-client.js';
import { pause } from '../../harness/processes/wait.js';

const PERIOD_MS = 2;
/** Enough that each node leads some. */
const KEYS = 32;

export interface Waits {
  readonly p99Ms: number;
  readonly longestMs: number;
  /** How many requests got an error, or no answer. */
  readonly failed: number;
}

export function clientOf(port: number): Promise<NodeClient> {
  return NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
}

/**
 * Begins to ask. Returns what ends it. Requests leave on time whether or not earlier ones are answered, so a node that stands still counts for as
 * long as it does.
 */
export async function beginBystanders(ports: readonly number[]): Promise<() => Promise<Waits>> {
  const clients = await Promise.all(ports.map(clientOf));
  const waitsMs: number[] = [];
  const asked: Promise<void>[] = [];
  let failed = 0;
  let isOver = false;
  const askOnce = async (client: NodeClient, count: number): Promise<void> => {
    const key = `bystander:${Math.floor(count / 2) % KEYS}`;
    const beganMs = performance.now();
    const reply = await client
      .ask(...(count % 2 === 0 ? ['SET', key, 'value'] : ['GET', key]))
      .catch(() => new Error());
    waitsMs.push(performance.now() - beganMs);
    if (reply instanceof Error) failed++;
  };
  const asking = (async () => {
    for (let count = 0; !isOver; count++) {
      asked.push(askOnce(clients[count % clients.length], count));
      await pause(PERIOD_MS);
    }
  })();
  return async () => {
    isOver = true;
    await asking;
    await Promise.all(asked);
    for (const client of clients) client.close();
    return waitsOf(waitsMs, failed);
  };
}

function waitsOf(waitsMs: readonly number[], failed: number): Waits {
  const rising = waitsMs.toSorted((a, b) => a - b);
  return { p99Ms: rising[Math.ceil(0.99 * rising.length) - 1] ?? 0, longestMs: rising.at(-1) ?? 0, failed };
}
