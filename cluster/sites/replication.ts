/** Runs a sender and an exchange for each link, sends markers, and keeps the node's `SiteView` up to date. */

import { encodeTime } from '../membership/clocks/clock-message.js';
import { partitionOf } from '../ring/slots.js';
import type { SiteId } from '../versioning/actor.js';
import { type ChangeLog, heldPartitions } from './change-log.js';
import type { Greetings } from './greetings.js';
import { homeRules } from './homes.js';
import { EXCHANGE_RETRY_MS, HORIZON_MARGIN_US, reportPeriodMs } from './limits.js';
import type { Mesh } from './mesh.js';
import type { Reports } from './reports.js';
import { asLinkError } from './rpc.js';
import { Sender } from './sender.js';
import type { SharedConfig } from './shared-config.js';
import type { SiteExchange } from './site-exchange.js';
import type { SiteNode } from './site-node.js';
import type { LinkProgress } from './site-state.js';

export class Replication {
  readonly #exchanges = new Set<Promise<unknown>>();
  /** The sites with a greeting or a request for configuration in flight. */
  readonly #greeting = new Set<SiteId>();
  /** This node's position among the primaries of each partition, by N and partition. */
  #positions = new Map<string, number>();
  /** Whether the links are still those that were loaded from disk. */
  #isStarting = true;

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly greetings: Greetings,
    private readonly config: SharedConfig,
    private readonly log: ChangeLog,
    private readonly exchangeFor: (sender: Sender) => SiteExchange,
  ) {
    this.#placementsChanged();
    node.membership.onChange(() => this.#placementsChanged());
    mesh.on(node.calls.marker, ({ sent, spread, time }, from) => {
      const progress = log.senders.get(from)?.progress;
      if (progress !== undefined) {
        progress.received = Math.max(progress.received, sent);
        progress.spread = Math.max(progress.spread, spread);
      }
      greetings.followClock(time);
      return {
        greeting: greetings.digestFor(from),
        config: config.digestsFor(from),
        wallMs: Math.floor(node.world.clock.nowMs()),
      };
    });
    mesh.on(node.calls.compare, async (range) => {
      // A node that misses the request still compares periodically.
      const nodes = node.membership.nodes();
      await Promise.all(nodes.map(({ id }) => node.rpc.call(id, node.calls.compare, range).catch(asLinkError)));
      return null;
    });
    node.rpc.on(node.calls.compare, ({ first, last }) => {
      const [from, to] = [first, last].map((slot) => partitionOf(slot, node.routes.partitionCount));
      const partitions = heldPartitions(node).filter((partition) => partition >= from && partition <= to);
      // The caller may have crashed before it sent a row to a third site.
      for (const { due } of log.senders.values()) for (const partition of partitions) due.add(partition);
      return null;
    });
  }

  async run(reports: Reports): Promise<void> {
    const { membership, pause, site } = this.node;
    while (await pause.sleep(site.isLinked ? reportPeriodMs(membership.nodes().length) : EXCHANGE_RETRY_MS)) {
      if (!site.isLinked || !reports.tick()) continue;
      this.log.trim(this.#lowest('sent'));
      this.#updateView();
      for (const sender of this.log.senders.values()) {
        if (!this.mesh.reaches(sender.site)) continue;
        sender.schedule();
        void this.#sendMarker(sender).catch(asLinkError);
      }
    }
    await Promise.all(this.#exchanges);
  }

  /** Call before the replica's first write, and after each change of the site's state. */
  stateChanged(): void {
    const { registry, replica } = this.node;
    const { senders } = this.log;
    const removed = [...senders.keys()].filter((site) => !registry.links.has(site));
    for (const site of removed) senders.delete(site);
    for (const site of registry.links.keys()) {
      // A removed site may have sent rows here that it had not sent to the others.
      if (senders.has(site) && removed.length === 0) continue;
      const sender = senders.get(site) ?? this.#startLink(site);
      for (const partition of heldPartitions(this.node)) {
        sender.markDirty(partition, 0);
        if (this.#isStarting) sender.restarted.add(partition);
      }
    }
    this.#isStarting = false;
    const { versions } = registry.state;
    this.node.types.sites = Array.from(registry.links, ([site, { name }]) => ({
      name,
      version: versions?.get(site) ?? 0,
    }));
    this.node.site.homes = homeRules(registry.state, this.node.keyspaces);
    replica.onKeyWritten('sites', senders.size > 0 ? this.log.written : undefined);
    this.#updateView();
  }

  #startLink(site: SiteId): Sender {
    const sender = new Sender(this.node, this.mesh, site);
    Object.assign(sender.progress, this.node.registry.state.progress.get(site));
    this.log.senders.set(site, sender);
    const running: Promise<unknown> = this.exchangeFor(sender)
      .run()
      .then(() => this.#exchanges.delete(running));
    this.#exchanges.add(running);
    return sender;
  }

  /** A node that moves up among a partition's primaries may inherit rows that its predecessor has not sent. */
  #placementsChanged(): void {
    const { keyspaces, routes } = this.node;
    const before = this.#positions;
    this.#positions = new Map();
    for (const n of keyspaces.ns) {
      for (const partition of routes.own(n)) {
        const { isPrimary, ownPosition } = routes.placement(partition, n);
        if (!isPrimary) continue;
        const name = `${n} ${partition}`;
        this.#positions.set(name, ownPosition);
        if (ownPosition < (before.get(name) ?? n))
          for (const sender of this.log.senders.values()) sender.markDirty(partition, 0);
      }
    }
  }

  #updateView(): void {
    const { hybridClock, registry, site } = this.node;
    const { id, table, checkpoint } = registry.state;
    site.wasLinked = table.size > 1;
    site.id = registry.links.size > 0 ? id : undefined;
    site.number = site.isLinked ? registry.number : 0;
    site.count = registry.links.size + 1;
    site.advanceHorizon(
      Math.min(this.#lowest('sent'), this.#lowest('spread')) - HORIZON_MARGIN_US,
      hybridClock.nowUs(),
    );
    if (site.isLinked) site.reapableBefore = registry.lowestSite === id ? checkpoint.reapableBefore : 0;
    else site.reapableBefore = Number.POSITIVE_INFINITY;
  }

  #lowest(field: keyof LinkProgress): number {
    return Math.min(...Array.from(this.log.senders.values(), ({ progress }) => progress[field]));
  }

  async #sendMarker(sender: Sender): Promise<void> {
    const { calls, hybridClock, world } = this.node;
    const { progress, site } = sender;
    const [at, sentMs] = [hybridClock.nowUs(), world.clock.nowMs()];
    const { greeting, config, wallMs } = await this.mesh.call(site, calls.marker, {
      sent: progress.sent,
      spread: this.#lowest('sent'),
      time: encodeTime(hybridClock),
    });
    sender.markedUpTo = Math.max(sender.markedUpTo, at);
    // The other clock was read at some time during the round trip.
    sender.skewMs = Math.round(wallMs - Math.min(Math.max(wallMs, sentMs), world.clock.nowMs()));
    if (this.#greeting.has(site)) return;
    this.#greeting.add(site);
    try {
      if (greeting !== this.greetings.digestFor(site)) await this.mesh.greet(site);
      if (config !== this.config.digestsFor(site)) await this.config.pullFrom(site, config);
    } finally {
      this.#greeting.delete(site);
    }
  }
}
