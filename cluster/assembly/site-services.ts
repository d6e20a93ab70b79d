/** Wires up the replication to other sites. */

import { LinkMerges } from '../executor/link-merges.js';
import type { Log } from '../ports/log.js';
import { SOURCE_ENTRY } from '../replicated-config/replicated-config.js';
import type { Evictor } from '../services/eviction/evictor.js';
import type { ClusterPubSub } from '../services/pubsub/cluster-pubsub.js';
import { Sites } from '../sites/sites.js';
import type { Strict } from '../strict/strict.js';
import type { Core } from './core.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';
import type { RepairServices } from './repair-services.js';
import type { SharedState } from './shared-state.js';

interface Dependencies {
  readonly shared: SharedState;
  readonly services: QuorumServices;
  readonly core: Core<Strict>;
  readonly repair: RepairServices;
  readonly evictor: Evictor;
  readonly pubSub: ClusterPubSub;
}

/** Returns undefined unless `NodeOptions.site` is set. */
export function assembleSites(
  base: NodeBase,
  { shared, services, core, repair, evictor, pubSub }: Dependencies,
): Sites | undefined {
  const { forest, membership, options, patterns, peers, queries, store, stored, tasks, world } = base;
  if (options.site === undefined) return undefined;
  const { quorum, throttle } = services;
  const sites = new Sites(
    {
      peers,
      databases: shared.databases,
      quorum,
      store,
      membership,
      forest,
      options: options.site,
      patterns,
      queries,
      throttle,
      // Merges must not count as client writes, whose latency throttles background work.
      merges: new LinkMerges(
        { ...quorum, putLatency: world.latencies.recorder('coordinator copy') },
        core.routing.table,
      ),
      reaping: repair.localReaping,
      strict: core.strict,
      libraries: shared.libraries,
      indexes: shared.indexes.config,
      pubSub,
      whenUnlocked: (done) => core.leading.whenUnlocked(() => true, done),
      sizes: base.sizes,
      obstacle: () => linkObstacle(shared, evictor, world.clock.advancedMs),
      onLinked: () => stopEvicting(evictor, world.log),
    },
    stored.sites,
  );
  shared.hasSiteId = () => sites.wasLinked;
  repair.rounds.otherSites = sites.reaping;
  tasks.add('sites', sites);
  return sites;
}

function linkObstacle({ following }: SharedState, evictor: Evictor, advancedMs: number): string | undefined {
  if (advancedMs > 0) return 'has a time that a test has advanced';
  if (following.state.versions.get(SOURCE_ENTRY)?.text) return 'replicates from a Redis server';
  return evictor.policy === 'noeviction' ? undefined : 'evicts keys: maxmemory-policy must be noeviction';
}

/** A node that joins a linked site learns of the links only after its start. */
function stopEvicting(evictor: Evictor, log: Log): void {
  if (evictor.policy === 'noeviction') return;
  log.error({ policy: evictor.policy }, 'maxmemory-policy is ignored, because this site has links');
  evictor.policy = 'noeviction';
}
