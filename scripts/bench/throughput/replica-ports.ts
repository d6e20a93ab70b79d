import { ownersOf } from '../../harness/processes/key-owners.js';
import { infoFields } from '../../harness/processes/send-command.js';

/**
 * Returns the ports of a key's replicas with the leader last, or just `port` for a standalone server. The leader
 * depends on the ports in use, so clients choose their node from this list to keep runs and clusters comparable.
 */
export async function portsLeaderLast(port: number, key: string): Promise<readonly number[]> {
  if ((await infoFields(port, 'cluster')).get('cluster_enabled') !== '1') return [port];
  const [{ ports }] = await ownersOf(port, [key]);
  const [leader = port, ...others] = ports;
  return [...others, leader];
}
