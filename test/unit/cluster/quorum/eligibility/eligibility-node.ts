import { Counters } from '../../../../../cluster/counters.js';
import { LockTable } from '../../../../../cluster/executor/lock-table.js';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import type { Placement } from '../../../../../cluster/placement/placement.js';
import { Routes } from '../../../../../cluster/placement/routes.js';
import type { Target } from '../../../../../cluster/placement/target.js';
import {
  type EligibilityMessage,
  encodeHintCount,
  encodeNote,
  readEligibilityMessage,
} from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import { EligibilityTable } from '../../../../../cluster/quorum/eligibility/eligibility-table.js';
import { LeaderSelection } from '../../../../../cluster/quorum/eligibility/leader-selection.js';
import type { LeaderWaiter } from '../../../../../cluster/quorum/eligibility/leader-view.js';
import type { KnownMembers } from '../../../../../cluster/quorum/eligibility/view-confirmation.js';
import { WritesInFlight } from '../../../../../cluster/quorum/writes-in-flight.js';
import type { Address } from '../../../../../cluster/ring/address.js';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { HashSlot } from '../../../../../cluster/ring/slots.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import type { ChangingMembership } from '../../../changing-membership.js';
import { FakePeer, FakePeers, type SentBody } from '../../../fake-peer.js';
import { memberOf, membershipOf, partitionOfSlot } from '../../../scripted-node.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { PARTITIONS } from '../../storage/replica/opened-replica.js';

type EligibilityUpdate = Parameters<EligibilityTable['merge']>[0];

const N = 3;
export const W = 2;
const ROW = { prefix: '', n: N, r: 2, w: W, sloppy: true, reconcile: 'newest', durability: 'log' } as const;

/** An eligibility query sent to a peer. */
interface PendingQuery {
  readonly sent: SentBody;
  readonly message: EligibilityMessage;
}

/** One node's leader selection, with fake peers. All links are initially down. */
export class EligibilityNode {
  readonly world = new ManualWorld();
  readonly self: NodeId;
  readonly peers: readonly FakePeer[];
  readonly others: FakePeers;
  readonly membership: ChangingMembership;
  readonly locks = new LockTable(this.world);
  readonly writes = new WritesInFlight({ health: { isBacklogged: false }, memoryBytesMax: 1_000_000 }, 1_000);
  readonly leaders: LeaderSelection;
  readonly counters = new Counters();
  /** Whether all keys are strict. */
  isStrict = false;
  hasShareScopes = true;
  hasWordClaims = true;
  readonly #routes: Routes;

  constructor(nodes = 3, members?: KnownMembers) {
    const all = Array.from({ length: nodes }, (_, position) => memberOf(position));
    this.peers = all.slice(1).map(({ id }) => new FakePeer(id));
    for (const peer of this.peers) {
      peer.up = false;
    }
    this.others = new FakePeers(this.peers);
    this.membership = membershipOf(all);
    this.self = this.membership.self.id;
    this.#routes = new Routes(this.membership, this.others);
    this.leaders = new LeaderSelection(
      {
        world: this.world,
        self: this.self,
        others: this.others,
        routes: this.#routes,
        hybridClock: new HybridClock(this.world.clock, { floor: 0 }),
        members,
        placementOf: ({ partition }) => this.#routes.placement(partition, N),
        keyspaces: new Keyspaces([ROW, { ...ROW, prefix: 'with:weak:', r: 1 }]),
        quorumChanges: { onChange: () => undefined, prefixesWithOtherN: [] },
        counters: this.counters,
        hasHeavyKeys: (prefix) => prefix === 'heavy:',
        strict: () => ({ covers: () => this.isStrict, overlaps: () => this.isStrict }),
        writersMin: W,
        readersMin: 1,
        memberCount: () => nodes,
        evicts: () => false,
        hasDiskFault: () => false,
        isSolePrimary: () => false,
        hasShareScopes: () => this.hasShareScopes,
        hasWordClaims: () => this.hasWordClaims,
        hasOrdering: () => false,
        hasClientTraffic: () => false,
        hintCountFor: () => 0,
      },
      () => ({
        revoke: (matches) => this.locks.revoke(matches),
        whenRecovered: () => Promise.resolve(),
        whenUnlocked: (matches, done) => this.locks.whenUnlocked(matches, done),
        whenCommitted: () => undefined,
        writes: this.writes,
      }),
    );
    this.membership.onChange(() => this.leaders.membersChanged());
    this.leaders.start();
  }

