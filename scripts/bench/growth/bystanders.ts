/**
 * Bystander clients, one per node, that read and write unrelated keys to show how a measured command affects other
 * clients.
 */
import { NodeClient } from '../../../server/client/node-client.js';
import { pause } from '../../harness/processes/wait.js';

const PERIOD_MS = 2;
/** Enough keys that every node is the leader for some. */
const KEYS = 32;

export interface BystanderLatency {
  readonly p99Ms: number;
  readonly longestMs: number;
  /** How many requests got an error, or no answer. */
  readonly failed: number;
}

export function clientOf(port: number): Promise<NodeClient> {
  return NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
}

/**
 * Starts the clients and returns a function that stops them. Requests are sent open-loop, so a stall is counted for its
 * full duration.
 */
export async function beginBystanders(ports: readonly number[]): Promise<() => Promise<BystanderLatency>> {
  const clients = await Promise.all(ports.map(clientOf));
  const latenciesMs: number[] = [];
  const requests: Promise<void>[] = [];
  let failed = 0;
  let isStopped = false;
  const sendOne = async (client: NodeClient, count: number): Promise<void> => {
    const key = `bystander:${Math.floor(count / 2) % KEYS}`;
    const beganMs = performance.now();
    const reply = await client
      .call(...(count % 2 === 0 ? ['SET', key, 'value'] : ['GET', key]))
      .catch(() => new Error());
    latenciesMs.push(performance.now() - beganMs);
    if (reply instanceof Error) failed++;
  };
  const sending = (async () => {
    for (let count = 0; !isStopped; count++) {
      requests.push(sendOne(clients[count % clients.length], count));
      await pause(PERIOD_MS);
    }
  })();
  return async () => {
    isStopped = true;
    await sending;
    await Promise.all(requests);
    for (const client of clients) client.close();
    return summarize(latenciesMs, failed);
  };
}

function summarize(latenciesMs: readonly number[], failed: number): BystanderLatency {
  const sorted = latenciesMs.toSorted((a, b) => a - b);
  return { p99Ms: sorted[Math.ceil(0.99 * sorted.length) - 1] ?? 0, longestMs: sorted.at(-1) ?? 0, failed };
}
