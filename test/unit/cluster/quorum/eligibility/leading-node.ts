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
import { type KnownMembers, LeaderSelection } from '../../../../../cluster/quorum/eligibility/leader-selection.js';
import type { LeaderWaiter } from '../../../../../cluster/quorum/eligibility/leader-view.js';
import { WritesInFlight } from '../../../../../cluster/quorum/writes-in-flight.js';
import { Address } from '../../../../../cluster/ring/address.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Slot } from '../../../../../cluster/ring/slots.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';
import type { ChangingMembership } from '../../../changing-membership.js';
import { FakePeer, FakePeers, type SentBody } from '../../../fake-peer.js';
import { memberOf, membershipOf, partitionOfSlot } from '../../../scripted-node.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { PARTITIONS } from '../../storage/replica/opened-replica.js';

type Said = Parameters<EligibilityTable['merge']>[0];

const N = 3;
export const W = 2;
const ROW = { prefix: '', n: N, r: 2, w: W, sloppy: true, reconcile: 'newest', durability: 'log' } as const;

/** A question that another node was asked of who leads. */
interface Question {
  readonly sent: SentBody;
  readonly message: EligibilityMessage;
}

/** What a node knows of who leads, among nodes that the test plays. No link stands at first. */
export class LeadingNode {
  readonly world = new ManualWorld();
  readonly self: NodeId;
  readonly peers: readonly FakePeer[];
  readonly others: FakePeers;
  readonly membership: ChangingMembership;
  readonly locks = new LockTable(this.world);
  readonly writes = new WritesInFlight({ isBacklogged: false, memoryBytesMax: 1_000_000 }, 1_000);
  readonly leads: LeaderSelection;
  readonly counters = new Counters();
  /** Whether all keys are strict. */
  isStrict = false;
  readonly #routes: Routes;

  constructor(nodes = 3, members?: KnownMembers) {
    const all = Array.from({ length: nodes }, (_, place) => memberOf(place));
    this.peers = all.slice(1).map(({ id }) => new FakePeer(id));
    for (const peer of this.peers) {
      peer.up = false;
    }
    this.others = new FakePeers(this.peers);
    this.membership = membershipOf(all);
    this.self = this.membership.self.id;
    this.#routes = new Routes(this.membership, this.others);
    this.leads = new LeaderSelection(
      {
        world: this.world,
        self: this.self,
        others: this.others,
        routes: this.#routes,
        hybridClock: new HybridClock(this.world.clock, { floor: 0 }),
        members,
        placementOf: ({ partition }) => this.#routes.placement(partition, N),
        keyspaces: new Keyspaces([ROW, { ...ROW, prefix: 'with:weak:', r: 1 }]),
        counters: this.counters,
        isUpgraded: () => true,
        hasHeavyKeys: (prefix) => prefix === 'heavy:',
        strict: () => ({ covers: () => this.isStrict, overlaps: () => this.isStrict }),
        writersMin: W,
        memberCount: () => nodes,
        evicts: () => false,
        hintCountFor: () => 0,
      },
      () => ({
        revoke: (isMeant) => this.locks.revoke(isMeant),
        whenUnlocked: (isMeant, done) => this.locks.whenUnlocked(isMeant, done),
        whenCommitted: () => undefined,
        writes: this.writes,
      }),
    );
    this.membership.onChange(() => this.leads.membersChanged());
    this.leads.start();
  }

  /** All links stand, and each node knows what the others do. */
  static async settled(nodes = 3, members?: KnownMembers): Promise<LeadingNode> {
    const node = new LeadingNode(nodes, members);
    for (const peer of node.peers) peer.turn(true);
    await node.note(...node.peers);
    return node;
  }

  placement(slot: Slot): Placement {
    return this.#routes.placement(partitionOfSlot(slot), N);
  }

  leadOf(slot: Slot): Target | undefined {
    return this.leads.leaderOf(this.placement(slot));
  }

  /** A key of the partition that this slot is in. */
  keyIn(slot: Slot, prefix = 'k'): Address {
    for (let at = 0; ; at++) {
      const address = Address.of(0, Buffer.from(`${prefix}${at}`), PARTITIONS);
      if (address.partition === partitionOfSlot(slot)) return address;
    }
  }

  /** A change of such a key, and the words for what has become of it. */
  change(slot: Slot, prefix?: string): { readonly became: string[]; readonly name: string } {
    const address = this.keyIn(slot, prefix);
    const became: string[] = [];
    const waiter: LeaderWaiter = {
      address,
      begin: () => became.push('begun'),
      redirect: () => {
        this.locks.unlock(address.name);
        became.push('went elsewhere');
      },
    };
    this.locks.lock(address.name, () => this.leads.begin(waiter));
    return { became, name: address.name };
  }

  /** What a peer was asked and has not answered. */
  questions({ queries }: FakePeer): Question[] {
    return queries
      .filter(({ isAnswered }) => !isAnswered)
      .map((sent) => ({ sent, message: readEligibilityMessage(sent.body.subarray(1)) }));
  }

  /** These nodes are in, and note all that they are told, until they are told nothing more. They owe nobody a write. */
  async note(...peers: readonly FakePeer[]): Promise<void> {
    for (;;) {
      await this.world.timers.advance(0);
      const asked = peers.flatMap((peer) => this.questions(peer).map((question) => ({ peer, ...question })));
      if (asked.length === 0) return;
      for (const { peer, sent, message } of asked) {
        if ('members' in message) sent.reply(noteOf([{ node: peer.id, epoch: 1 }], message.members));
        else sent.reply(message.kind === 'owed' ? encodeHintCount(0) : Buffer.of(1));
      }
    }
  }

  /** Another node tells this one. The answer comes into what is returned. */
  tell(from: FakePeer, ...standings: readonly Said[]): { readonly answers: Buffer[] } {
    const answers: Buffer[] = [];
    this.leads.answer(from.id, noteOf(standings), (body) => void answers.push(Buffer.from(body)));
    return { answers };
  }
}

export function noteOf(said: readonly Said[], members: Buffer = Buffer.alloc(16), isLast = true): Buffer {
  const standings = new EligibilityTable();
  for (const each of said) standings.merge(each);
  return encodeNote(standings, members, isLast);
}