  /** Returns a node that is connected to all peers and has exchanged eligibility with them. */
  static async connected(nodes = 3, members?: KnownMembers): Promise<EligibilityNode> {
    const node = new EligibilityNode(nodes, members);
    for (const peer of node.peers) peer.setReachable(true);
    await node.acknowledge(...node.peers);
    return node;
  }

  placement(slot: HashSlot): Placement {
    return this.#routes.placement(partitionOfSlot(slot), N);
  }

  leaderOf(slot: HashSlot): Target | undefined {
    return this.leaders.leaderOf(this.placement(slot));
  }

  /** Returns a key in the slot's partition. */
  keyIn(slot: HashSlot, prefix = 'k'): Address {
    for (let at = 0; ; at++) {
      const address = new Partitioner(PARTITIONS).addressOf(0, Buffer.from(`${prefix}${at}`));
      if (address.partition === partitionOfSlot(slot)) return address;
    }
  }

  /** Starts an update of a key in the slot's partition. Returns the lock name and a list that collects the outcomes. */
  change(slot: HashSlot, prefix?: string): { readonly outcomes: string[]; readonly name: string } {
    const address = this.keyIn(slot, prefix);
    const outcomes: string[] = [];
    const waiter: LeaderWaiter = {
      address,
      begin: () => outcomes.push('begun'),
      redirect: () => {
        this.locks.unlock(address.name);
        outcomes.push('went elsewhere');
      },
    };
    this.locks.lock(address.name, () => this.leaders.begin(waiter));
    return { outcomes, name: address.name };
  }

  /** Like `change`, but takes no lock. Returns only the outcomes. */
  request(slot: HashSlot, prefix?: string): string[] {
    const outcomes: string[] = [];
    this.leaders.begin({
      address: this.keyIn(slot, prefix),
      begin: () => outcomes.push('begun'),
      redirect: () => outcomes.push('went elsewhere'),
    });
    return outcomes;
  }

  /** Returns the peer's unanswered eligibility queries. */
  pendingQueries({ queries }: FakePeer): PendingQuery[] {
    return queries
      .filter(({ body, isAnswered }) => !isAnswered && body[0] === QUERY_KIND.leaders)
      .map((sent) => ({ sent, message: readEligibilityMessage(sent.body.subarray(1)) }));
  }

  /** Answers all queries to these peers until none is left. Each peer reports that it is eligible and has no hints. */
  async acknowledge(...peers: readonly FakePeer[]): Promise<void> {
    for (;;) {
      await this.world.timers.advance(0);
      const pending = peers.flatMap((peer) => this.pendingQueries(peer).map((query) => ({ peer, ...query })));
      if (pending.length === 0) return;
      for (const { peer, sent, message } of pending) {
        if ('members' in message) sent.reply(noteOf([{ node: peer.id, epoch: 1 }], message.members));
        else sent.reply(message.kind.startsWith('owed') ? encodeHintCount(0) : Buffer.of(1));
      }
    }
  }

  /** Delivers an eligibility update from a peer. Responses are appended to the returned list. */
  receive(from: FakePeer, ...eligibility: readonly EligibilityUpdate[]): { readonly answers: Buffer[] } {
    const answers: Buffer[] = [];
    this.leaders.answer(from.id, noteOf(eligibility), (body) => void answers.push(Buffer.from(body)));
    return { answers };
  }
}

export function noteOf(
  updates: readonly EligibilityUpdate[],
  members: Buffer = Buffer.alloc(16),
  isLast = true,
): Buffer {
  const eligibility = new EligibilityTable();
  for (const each of updates) eligibility.merge(each);
  return encodeNote(eligibility, members, isLast);
}
