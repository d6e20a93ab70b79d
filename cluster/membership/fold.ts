/**
 * Replays the membership log to compute the members and token owners. The result depends only on the events in dot
 * order, so nodes with the same log have the same ring, in whatever order the events arrived.
 */
import { claim } from '../ring/claim.js';
import { arrangeCycle, updateCycle } from '../ring/cycle.js';
import { replaceNode } from '../ring/replace-node.js';
import type { NodeId, PlacementScheme, RingNode } from '../ring/ring.js';
import type { EventContent, MembershipEvent } from './event.js';
import { FOLD_STRIDE, RECENT_FOLDS } from './limits.js';
import { type Member, type MemberState, ringNodeOf } from './membership.js';

/** The state of one node according to the events. */
export interface FoldedNode {
  readonly member: Member;
  readonly state: Exclude<MemberState, 'joining'>;
  /** Whether the node is a founder and has been a member ever since. */
  readonly isFounder: boolean;
  /** The counter at which the node joined or was declared dead. Its older ownership declarations are ignored. */
  readonly ownershipSince: number;
}

/** The members and the holders of tokens after some number of events. */
export interface Folded {
  readonly nodes: ReadonlyMap<NodeId, FoldedNode>;
  /** The holder of each partition's token. Empty while there is no member. */
  readonly owners: readonly NodeId[];
  /** The order of the members under neighbour placement. Undefined while the replicas are scattered. */
  readonly cycle?: readonly NodeId[] | undefined;
}

/** Replays the log incrementally from cached snapshots, since new events mostly arrive at the end. */
export class Fold {
  /** Snapshots of the state after `count` events, in ascending order. */
  readonly #snapshots: { readonly count: number; readonly folded: Folded }[] = [];

  constructor(
    private readonly partitionCount: number,
    private readonly foundedWith: PlacementScheme,
  ) {}

  /**
   * Returns the state after applying all `events`. Events before index `changedAt` must be unchanged since the previous
   * call.
   */
  after(events: readonly MembershipEvent[], changedAt: number): Folded {
    while ((this.#snapshots.at(-1)?.count ?? 0) > changedAt) this.#snapshots.pop();
    const start = this.#snapshots.at(-1);
    let at = start?.count ?? 0;
    const step = new Step(this.partitionCount, start?.folded);
    if (at === 0) at = step.addFounders(events, this.foundedWith);
    for (; at < events.length; at++) {
      const content = events[at]?.content;
      if (content !== undefined) step.apply(content, events[at]?.dot.counter ?? 0);
      const count = at + 1;
      if (count % FOLD_STRIDE === 0 || events.length - count < RECENT_FOLDS) this.#snapshot(count, step.folded());
    }
    this.#pruneSnapshots(events.length);
    return step.folded();
  }

  #snapshot(count: number, folded: Folded): void {
    this.#snapshots.push({ count, folded });
  }

  /** Drops old snapshots, except one every `FOLD_STRIDE` events. */
  #pruneSnapshots(length: number): void {
    const kept = this.#snapshots.filter(({ count }) => count % FOLD_STRIDE === 0 || length - count < RECENT_FOLDS);
    this.#snapshots.splice(0, this.#snapshots.length, ...kept);
  }
}

class Step {
  readonly #partitionCount: number;
  readonly #nodes: Map<NodeId, FoldedNode>;
  #owners: readonly NodeId[];
  #cycle: readonly NodeId[] | undefined;

  constructor(partitionCount: number, start: Folded | undefined) {
    this.#partitionCount = partitionCount;
    this.#nodes = new Map(start?.nodes);
    this.#owners = start?.owners ?? [];
    this.#cycle = start?.cycle;
  }

