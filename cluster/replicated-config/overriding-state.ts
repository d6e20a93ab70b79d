/**
 * The newest replicated state wins, wherever it comes from. The flush of a single node would therefore empty a cluster
 * that the node joins later, and its swaps, indexes, libraries and users would replace the cluster's.
 */
import type { Log } from '../ports/log.js';
import type { Store } from '../ports/store.js';
import { loadConfigState } from './config-row.js';
import { type ConfigState, latestStamp } from './config-state.js';
import { loadDatabases } from './databases/database-row.js';
import { type DatabaseState, highestStamp } from './databases/database-state.js';

const OVERRIDING_CONFIGS = ['indexes', 'libraries', 'users'] as const;

/** Takes the states of `OVERRIDING_CONFIGS`. */
export function isOverriding(databases: DatabaseState, configs: readonly ConfigState[]): boolean {
  return highestStamp(databases) > 0 || configs.some((state) => latestStamp(state) > 0);
}

/** Rejects with `StoreError`. */
export async function storesOverridingState(store: Store, log: Log): Promise<boolean> {
  const configs = await Promise.all(OVERRIDING_CONFIGS.map((name) => loadConfigState(store, name)));
  return isOverriding((await loadDatabases(store, log)).state, configs);
}
