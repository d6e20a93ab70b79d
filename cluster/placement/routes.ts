import { type Membership, machineOf } from '../membership/membership.js';
import type { PeerSet } from '../membership/peers.js';
import { Partitioner } from '../ring/partitioner.js';
import type { NodeId, Ring } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { sharedMachinesOf } from './machines.js';
import { assignRoles, isHolder, type Placement } from './placement.js';
import type { Target } from './target.js';

/** The partitions that this node serves, as a list and as a lookup table of 0 or 1 per partition. */
interface OwnedPartitions {
  readonly partitions: readonly Partition[];
  readonly flags: Uint8Array;
}

/**
 * HOT PATH (`placement`). The placement of each partition, with the connections to its nodes. Recomputed after each
 * change of the membership.
 */
export class Routes {
  readonly partitionCount: number;
  readonly #membership: Membership;
  readonly #selfId: NodeId;
  readonly #peers: Pick<PeerSet, 'get'>;
  readonly #targets = new Map<NodeId, Target>();
  /** Cache indexed by N and partition. Filled lazily, and cleared on each membership change. */
  #placements: ((Placement | undefined)[] | undefined)[] = [];
  /** Earlier placements, kept for reuse as long as only ownership has changed. */
  #previous: ((Placement | undefined)[] | undefined)[] = [];
  /** Indexed by N. */
  #own: (OwnedPartitions | undefined)[] = [];
  /** Maps each assignment of nodes to roles to its `Placement.group` number. */
  readonly #groups = new Map<string, number>();
  #ring: Ring;
  #zones: ReadonlyMap<NodeId, string | undefined> = new Map();
  #machines: ReadonlyMap<NodeId, string> = new Map();
  /** The nodes that requests can be routed to: this node and its peers. */
  #known: readonly NodeId[] = [];
  /** Nodes that are leaving, and so are off the ring, in the order of their ids. */
  #leaving: readonly NodeId[] = [];
  /** Whether every node on the ring is in `#known`. */
  #knowsRing = false;

