/** Exchanges readiness with the other nodes, and names the reachable node that has been ready longest. */
import { isDeepStrictEqual } from 'node:util';
import type { ClientPorts } from '../../cluster/membership/client-ports.js';
import type { Timer } from '../../cluster/ports/timers.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import type { Server } from '../commands/server.js';
import { CHECK_PERIOD_MS, CHECKS_PER_REPEAT } from './limits.js';
import type { Instance } from './view.js';

/** What a node tells the others, as JSON. Times are counters of the hybrid clock. */
interface Announcement {
  readonly id: NodeId;
  readonly sentinelPort: number;
  readonly isReady: boolean;
  readonly since: number;
}

export interface Candidate extends Omit<Instance, 'port'> {
  readonly ports: ClientPorts;
}

export interface Choice {
  readonly master: Candidate;
  readonly candidates: readonly Candidate[];
}

export class MasterChoice {
  current: Choice;
  /** Includes `sentinel-name`, so that nodes with different names ignore each other. */
  readonly #query: string;
  readonly #timer: Timer;
  readonly #announcements = new Map<NodeId, Announcement>();
  /** The nodes whose announcement arrived on their current link. Any other node may have restarted since. */
  readonly #confirmed = new Set<NodeId>();
  #own: Announcement;
  #checksUntilRepeat = 0;

  constructor(
    private readonly server: Pick<Server, 'allNodes' | 'config' | 'node' | 'timers'>,
    private readonly isReady: () => boolean,
    private readonly onChange: (before: Choice) => void,
  ) {
    const { allNodes, config, node, timers } = server;
    const { id } = node.membership.self;
    this.#query = `sentinel ${config.sentinelName}`;
    this.#own = { id, sentinelPort: config.sentinelPort, isReady: false, since: node.hybridClock.next() };
    this.#record(this.#own);
    this.current = this.#choose(undefined);
    allNodes.handle(this.#query, (announcement: Announcement) => {
      // A node that has just become ready names itself only after it has heard from the others.
      if (announcement.id !== id || !announcement.isReady) this.#record(announcement);
      this.#update();
      return this.#own;
    });
    node.peers.onAdded((peer) =>
      peer.onReachableChange((isReachable) => {
        this.#confirmed.delete(peer.id);
        if (isReachable) this.#checksUntilRepeat = 0;
      }),
    );
    this.#timer = timers.every(CHECK_PERIOD_MS, () => this.check());
  }

  check(): void {
    const isReady = this.isReady();
    const hasChanged = isReady !== this.#own.isReady;
    if (hasChanged) this.#own = { ...this.#own, isReady, since: this.server.node.hybridClock.next() };
    if (hasChanged || --this.#checksUntilRepeat <= 0) void this.#announce();
    this.#update();
  }

  stop(): void {
    this.#timer.stop();
  }

  async #announce(): Promise<void> {
    this.#checksUntilRepeat = CHECKS_PER_REPEAT;
    const { responses, unsupported } = await this.server.allNodes.query<Announcement>(this.#query, this.#own);
    for (const announcement of responses.values()) this.#record(announcement);
    for (const id of unsupported) if (!this.#confirmed.has(id)) this.#announcements.delete(id);
    this.#update();
  }

  #record(announcement: Announcement): void {
    const { id, since } = announcement;
    if (this.#confirmed.has(id) && since < (this.#announcements.get(id)?.since ?? 0)) return;
    this.#announcements.set(id, announcement);
    this.#confirmed.add(id);
  }

  #update(): void {
    const before = this.current;
    this.current = this.#choose(before.master.id);
    if (!isDeepStrictEqual(before, this.current)) this.onChange(before);
  }

  #choose(previous: NodeId | undefined): Choice {
    const { node } = this.server;
    const { self } = node.membership;
    const members = [self, ...node.membership.nodes().filter(({ id }) => id !== self.id)];
    const candidates = members.flatMap((member) => {
      const announcement = this.#announcements.get(member.id);
      if (announcement === undefined) return [];
      const isReachable = node.isReachable(member.id);
      const isReady = announcement.isReady && isReachable && this.#confirmed.has(member.id);
      return { ...announcement, host: member.host, ports: node.portRegistry.portsOf(member), isReachable, isReady };
    });
    const ready = candidates
      .filter(({ isReady }) => isReady)
      .sort((a, b) => a.since - b.since || (a.id < b.id ? -1 : 1));
    return { candidates, master: ready.at(0) ?? candidates.find(({ id }) => id === previous) ?? candidates[0] };
  }
}
