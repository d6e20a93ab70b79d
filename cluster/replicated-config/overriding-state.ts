/**
 * The newest replicated state wins, wherever it comes from. The flush of a single node would therefore empty a cluster
 * that the node joins later. Its swaps, indexes, libraries, users, Redis source and strict rules would replace the
 * cluster's.
 */
import type { Log } from '../ports/log.js';
import type { Store } from '../ports/store.js';
import { loadConfigState } from './config-row.js';
import { type ConfigState, latestStamp } from './config-state.js';
import { loadDatabases } from './databases/database-row.js';
import { type DatabaseState, highestStamp } from './databases/database-state.js';
import { SOURCE_ENTRY } from './replicated-config.js';

const OVERRIDING_CONFIGS = ['indexes', 'libraries', 'users', 'strict keyspaces'] as const;

/** `configs` are the states of `OVERRIDING_CONFIGS`. */
export function isOverriding(
  databases: DatabaseState,
  following: ConfigState,
  configs: readonly ConfigState[],
): boolean {
  return (
    highestStamp(databases) > 0 ||
    following.versions.has(SOURCE_ENTRY) ||
    configs.some((state) => latestStamp(state) > 0)
  );
}

/** Rejects with `StoreError`. */
export async function storesOverridingState(store: Store, log: Log): Promise<boolean> {
  const configs = await Promise.all(OVERRIDING_CONFIGS.map((name) => loadConfigState(store, name)));
  return isOverriding((await loadDatabases(store, log)).state, await loadConfigState(store, 'following'), configs);
}
