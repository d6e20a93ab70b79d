import { areIndependent, type Copy, machineOfTarget } from '../placement/machines.js';
import { type Placement, roleAt } from '../placement/placement.js';
import { countReachable, type Target } from '../placement/target.js';
import { zoneOf } from '../placement/zones.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';

/** Assigns fallbacks to the primaries that they replace in one put (Dynamo §4.6). Each fallback counts once. */
export class Fallbacks {
  /** Maps each fallback to the primary that it replaces. */
  readonly primaryOf = new Map<NodeId, NodeId>();
  /** The assignments that `takeForMachine` has made. */
  readonly #tried = new Set<string>();

  constructor(
    private readonly placement: Placement,
    private readonly needsZones: boolean,
  ) {}

  /** Assigns the next reachable fallback to `primary`. Returns undefined if none is left. */
  take(primary: NodeId): Peer | undefined {
    const { targets, written } = this.placement;
    const isFree = ({ id, peer }: Target, position: number): boolean =>
      position >= written && peer?.reachable() === true && !this.primaryOf.has(id);
    const fallback = this.needsZones ? this.#chooseByZone(primary, targets.filter(isFree)) : targets.find(isFree);
    if (fallback !== undefined) this.primaryOf.set(fallback.id, primary);
    return fallback?.peer;
  }

  /**
   * Assigns a fallback, even a used one, to one of the `missed` primaries, so that its copy is independent of one of
   * `copies`. Failing that, it takes one on the primary's own machine, of which two are independent. No request may be
   * in flight.
   */
  takeForMachine(missed: readonly NodeId[], copies: readonly Copy[]): { peer: Peer; primary: NodeId } | undefined {
    const { targets, written } = this.placement;
    const candidates = targets.slice(written).flatMap((fallback) =>
      targets.flatMap((primary) => {
        const [{ peer }, name] = [fallback, `${fallback.id} ${primary.id}`];
        if (peer?.reachable() !== true || !missed.includes(primary.id) || this.#tried.has(name)) return [];
        return {
          peer,
          primary: primary.id,
          name,
          machine: machineOfTarget(fallback),
          destination: machineOfTarget(primary),
        };
      }),
    );
    const hasCopyOn = (machine: string): boolean =>
      copies.some((copy) => copy.machine === machine && copy.destination === machine);
    const chosen =
      candidates.find((candidate) => copies.some((copy) => areIndependent(candidate, copy))) ??
      candidates.find(({ machine, destination }) => machine === destination && !hasCopyOn(machine));
    if (chosen === undefined) return undefined;
    this.#tried.add(chosen.name);
    this.primaryOf.set(chosen.peer.id, chosen.primary);
    return chosen;
  }

  /** Prefers the primary's zone, and leaves a fallback of another zone to a primary that is down there. */
  #chooseByZone(primary: NodeId, free: readonly Target[]): Target | undefined {
    const own = zoneOf(this.placement, primary);
    const covered = [...this.primaryOf.values()];
    const waiting = unreachablePrimaries(this.placement).filter(({ id }) => !covered.includes(id));
    return (
      free.find(({ zone }) => zone === own) ?? free.find(({ zone }) => waiting.every((other) => other.zone !== zone))
    );
  }
}

/**
 * The primary for which this node acts as a fallback: an unreachable one, if possible in its zone or on its machine, or
 * else the first.
 */
export function primaryCoveredLocally(placement: Placement, needsZones: boolean): NodeId | undefined {
  const { targets, ownPosition } = placement;
  const down = unreachablePrimaries(placement);
  const sameZone = needsZones ? down.find(({ zone }) => zone === targets[ownPosition]?.zone) : undefined;
  const { machine } = targets[ownPosition] ?? {};
  const sameMachine = placement.sharedMachines && down.find((primary) => primary.machine === machine);
  return (sameZone ?? sameMachine ?? down.at(0) ?? targets.at(0))?.id;
}

function unreachablePrimaries({ targets, n }: Placement): Target[] {
  return targets.slice(0, n).filter(({ peer }) => peer?.reachable() === false);
}

/**
 * Whether the local replica counts towards R. It does if this node is a primary, a retiring holder (which receives
 * every put), or a fallback for an unreachable primary. Otherwise the request was misrouted, and the replica lacks
 * recent writes.
 */
export function localReplicaCounts(placement: Placement): boolean {
  const { isPrimary, isOwn, n, ownPosition, targets } = placement;
  if (isPrimary || (isOwn && roleAt(placement, ownPosition) === 'retiring')) return true;
  return countReachable(targets, 0, n) < n;
}

/**
 * Whether a fallback's object is so old that the primaries may since have deleted the key and reaped its tombstone.
 * Sending it to them would resurrect the key. The orphan sweep handles objects that they lack for other reasons.
 */
export function mayBeReaped(node: ReadDependencies, copy: ObjectBytes): boolean {
  return node.hybridClock.ageMs(highestCounter(copy)) > node.strayCopyMaxMs;
}
