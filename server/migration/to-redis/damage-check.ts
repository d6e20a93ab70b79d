/** Only the node that stores a damaged partition knows of the damage, so this asks all nodes. */
import type { NodeAddress } from '../../client/connection-options.js';
import { ONLY_COPY_DAMAGED, reportsDamagedOnlyCopy } from '../import-export/export-watch.js';
import { nameOf } from './cluster-nodes.js';
import { Connections } from './connections.js';
import { accepted, FatalCopyError, reasonOf } from './errors.js';
import type { Timeouts } from './limits.js';
import type { Source } from './source.js';

/**
 * Rejects with `FatalCopyError` if the only copy of a partition is damaged. Resolves to a warning for each running node
 * that could not be checked.
 */
export async function refuseDamaged(source: Source, timeouts: Timeouts): Promise<readonly string[]> {
  const addresses = (await source.nodes()).flatMap(({ address, isSelf, isUp }) => {
    if (isSelf) return source.address;
    return isUp ? address : [];
  });
  return (await Promise.all(addresses.map((address) => check(address, timeouts)))).flat();
}

async function check(address: NodeAddress, timeouts: Timeouts): Promise<readonly string[]> {
  const connections = new Connections(timeouts);
  const readHealth = async (): Promise<string> =>
    String(accepted(await (await connections.openPinged(address)).call('INFO', 'health')));
  let health: string;
  try {
    health = await Promise.race([readHealth(), connections.lost]);
  } catch (error) {
    return [`${nameOf(address)} could not be checked for damaged data (${reasonOf(error)})`];
  } finally {
    connections.close();
  }
  if (reportsDamagedOnlyCopy(health)) throw new FatalCopyError(`${ONLY_COPY_DAMAGED} on ${nameOf(address)}`);
  return [];
}