  folded(): Folded {
    return { nodes: new Map(this.#nodes), owners: this.#owners, cycle: this.#cycle };
  }

  /** Adds all founders at once, because their order must not matter. Returns the number of events consumed. */
  addFounders(events: readonly MembershipEvent[], scheme: PlacementScheme): number {
    let count = 0;
    for (const { dot, content } of events) {
      if (dot.counter > 0) break;
      count++;
      if (content?.kind !== 'found') continue;
      const { node, member } = content;
      this.#nodes.set(node, { member, state: 'member', isFounder: true, ownershipSince: 0 });
    }
    if (this.#nodes.size > 0) this.#claim();
    if (scheme === 'neighbours') this.#arrange();
    return count;
  }

  apply(content: EventContent, counter: number): void {
    switch (content.kind) {
      // Founding events are valid only at the start of the log.
      case 'found':
      case 'rule':
        return;
      case 'join':
        this.#join(content.member, counter);
        this.#claim();
        return;
      case 'replace':
        this.#replace(content.member, content.replaced, counter);
        return;
      // This also applies to a node that left before learning that it was forgotten: it still has data to hand off.
      case 'leave':
        this.#endMembership(content.node, 'leaving');
        return;
      case 'gone':
        this.#endMembership(content.node, 'gone');
        return;
      case 'forget':
        this.#endMembership(content.node, 'forgotten', counter);
        return;
      case 'update':
        this.#update(content.member);
        return;
      case 'machine':
        this.#amend(content.node, { machine: content.machine || undefined });
        return;
      // The tokens stay with their owners, because preference lists skip nodes that share a machine.
      case 'spread':
        for (const [id, { member }] of this.#nodes) this.#amend(id, { ringMachine: member.machine });
        if (this.#cycle !== undefined) this.#arrange();
        return;
      case 'neighbours':
        this.#arrange();
    }
  }

  #join(member: Member, counter: number): void {
    this.#nodes.set(member.id, { member, state: 'member', isFounder: false, ownershipSince: counter });
  }

  #replace(replacement: Member, replaced: NodeId, counter: number): void {
    const old = this.#nodes.get(replaced);
    this.#join(replacement, counter);
    if (old === undefined || replaced === replacement.id || this.#owners.length === 0) {
      this.#claim();
      return;
    }
    this.#nodes.set(replaced, { ...old, state: 'forgotten', isFounder: false, ownershipSince: counter });
    this.#owners = replaceNode(
      this.#partitionCount,
      this.#members(),
      this.#owners,
      ringNodeOf(old.member),
      replacement,
    );
    this.#cycle &&= updateCycle(this.#cycle, this.#members());
  }

  /** Ends the membership of a node, unless it is the only member. */
  #endMembership(id: NodeId, state: FoldedNode['state'], voidSince?: number): void {
    const entry = this.#nodes.get(id);
    if (entry === undefined) return;
    const isMember = entry.state === 'member';
    if (isMember && this.#members().length === 1) return;
    const isFounder = entry.isFounder && voidSince === undefined;
    this.#nodes.set(id, { ...entry, state, isFounder, ownershipSince: voidSince ?? entry.ownershipSince });
    if (isMember) this.#claim();
  }

  #update(member: Member): void {
    const entry = this.#nodes.get(member.id);
    if (entry === undefined) return;
    this.#amend(member.id, member);
    const { zone, weight } = entry.member;
    if (entry.state !== 'member' || (zone === member.zone && weight === member.weight)) return;
    if (zone !== member.zone) this.#cycle = this.#cycle?.filter((id) => id !== member.id);
    this.#claim();
    // Founders may name their zones one by one. The cycle can alternate them once the last is known.
    const isLastZone = zone === '' && zone !== member.zone && this.#members().every((node) => node.zone !== '');
    if (isLastZone && this.#cycle !== undefined) this.#arrange();
  }

  #amend(id: NodeId, fields: Partial<Member>): void {
    const entry = this.#nodes.get(id);
    if (entry !== undefined) this.#nodes.set(id, { ...entry, member: { ...entry.member, ...fields } });
  }

  #members(): RingNode[] {
    const members: RingNode[] = [];
    for (const { member, state } of this.#nodes.values()) if (state === 'member') members.push(ringNodeOf(member));
    return members;
  }

  #claim(): void {
    const previous = this.#owners.length === 0 ? undefined : this.#owners;
    this.#owners = claim(this.#partitionCount, this.#members(), previous);
    this.#cycle &&= updateCycle(this.#cycle, this.#members());
  }

  #arrange(): void {
    this.#cycle = arrangeCycle(this.#members(), this.#cycle);
  }
}
