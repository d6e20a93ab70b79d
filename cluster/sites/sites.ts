/** Entry point for replication between sites (README.md). Wires the components together. */

import { Pause } from '../background/pause.js';
import type { BackgroundTask } from '../background/task.js';
import type { Throttle } from '../background/throttle.js';
import type { LinkMerges } from '../executor/link-merges.js';
import type { Failure } from '../failure.js';
import type { Store } from '../ports/store.js';
import type { PeerAddress } from '../ports/transport.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { LocalReaping } from '../repair/tombstones/local-reaping.js';
import type { ClusterPubSub } from '../services/pubsub/cluster-pubsub.js';
import type { SizeLimits } from '../size-limits.js';
import type { SiteId } from '../versioning/actor.js';
import { QUERY_KIND, type Queries } from '../wire/queries.js';
import { Admission, type AdmissionDependencies } from './admission.js';
import { type SiteSummary, siteCalls } from './calls.js';
import { ChangeLog } from './change-log.js';
import { SiteChannels } from './channels.js';
import { Greetings } from './greetings.js';
import { Homes, type HomesDependencies } from './homes.js';
import { DRAIN_TIMEOUT_MS, EXCHANGE_RETRY_MS, PROGRESS_POLL_MS, reportPeriodMs, SILENCE_MS } from './limits.js';
import { Mesh } from './mesh.js';
import { NodeRpc } from './node-rpc.js';
import { Receiver } from './receiver.js';
import { SiteRegistry } from './registry.js';
import { Replication } from './replication.js';
import { Reports } from './reports.js';
import { asLinkError, LinkError } from './rpc.js';
import { settingsText } from './settings.js';
import { SharedConfig } from './shared-config.js';
import { SiteExchange } from './site-exchange.js';
import type { SiteNode } from './site-node.js';
import { SiteReaping } from './site-reaping.js';
import { type SiteState, wasLinked } from './site-state.js';
import { SiteTrees } from './site-trees.js';
import { type LinkStatus, linkStatus, type SiteOverview, siteOverview } from './status.js';
import { Upkeep } from './upkeep.js';

export interface SitesDependencies
  extends Pick<SiteNode, 'membership' | 'options' | 'peers'>,
    AdmissionDependencies,
    HomesDependencies {
  readonly quorum: QuorumDependencies;
  readonly store: Store;
  readonly queries: Queries;

  readonly throttle: Throttle;
  readonly merges: Pick<LinkMerges, 'merge'>;
  readonly reaping: LocalReaping;
  readonly sizes: SizeLimits;
  readonly pubSub: ClusterPubSub;
  onLinked(): void;
}

export class Sites implements BackgroundTask {
  readonly reaping: SiteReaping;
  readonly #node: SiteNode;
  readonly #log: ChangeLog;
  readonly #mesh: Mesh;
  readonly #reports: Reports;
  readonly #admission: Admission;
  readonly #homes: Homes;
  readonly #config: SharedConfig;
  readonly #upkeep: Upkeep;
  readonly #replication: Replication;
  #running: Promise<unknown> = Promise.resolve();

