import { withTimeout } from '../background/deadline.js';
import { STARTUP_TIMEOUT_MS } from '../membership/clocks/limits.js';
import { awaitFormerCluster } from '../membership/lone-start.js';
import { drain } from '../services/drain.js';
import { PeerService } from '../wire/peer-service.js';
import type { NodeParts } from './node-parts.js';

const NEW_LINEAGE = 'the node has taken the lineage of another cluster';

/** Starts and stops the components of a node. `ClusterNode` documents the methods. */
export class NodeLifecycle {
  readonly #parts: NodeParts;
  readonly #service: PeerService;
  #wasDialled = false;

  constructor(parts: NodeParts) {
    const { gossip, peers, queries, wire, world } = parts.base;
    this.#parts = parts;
    this.#service = new PeerService(world, wire, parts.core.serve(queries), (id) => {
      this.#wasDialled = true;
      parts.repair.outage.noteContact(id);
      peers.get(id)?.dialSoon();
    });
    // The nodes of the previous lineage must give way too, before the state of the new one reaches them.
    gossip?.onLineageChange(() => {
      this.#service.reconnect(NEW_LINEAGE);
      for (const peer of peers.values()) if (peer.reachable() || peer.isOnProbation()) peer.reconnect(NEW_LINEAGE);
    });
    parts.repair.outage.closeSilentLink = (id, ms) => this.#service.closeIfSilent(id, ms);
    parts.services.slowness.hasLongCommand = () => this.#service.hasLongCommand;
  }

  expectWork(ms: number, isDone?: () => boolean): void {
    this.#service.expectWork(ms, isDone);
  }

  async start(): Promise<void> {
    const { base, core, repair, services, sites } = this.#parts;
    const { options, peers, replica, startsGradually, store, tasks, upgrade } = base;
    await replica.lifecycle.restoreCounts();
    await core.intentLog.load();
    const { preloader } = core.large;
    await preloader.recover(store);
    await repair.validator.prepare();
    await repair.rebalancer?.prepare();
    if (base.identity.hasRunBefore && options.listen !== undefined) services.quorum.leaseGrants.awaitForgottenGrants();
    if (options.listen !== undefined) await this.#service.listen(options.listen);
    if (sites !== undefined) await sites.listen();
    services.leaders.start(() => preloader.isRecovering, startsGradually);
    upgrade.watch(peers);
    peers.start();
    for (const task of tasks.inStartOrder()) task.start();
    await core.intentLog.recover();
  }

  async whenClusterKnown(): Promise<void> {
    const { gossip, world } = this.#parts.base;
    if (gossip !== undefined) await awaitFormerCluster(world.timers, gossip, () => this.#wasDialled);
  }

  async whenUsersSynced(): Promise<void> {
    const { base, shared, sites } = this.#parts;
    await shared.configuredUsers.catchUp(base.reachedPeerCount);
    if (sites !== undefined) await withTimeout(base.world.timers, STARTUP_TIMEOUT_MS, sites.syncWithPeers());
  }

  drain(): Promise<void> {
    const { base, services } = this.#parts;
    return drain(base.world, services.leaders, services.quorum.writes);
  }

  async close(): Promise<void> {
    const { base, clients, core, services, shared } = this.#parts;
    const { clusterKeys, forest, heldBack, hybridClock, identity, peers, replica, tasks } = base;
    // Close the peer service first, so that nodes with forwarded requests see this node as down and retry elsewhere
    // instead of getting an error.
    await this.#service.close();
    heldBack?.stop();
    // Stop these in the same tick, so that background work is cancelled at the moment its peer links close.
    services.quorum.hedges.stop();
    services.quorum.leases.stop();
    services.quorum.leaseGrants.stop();
    core.stop();
    services.leaders.stop();
    services.throttle.stop();
    clients.scans.windows.stop();
    clients.expiryEvents.fields.setListener(undefined);
    clients.blockedClients.stop();
    clients.pubSub.stop();
    clients.tracking.stop();
    peers.stop();
    const texts = [
      shared.libraries,
      shared.indexes,
      shared.users,
      shared.configuredUsers,
      shared.following,
      clusterKeys,
    ];
    await Promise.all([replica.lifecycle, ...texts, ...tasks.inStartOrder()].map((part) => part.stop()));
    const saveLoaded = await core.large.preloader.stop();
    await core.large.dumps.stop();
    await replica.lifecycle.close();
    await identity.close(
      hybridClock.highWatermark,
      replica.lifecycle.shutdownState(() => forest.save()),
    );
    await saveLoaded();
  }
}
