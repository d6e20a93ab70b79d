/** Exchanges readiness with the other nodes, and names the master. The README gives the rules. */
import { isDeepStrictEqual } from 'node:util';
import type { ClientPorts } from '../../cluster/membership/client-ports.js';
import type { Timer } from '../../cluster/ports/timers.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import type { Server } from '../commands/server.js';
import { CHECK_PERIOD_MS, CHECKS_PER_REPEAT } from './limits.js';
import type { Instance } from './view.js';

interface NodeState {
  readonly id: NodeId;
  readonly sentinelPort: number;
  readonly isReady: boolean;
  /** When the node's readiness last changed, or it was replaced as the master. A counter of the hybrid clock. */
  readonly since: number;
  /** Positive while the node names itself. */
  readonly term?: number;
}

/** What a node tells the others, as JSON. Release 1.0 omits the optional fields. */
interface Announcement extends NodeState {
  /** Orders the announcements of one process. */
  readonly sequence?: number;
  /** The master, if that is another node and the sender reaches it directly. */
  readonly master?: NodeState | undefined;
}

export interface Candidate extends Omit<Instance, 'port'> {
  readonly ports: ClientPorts;
}

export interface Choice {
  readonly master: Candidate;
  readonly candidates: readonly Candidate[];
}

function bestOf(states: readonly NodeState[]): NodeState | undefined {
  return states
    .filter(({ isReady }) => isReady)
    .sort((a, b) => (b.term ?? 0) - (a.term ?? 0) || a.since - b.since || (a.id < b.id ? -1 : 1))
    .at(0);
}

function stateOf({ id, sentinelPort, isReady, since, term = 0 }: NodeState): NodeState {
  return { id, sentinelPort, isReady, since, term };
}

export class MasterChoice {
  current: Choice;
  /** Includes `sentinel-name`, so that nodes with different names ignore each other. */
  readonly #query: string;
  readonly #timer: Timer;
  readonly #announcements = new Map<NodeId, Announcement>();
  /** The nodes that have responded on their current link. Any other node may have restarted since. */
  readonly #confirmed = new Set<NodeId>();
  #own: Announcement;
  #highestTerm = 0;
  #sequence = 0;
  #checksUntilRepeat = 0;

  constructor(
    private readonly server: Pick<Server, 'allNodes' | 'config' | 'node' | 'timers'>,
    private readonly isReady: () => boolean,
    private readonly onChange: (before: Choice) => void,
  ) {
    const { allNodes, config, node, timers } = server;
    const { id } = node.membership.self;
    this.#query = `sentinel ${config.sentinelName}`;
    this.#own = { id, sentinelPort: config.sentinelPort, isReady: false, since: node.hybridClock.next(), term: 0 };
    this.current = this.#choiceOf([this.#own], id);
    allNodes.handle(this.#query, (announcement: Announcement) => {
      if (announcement.id === id) return this.#own;
      this.#record(announcement);
      this.update();
      return this.#own;
    });
    node.peers.onAdded((peer) =>
      peer.onReachableChange((isReachable) => {
        this.#confirmed.delete(peer.id);
        if (isReachable) this.#checksUntilRepeat = 0;
      }),
    );
    this.#timer = timers.every(CHECK_PERIOD_MS, () => {
      this.update();
      if (--this.#checksUntilRepeat <= 0) void this.#announce();
    });
  }

  /** Checks this node's readiness, chooses again, and announces any change. */
  update(): void {
    const { hybridClock, peers } = this.server.node;
    const isReady = this.isReady();
    const others = this.#otherStates();
    let own = this.#own;
    const isReplaced = own.term !== 0 && bestOf([own, ...others]) !== own;
    if (isReady !== own.isReady || isReplaced) own = { ...own, isReady, since: hybridClock.next(), term: 0 };
    const isNext = own.term === 0 && bestOf([own, ...others]) === own;
    // A peer that has not responded yet may know a master.
    const mustWait = isNext && [...peers.values()].some((peer) => peer.reachable() && !this.#confirmed.has(peer.id));
    if (isNext && !mustWait) own = { ...own, term: ++this.#highestTerm };
    const states = [{ ...own, isReady: isReady && !mustWait }, ...others];
    const master = bestOf(states);
    own = { ...own, master: master !== undefined && this.#isDirect(master.id) ? stateOf(master) : undefined };
    if (!isDeepStrictEqual(own, this.#own)) {
      this.#own = { ...own, sequence: ++this.#sequence };
      void this.#announce();
    }
    const before = this.current;
    this.current = this.#choiceOf(states, (master ?? before.master).id);
    if (!isDeepStrictEqual(before, this.current)) this.onChange(before);
  }

  stop(): void {
    this.#timer.stop();
  }

  async #announce(): Promise<void> {
    this.#checksUntilRepeat = CHECKS_PER_REPEAT;
    const { responses, unsupported } = await this.server.allNodes.query<Announcement>(this.#query, this.#own);
    for (const [id, announcement] of responses) if (id !== this.#own.id) this.#record(announcement);
    for (const id of unsupported) {
      if (!this.#confirmed.has(id)) this.#announcements.delete(id);
      this.#confirmed.add(id);
    }
    this.update();
  }

  #record(announcement: Announcement): void {
    const { id, since, sequence = 0, term = 0, master } = announcement;
    const known = this.#confirmed.has(id) ? this.#announcements.get(id) : undefined;
    if (known !== undefined && (since - known.since || sequence - (known.sequence ?? 0)) < 0) return;
    this.#announcements.set(id, announcement);
    this.#confirmed.add(id);
    this.#highestTerm = Math.max(this.#highestTerm, term, master?.term ?? 0);
  }

  #isDirect(id: NodeId): boolean {
    return this.#confirmed.has(id) && this.server.node.isReachable(id);
  }

  /** The states of the reachable peers, and of the masters that only they can reach. */
  #otherStates(): NodeState[] {
    const members = new Set(this.server.node.membership.nodes().map(({ id }) => id));
    const direct = [...this.#announcements.values()].filter(({ id }) => this.#isDirect(id));
    const indirect = direct.flatMap(({ master }) => master ?? []).filter(({ id }) => !this.#isDirect(id));
    return [...direct, ...indirect].filter(({ id }) => id !== this.#own.id && members.has(id));
  }

  #choiceOf(states: readonly NodeState[], masterId: NodeId): Choice {
    const { membership, portRegistry } = this.server.node;
    const members = [membership.self, ...membership.nodes().filter(({ id }) => id !== membership.self.id)];
    const reachable = new Map(states.map((state) => [state.id, state]));
    const candidates = members.flatMap((member) => {
      const { id, host } = member;
      const state = reachable.get(id);
      const sentinelPort = (state ?? this.#announcements.get(id))?.sentinelPort;
      if (sentinelPort === undefined) return [];
      const ports = portRegistry.portsOf(member);
      return { id, host, ports, sentinelPort, isReachable: state !== undefined, isReady: state?.isReady === true };
    });
    return { candidates, master: candidates.find(({ id }) => id === masterId) ?? candidates[0] };
  }
}