  constructor(deps: SitesDependencies, loaded: SiteState) {
    const { databases, membership, options, peers, queries, quorum, sizes, store } = deps;
    const { hybridClock, keyspaces, routes, world } = quorum;
    const stateChanged = (): void => {
      this.#replication.stateChanged();
      if (this.isLinked) deps.onLinked();
      deps.pubSub.toOtherSites = this.isLinked ? channels.published : undefined;
    };
    const registry = new SiteRegistry({ world, store, peers }, loaded, stateChanged);
    const rpc = new NodeRpc(quorum, membership.self.id, peers);
    const calls = siteCalls(routes.partitioner);
    const node = { ...quorum, membership, options, peers, registry, rpc, calls, pause: new Pause(world.timers) };
    const greetings = new Greetings(node, databases, () =>
      settingsText(keyspaces, sizes.earlier.valueBytesMax, options.databaseCount, deps.patterns.patterns),
    );
    const mesh = new Mesh(node, greetings, sizes, (site) => this.#reports.relayFor(site));
    const trees = new SiteTrees(node, mesh, deps.forest);
    const channels = new SiteChannels(node, mesh, deps.pubSub);
    this.#node = node;
    this.#mesh = mesh;
    this.#log = new ChangeLog(node);
    this.#reports = new Reports(node, this.#log, (site) => mesh.isConnected(site), deps.strict);
    this.#upkeep = new Upkeep(node, mesh, this.#reports, this.#log.senders);
    this.#admission = new Admission(node, mesh, greetings, deps);
    this.#config = new SharedConfig(node, mesh, deps);
    this.#replication = new Replication(
      node,
      mesh,
      greetings,
      this.#config,
      this.#log,
      (sender) => new SiteExchange(node, mesh, trees, deps.throttle, sender),
    );
    this.#homes = new Homes(node, mesh, deps, (site) => this.drain(site));
    this.reaping = new SiteReaping(node, mesh, deps.reaping);
    new Receiver(node, mesh, deps.merges, this.#log.senders);
    rpc.on(calls.now, () => {
      this.#reports.hurry();
      return hybridClock.highWatermark;
    });
    mesh.on(calls.now, () => this.#siteTime());
    queries.on(QUERY_KIND.siteState, registry.answer);
    queries.on(QUERY_KIND.siteCall, rpc.answer);
    peers.onAdded((peer) => peer.onReachableChange((reachable) => reachable && void registry.syncWith(peer)));
    stateChanged();
  }

  get isLinked(): boolean {
    return this.#node.site.isLinked;
  }

  get wasLinked(): boolean {
    return wasLinked(this.#node.registry.state);
  }

  get hasHomes(): boolean {
    return this.#node.site.homes.length > 0;
  }

  /** Returns a failure if the key (a binary string) has its home at another site. */
  writeRefusal(key: string): Failure | undefined {
    return this.#node.site.writeRefusal({ key });
  }

  /**
   * Fetches the site table from the reachable peers. A node that is new, or was down, must know the homes before it
   * serves.
   */
  async syncWithPeers(): Promise<void> {
    const { peers, registry } = this.#node;
    await Promise.all(Array.from(peers.values(), (peer) => peer.reachable() && registry.syncWith(peer)));
  }

  listen(): Promise<void> {
    return this.#mesh.listen();
  }

  start(): void {
    this.#running = Promise.all([this.#replication.run(this.#reports), this.#upkeep.run()]);
  }

  async stop(): Promise<void> {
    this.#node.pause.stop();
    this.#mesh.stop();
    await Promise.all([this.#running, this.#node.registry.stop()]);
  }

  /**
   * Links this site to the one at `address`, and to all that it is linked to. Resolves to all these sites as they were
   * before, or to the reason for a refusal.
   */
  async add(address: PeerAddress, merges: boolean): Promise<SiteSummary[] | string> {
    const { membership, pause, registry } = this.#node;
    const joined = await this.#admission.join(address, merges).catch(asLinkError);
    if (joined instanceof LinkError) return joined.message;
    this.#mesh.connectAll();
    // The operator's next command must not find the new link down.
    await this.#waitUntil(() => [...registry.links.keys()].every((site) => this.#mesh.reaches(site)), SILENCE_MS);
    await pause.sleep(EXCHANGE_RETRY_MS + reportPeriodMs(membership.nodes().length));
    return joined;
  }

  /**
   * Removes a site from the mesh. Unless it `isLost`, its link is drained first. Resolves to the reason for a refusal.
   */
  async remove(name: string, isLost: boolean): Promise<string | undefined> {
    const { registry } = this.#node;
    const { removedBy, table } = registry.state;
    // A site that has removed this one stays in the status until it is removed in turn.
    const site = [...registry.links.keys(), ...removedBy].find((id) => table.get(id)?.name === name);
    if (site === undefined)
      return name === this.#node.options.name
        ? `${name} is this site: remove it at another one`
        : `no site named ${name} is linked`;
    const undrained = isLost || !registry.links.has(site) ? undefined : await errorTextOf(this.drain(site));
    if (undrained !== undefined) return `${undrained}: try again later, or give up its unsent writes with --lost`;
    return errorTextOf(registry.remove(site));
  }

  /**
   * Makes the named site the only one that writes keys with this prefix, or clears its home. Resolves to the reason for
   * a failure.
   */
  moveHome(prefix: string, name: string | undefined, isForced: boolean): Promise<string | undefined> {
    return errorTextOf(this.#homes.move(prefix, name, isForced));
  }

  /** Waits until all earlier writes have crossed the link in both directions. Rejects with `LinkError`. */
  async drain(site: SiteId): Promise<void> {
    const [ours, theirs] = await Promise.all([this.#siteTime(), this.#mesh.call(site, this.#node.calls.now, null)]);
    const progress = this.#log.senders.get(site)?.progress;
    const isDrained = (): boolean => progress !== undefined && progress.sent > ours && progress.received > theirs;
    await this.#waitUntil(isDrained, DRAIN_TIMEOUT_MS);
    if (!isDrained()) throw new LinkError('the link is still catching up');
  }

  /**
   * Waits until `count` other sites have all writes that this site has acknowledged. Resolves to how many have them.
   */
  async waitForSites(count: number, timeoutMs: number, isCancelled: () => boolean = () => false): Promise<number> {
    let upTo = Number.POSITIVE_INFINITY;
    void this.#siteTime().then((time) => {
      upTo = time;
    });
    const reached = (): number => [...this.#log.senders.values()].filter(({ progress }) => progress.sent > upTo).length;
    await this.#waitUntil(() => reached() >= count || isCancelled(), timeoutMs);
    return reached();
  }

  /**
   * Runs a flush or swap at all sites. It is refused while one is unreachable, whose unsent writes it would destroy.
   */
  async atAllSites(change: () => Promise<Failure | undefined>): Promise<Failure | undefined> {
    const greetAll = (): Promise<string | undefined> => errorTextOf(this.#mesh.greetAll());
    const unreachable = await greetAll();
    if (unreachable !== undefined) return { code: 'Unavailable', reason: unreachable };
    const failure = await change();
    const unconfirmed = await greetAll();
    return unconfirmed === undefined ? failure : { code: 'OutcomeUnknown', reason: unconfirmed };
  }

  /** Resolves once the reachable sites have stored the creation or drop of an index, or have failed to. */
  sendIndex(name: string): Promise<void> {
    return this.#config.sendIndex(name);
  }

  status(): LinkStatus[] {
    return Array.from(this.#log.senders.values(), (sender) =>
      linkStatus(this.#node, this.#mesh, this.#reports, sender),
    );
  }

  overview(): SiteOverview {
    return siteOverview(this.#node, this.#mesh, this.#reports);
  }

  /** The latest hybrid time among the site's reachable nodes. */
  async #siteTime(): Promise<number> {
    const { calls, membership, rpc } = this.#node;
    const times = await Promise.all(
      membership.nodes().map(({ id }) => rpc.call(id, calls.now, null).catch(asLinkError)),
    );
    return Math.max(...times.filter((time) => typeof time === 'number'));
  }

  async #waitUntil(isDone: () => boolean, timeoutMs: number): Promise<void> {
    const { pause, world } = this.#node;
    const untilUs = world.clock.monotonicUs() + timeoutMs * 1000;
    while (!isDone() && !pause.isStopped && world.clock.monotonicUs() < untilUs) await pause.sleep(PROGRESS_POLL_MS);
  }
}

function errorTextOf(work: Promise<unknown>): Promise<string | undefined> {
  return work.then(
    () => undefined,
    (error: unknown) => asLinkError(error).message,
  );
}