  /** After a change of the membership, `peers` must be updated before this object. */
  constructor(
    membership: Membership,
    peers: Pick<PeerSet, 'get'>,
    readonly partitioner = new Partitioner(membership.ring().partitionCount),
  ) {
    this.#membership = membership;
    this.#selfId = membership.self.id;
    this.#peers = peers;
    this.#ring = membership.ring();
    this.partitionCount = this.#ring.partitionCount;
    membership.onChange(() => this.#changed());
    this.#changed();
  }

  get ring(): Ring {
    return this.#ring;
  }

  /** Which nodes serve the keys of the partition in keyspaces with N = `n`. */
  placement(partition: Partition, n: number): Placement {
    return this.#placements[n]?.[partition] ?? this.#cachePlacement(partition, n);
  }

  /** Every object that `placement` may return again. */
  cachedPlacements(): Placement[] {
    return [...this.#placements, ...this.#previous].flat().filter((placement) => placement !== undefined);
  }

  /**
   * The partitions that this node serves as a primary or receiver for keys with N = `n`, or whose keys it still holds.
   */
  own(n: number): readonly Partition[] {
    return (this.#own[n] ?? this.#findOwn(n)).partitions;
  }

  /** Whether the partition is among `own(n)`. With many nodes this is far cheaper than its placement. */
  isOwn(partition: Partition, n: number): boolean {
    return (this.#own[n] ?? this.#findOwn(n)).flags[partition] === 1;
  }

  /**
   * Whether this node is first in the preference list, and so leads the partition once it holds the data and is
   * eligible.
   */
  isFirst(partition: Partition): boolean {
    return this.#ring.firstOf(partition, 1)[0] === this.#selfId;
  }

  /** Whether the partition is moving, for any of these N. */
  isMoving(partition: Partition, ns: readonly number[]): boolean {
    return ns.some((n) => this.placement(partition, n).isMoving);
  }

  #changed(): void {
    const ring = this.#membership.ring();
    const members = new Set(this.#membership.members().map(({ id }) => id));
    const known = this.#membership.nodes().flatMap(({ id }) => (this.#isKnown(id) ? [id] : []));
    let isSame = ring === this.#ring && areEqual(known, this.#known);
    this.#zones = new Map(this.#membership.nodes().map(({ id, zone }) => [id, zone || undefined]));
    this.#machines = new Map(this.#membership.nodes().map((member) => [member.id, machineOf(member)]));
    for (const [id, { peer, zone, machine }] of this.#targets) {
      if (peer === this.#peers.get(id) && zone === this.#zones.get(id) && machine === this.#machines.get(id)) continue;
      this.#targets.delete(id);
      isSame = false;
    }
    this.#ring = ring;
    this.#known = known;
    this.#leaving = known.filter((id) => !members.has(id)).sort();
    this.#knowsRing = ring.preferenceList(0 as Partition).every((id) => known.includes(id));
    // Most changes affect only the ownership of a few partitions, so most placements can be reused.
    if (isSame) this.#savePlacements();
    else this.#previous = [];
    this.#placements = [];
    this.#own = [];
  }

  #savePlacements(): void {
    for (const [n, placements] of this.#placements.entries()) {
      if (placements === undefined) continue;
      const before = this.#previous[n] ?? [];
      this.#previous[n] = Object.assign(before, placements);
    }
  }

  #findOwn(n: number): OwnedPartitions {
    const partitions: Partition[] = [];
    const flags = new Uint8Array(this.partitionCount);
    for (let partition = 0 as Partition; partition < this.partitionCount; partition++) {
      if (!this.#isOwn(partition, n)) continue;
      partitions.push(partition);
      flags[partition] = 1;
    }
    const own = { partitions, flags };
    this.#own[n] = own;
    return own;
  }

  /** Equivalent to `Placement.isOwn`, because a node that holds or should hold the partition is never a fallback. */
  #isOwn(partition: Partition, n: number): boolean {
    if (!this.#knowsRing) return this.placement(partition, n).isOwn;
    if (!this.#known.includes(this.#selfId)) return false;
    const isWanted = this.#ring.firstOf(partition, n).includes(this.#selfId);
    return isWanted || this.#membership.holds(this.#selfId, partition, n);
  }

  #isKnown(id: NodeId): boolean {
    return id === this.#selfId || this.#peers.get(id) !== undefined;
  }

  #cachePlacement(partition: Partition, n: number): Placement {
    if (!(partition < this.partitionCount)) throw new RangeError(`there is no partition ${partition}`);
    const before = this.#previous[n]?.[partition];
    const isUnchanged = before !== undefined && this.#hasSameHolders(before, partition, n);
    const placement = isUnchanged ? before : this.#buildPlacement(partition, n);
    const placements = this.#placements[n] ?? [];
    placements[partition] = placement;
    this.#placements[n] = placements;
    return placement;
  }

  /** Whether the same nodes hold the partition as when the placement was made. */
  #hasSameHolders(placement: Placement, partition: Partition, n: number): boolean {
    return placement.targets.every(
      ({ id }, position) => this.#membership.holds(id, partition, n) === isHolder(placement, position),
    );
  }

  #buildPlacement(partition: Partition, n: number): Placement {
    const onRing = this.#ring.preferenceList(partition).filter((id) => this.#isKnown(id));
    const list = [...onRing, ...this.#leaving];
    const holds = (id: NodeId) => this.#membership.holds(id, partition, n);
    const { primaries, receivers, retiring, fallbacks, isMoving } = assignRoles(list, onRing.length, n, holds);
    const ids = [...primaries, ...receivers, ...retiring, ...fallbacks];
    const written = ids.length - fallbacks.length;
    const ownPosition = ids.indexOf(this.#selfId);
    const targets = ids.map((id) => this.#target(id));
    return {
      partition,
      targets,
      n: primaries.length,
      receivers: receivers.length,
      retiring: retiring.length,
      written,
      ownPosition,
      isPrimary: ownPosition >= 0 && ownPosition < primaries.length,
      isOwn: ownPosition >= 0 && ownPosition < written,
      isMoving,
      group: this.#groupOf(primaries, receivers, retiring),
      sharedMachines: sharedMachinesOf(targets, primaries.length),
      ledAt: 0,
      ledSinceUs: 0,
    };
  }

  #groupOf(...roles: readonly (readonly NodeId[])[]): number {
    const name = roles.map((ids) => ids.toSorted().join(' ')).join('|');
    const group = this.#groups.get(name) ?? this.#groups.size;
    this.#groups.set(name, group);
    return group;
  }

  #target(id: NodeId): Target {
    const known = this.#targets.get(id);
    if (known !== undefined) return known;
    const target = { id, peer: this.#peers.get(id), zone: this.#zones.get(id), machine: this.#machines.get(id) };
    this.#targets.set(id, target);
    return target;
  }
}

function areEqual(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, at) => id === b[at]);
}
