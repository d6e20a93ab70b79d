import { once } from 'node:events';
import { parsePeer } from '../../../cluster/membership/static-membership.js';
import type { Environment } from '../../client/connection-options.js';
import { openSocket } from '../../client/node-client.js';

const CONNECT_TIMEOUT_MS = 10_000;

/**
 * Returns those of `POD_SEEDS` that accept clients. They are not founders, so they do that only once the cluster
 * exists.
 */
export async function runningSeeds(environment: Environment): Promise<string[]> {
  const seeds = environment.POD_SEEDS?.split(' ') ?? [];
  const running = await Promise.all(seeds.map(acceptsClients));
  return seeds.filter((_, index) => running[index]);
}

async function acceptsClients(seed: string): Promise<boolean> {
  const peer = parsePeer(seed);
  if (typeof peer === 'string') throw new Error(`bad address '${seed}' in POD_SEEDS: ${peer}`);
  const socket = openSocket(peer.host, peer.port);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
