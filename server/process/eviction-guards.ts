/** Rules out eviction where it would lose data: in strict keyspaces, and at linked sites. */
import type { ClusterNode } from '../../cluster/node.js';
import type { Store } from '../../cluster/ports/store.js';
import { loadSiteState } from '../../cluster/sites/registry.js';
import { linksOf } from '../../cluster/sites/site-state.js';
import type { Config } from '../config/config.js';
import { ConfigError } from '../config/config-lines.js';
import type { SettingGuard } from '../config/settings.js';
import { evictionPolicy } from '../net/admission/eviction.js';

const LINKED = 'a site with links cannot evict keys, so maxmemory-policy must be noeviction';

/** Rejects with `ConfigError`. Call it before the node opens, so that nothing has been evicted yet. */
export async function checkEvictionAtStart(config: Config, store: Store): Promise<void> {
  if (evictionPolicy(config) !== 'noeviction' && linksOf(await loadSiteState(store)).size > 0)
    throw new ConfigError(LINKED);
}

export function evictionGuard({ sites, strict }: ClusterNode): SettingGuard {
  return (next, names) => {
    const setsPolicy = names.includes('maxmemory-policy') && next.maxmemoryPolicy !== 'noeviction';
    if (setsPolicy && strict.isOn) return 'strict keyspaces must not lose data, so it must be noeviction';
    const activatesPolicy = names.includes('maxmemory') && evictionPolicy(next) !== 'noeviction';
    return (setsPolicy || activatesPolicy) && sites?.isLinked ? LINKED : undefined;
  };
}
