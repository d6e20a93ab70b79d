/** Creates standalone and cluster node-redis clients the way an app would. */
import { createClient, createCluster } from 'redis';

/** Creating a client blocks the process, so on a busy machine several in a row can exceed the default of 5 s. */
const CONNECT_MS = 120_000;

/** Connects to the node on `port`. Connection errors go to `onError`. */
export async function connectClient(port: number, onError: (error: Error) => void) {
  const client = createClient({ socket: { host: '127.0.0.1', port, connectTimeout: CONNECT_MS } });
  client.on('error', onError);
  return client.connect();
}

/** By default node-redis refreshes the slot map 5 s after losing a node, by which time its commands time out. */
const REFRESH_MS = 100;

/** Connects a cluster client, using `ports` as seed nodes. */
export async function connectCluster(ports: readonly number[], onError: (error: Error) => void) {
  const client = createCluster({
    rootNodes: ports.map((port) => ({ socket: { host: '127.0.0.1', port } })),
    topologyRefreshOnReconnectionAttemptStrategy: REFRESH_MS,
  });
  client.on('error', onError);
  return client.connect();
}

const BROKEN = /ECONNRESET|EPIPE|Socket closed|[Dd]isconnect|client is closed/;
const TRIES_MAX = 5;

/** Retries an idempotent command if its connection breaks. The cluster client leaves this to the app. */
export async function retryOnDisconnect<T>(command: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await command();
    } catch (error) {
      if (tries === TRIES_MAX || !BROKEN.test(String(error))) throw error;
    }
  }
}
