import slotOf from 'cluster-key-slot';
import { Redis } from 'ioredis';

/**
 * Returns the ports of a key's replicas with the leader last, or just `port` for a standalone server. The leader
 * depends on the ports in use, so clients choose their node from this list to keep runs and clusters comparable.
 */
export async function portsLeaderLast(port: number, key: string): Promise<readonly number[]> {
  const client = new Redis(port, '127.0.0.1', { retryStrategy: null });
  try {
    if (!(await client.info('cluster')).includes('cluster_enabled:1')) return [port];
    const slot = slotOf(key);
    const [, , ...nodes] = (await client.cluster('SLOTS')).find(([from, to]) => from <= slot && slot <= to) ?? [];
    const [leader = port, ...others] = nodes.map(([, own]) => own);
    return [...others, leader];
  } finally {
    client.disconnect();
  }
}
