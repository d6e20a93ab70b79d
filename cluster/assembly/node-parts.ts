import type { SampledStore } from '../background/slowness/sampled-store.js';
import type { NodeOptions } from '../options.js';
import { Backfill } from '../services/backfill.js';
import type { StartupState } from '../startup.js';
import { ContextTokens } from '../versioning/context-token.js';
import {
  assembleBlocking,
  assembleExpiryEvents,
  assembleFsync,
  assembleHealth,
  assemblePubSub,
  assembleScans,
  assembleTime,
  assembleTracking,
  trackReads,
} from './client-services.js';
import { assembleMembership, greetPeers } from './membership-services.js';
import { assembleBase } from './node-base.js';
import { QuorumServices } from './quorum-services.js';
import { RepairServices } from './repair-services.js';
import { assembleComparison } from './replica-comparison.js';
import { assembleRequestPath } from './request-path.js';
import { SharedState } from './shared-state.js';
import { assembleSites } from './site-services.js';
import { assembleSweeps } from './sweeps.js';

export type NodeParts = Readonly<ReturnType<typeof assembleNode>>;

/**
 * Constructs the components of a node. Each step registers its own queries and tasks. The order of the steps is also
 * that of their listeners, and so of the first messages on a new link.
 */
export function assembleNode(startup: StartupState, sampled: SampledStore, options: NodeOptions) {
  const base = assembleBase(startup, options);
  const shared = new SharedState(base);
  const tracking = assembleTracking(base, shared, () => services.quorum);
  const services: QuorumServices = new QuorumServices(base, {
    sampled,
    keyspaceAgreement: shared.keyspaceAgreement,
    // A cycle: requests need a leader, and a leader hands over its keys only once its requests have finished.
    strict: () => core.strict,
    leaderWork: () => core.leading,
  });
  const hasFormerWrites = (): boolean => core.strict.hasFormerWrites;
  const { antiEntropy, catchUp } = assembleComparison(base, services, shared.keyspaceAgreement, hasFormerWrites);
  const core = assembleRequestPath(base, shared, services, antiEntropy);
  const fieldDeadlines = trackReads(base, core, tracking);
  const backfill = new Backfill(core.routing, services.throttle, base.world.latencies.recorder('coordinator copy'));
  const repair = new RepairServices(base, services, core);
  const sweeps = assembleSweeps(base, shared, services, core, repair);
  const { evictor, flushSweep } = sweeps;
  assembleMembership(base, shared, services, core.strict);
  const pubSub = assemblePubSub(base, core);
  const sites = assembleSites(base, { shared, services, core, repair, evictor, pubSub });
  const health = assembleHealth(base, services, core.strict, repair, catchUp);
  const scans = assembleScans(base, services, core);
  const expiryEvents = assembleExpiryEvents(base, services, core);
  greetPeers(base, shared, core.routing.forwarding);
  const blocking = assembleBlocking(base, services, core);
  const time = assembleTime(base, sweeps, expiryEvents, { fieldDeadlines, pubSub, tracking });
  const replicaFsync = assembleFsync(base);
  const tokens = new ContextTokens(() => base.clusterKeys.current.token);
  const clients = { backfill, ...blocking, expiryEvents, pubSub, replicaFsync, scans, tokens, tracking };
  return { base, shared, services, core, repair, antiEntropy, evictor, flushSweep, sites, health, clients, time };
}
