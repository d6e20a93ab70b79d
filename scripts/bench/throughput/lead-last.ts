import slotOf from 'cluster-key-slot';
import { Redis } from 'ioredis';

/**
 * The ports of the nodes that hold a key, with that of its lead last; of a server that is no cluster, its own. Which node leads depends on the
 * ports. So every run has its clients at the same distance from their key, and two clusters can be compared.
 */
export async function leadLast(port: number, key: string): Promise<readonly number[]> {
  const client = new Redis(port, '127.0.0.1', { retryStrategy: null });
  try {
    if (!(await client.info('cluster')).includes('cluster_enabled:1')) return [port];
    const slot = slotOf(key);
    const [, , ...nodes] = (await client.cluster('SLOTS')).find(([from, to]) => from <= slot && slot <= to) ?? [];
    const [lead = port, ...others] = nodes.map(([, own]) => own);
    return [...others, lead];
  } finally {
    client.disconnect();
  }
}
