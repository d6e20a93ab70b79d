/**
 * A node's view of the cluster: the membership log, partition ownership, and the members and ring derived from them.
 * All I/O is left to `GossipMembership`.
 */
import { type NodeId, type PlacementScheme, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { MembershipEvent } from './event.js';
import { Fold, type Folded } from './fold.js';
import { isSameAddress, type Member, type MemberAddress, type MemberState, ringNodeOf } from './membership.js';
import { foundersOf, MembershipLog } from './membership-log.js';
import { heldPartitions } from './ownership.js';
import { OwnershipTable } from './ownership-table.js';

export class ClusterView {
  readonly history = new MembershipLog();
  readonly ownerships = new OwnershipTable();
  readonly partitionCount: number;
  #foundedWith: PlacementScheme;
  #fold: Fold;
  #folded: Folded = { nodes: new Map(), owners: [] };
  #members: readonly Member[] = [];
  #nodes: readonly Member[] = [];
  #ring: Ring | undefined;
  /** The founders' ring, which determines presumed ownership. Built lazily. */
  #foundersRing: Ring | undefined;
  /** Cache of the nodes that hold each partition, indexed by N and partition. Valid for `#holdersRevision`. */
  #holders = new Map<number, readonly (readonly NodeId[])[]>();
  #holdersRevision = 0;

  constructor(partitionCount: number, events: readonly MembershipEvent[], foundedWith: PlacementScheme) {
    this.partitionCount = partitionCount;
    this.#foundedWith = foundedWith;
    this.#fold = new Fold(partitionCount, foundedWith);
    this.addEvents(events);
  }

  /** The placement of the founders' ring. See `founding-scheme.ts`. */
  get foundedWith(): PlacementScheme {
    return this.#foundedWith;
  }

  /** Replays the log from another placement of the founders' ring. */
  refound(scheme: PlacementScheme): void {
    this.#foundedWith = scheme;
    this.#fold = new Fold(this.partitionCount, scheme);
    this.#refold(0);
  }

  /** Adds events. Returns those that were new. */
  addEvents(events: readonly MembershipEvent[]): readonly MembershipEvent[] {
    let changedAt = Number.POSITIVE_INFINITY;
    const added = events.filter((event) => {
      const location = this.history.add(event);
      if (location !== undefined) changedAt = Math.min(changedAt, location);
      return location !== undefined;
    });
    if (added.length > 0) this.#refold(changedAt);
    return added;
  }

  members(): readonly Member[] {
    return this.#members;
  }

  nodes(): readonly Member[] {
    return this.#nodes;
  }

  /** HOT PATH. Returns the ring. Throws if no founding member is known yet. */
  ring(): Ring {
    if (this.#ring === undefined) throw new Error('there is no ring without members');
    return this.#ring;
  }

  /** Looks up a current or former member. */
  find(id: NodeId): Member | undefined {
    return this.#folded.nodes.get(id)?.member;
  }

  /** The last known node at that address. One that is still in the cluster is preferred. */
  at(location: Omit<MemberAddress, 'port'>): Member | undefined {
    const isThere = (member: Member) => isSameAddress(member, location);
    const here = this.#nodes.find(isThere);
    if (here !== undefined) return here;
    for (const { member } of this.#folded.nodes.values()) if (isThere(member)) return member;
    return undefined;
  }

  stateOf(id: NodeId): MemberState {
    return this.#folded.nodes.get(id)?.state ?? 'joining';
  }

  /** Whether the node has left, or was forgotten or replaced, and has not joined again. */
  isRemoved(id: NodeId): boolean {
    const state = this.stateOf(id);
    return state === 'gone' || state === 'forgotten';
  }

  /** The latest event that removed the node, even if it has joined again since. */
  lastRemovalOf(id: NodeId): MembershipEvent | undefined {
    return this.history.events.findLast(({ content }) =>
      content?.kind === 'replace'
        ? content.replaced === id
        : (content?.kind === 'forget' || content?.kind === 'gone') && content.node === id,
    );
  }

  /** Computing a placement calls this for every node, so it uses a cached list of holders per partition. */
  holds(id: NodeId, partition: Partition, n: number): boolean {
    if (this.#holdersRevision !== this.ownerships.revision) {
      this.#holders.clear();
      this.#holdersRevision = this.ownerships.revision;
    }
    let holders = this.#holders.get(n);
    if (holders === undefined) {
      holders = this.#findHolders(n);
      this.#holders.set(n, holders);
    }
    return holders[partition]?.includes(id) === true;
  }

  #findHolders(n: number): NodeId[][] {
    const holders: NodeId[][] = Array.from({ length: this.partitionCount }, () => []);
    const presumed = new Set<NodeId>();
    for (const [id, { ownershipSince, isFounder }] of this.#folded.nodes) {
      const ownership = this.ownerships.get(id);
      if (ownership?.kind === 'declared') {
        if (ownership.version <= ownershipSince) continue;
        for (const partition of heldPartitions(ownership.classes, n)) holders[partition]?.push(id);
      } else if (ownership?.kind !== 'lost' && isFounder) {
        presumed.add(id);
      }
    }
    if (presumed.size === 0) return holders;
    const ring = this.#ringOfFounders();
    for (const [partition, held] of holders.entries()) {
      held.push(...ring.firstOf(partition as Partition, n).filter((id) => presumed.has(id)));
    }
    return holders;
  }

  #refold(changedAt: number): void {
    const { owners, cycle } = this.#folded;
    this.#folded = this.#fold.after(this.history.events, changedAt);
    this.#holders.clear();
    const members: Member[] = [];
    const leaving: Member[] = [];
    for (const { member, state } of this.#folded.nodes.values()) {
      if (state === 'member') members.push(member);
      else if (state === 'leaving') leaving.push(member);
    }
    members.sort(byId);
    leaving.sort(byId);
    if (this.#folded.owners !== owners || this.#folded.cycle !== cycle || !sameNodes(members, this.#members)) {
      this.#ring =
        members.length === 0 ? undefined : new Ring(this.#folded.owners, members.map(ringNodeOf), this.#folded.cycle);
      this.#members = members;
    }
    this.#nodes = leaving.length === 0 ? this.#members : [...this.#members, ...leaving];
    if (this.history.events[changedAt]?.dot.counter === 0) this.#foundersRing = undefined;
  }

  #ringOfFounders(): Ring {
    if (this.#foundersRing === undefined && this.history.events.at(-1)?.dot.counter === 0) {
      // The log has only founding events, so the current ring is the founders' ring.
      this.#foundersRing = this.ring();
    }
    if (this.#foundersRing === undefined) {
      const founders = foundersOf(this.history.events);
      const { owners, cycle } = new Fold(this.partitionCount, this.#foundedWith).after(
        this.history.events.filter(({ dot }) => dot.counter === 0),
        0,
      );
      this.#foundersRing = new Ring(owners, founders, cycle);
    }
    return this.#foundersRing;
  }
}

function byId(a: Member, b: Member): number {
  return a.id < b.id ? -1 : 1;
}

function sameNodes(a: readonly Member[], b: readonly Member[]): boolean {
  return a.length === b.length && a.every((member, at) => member === b[at]);
}
