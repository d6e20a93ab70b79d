/** The zone arithmetic of `write-zones`. A node without a zone could be anywhere, so it never counts as one. */
import type { NodeId } from '../ring/ring.js';
import type { KeyspaceRow } from './keyspaces/keyspaces.js';
import type { Placement } from './placement.js';
import { isReachable, type Target } from './target.js';

export function zoneOf({ targets }: Placement, id: NodeId): string | undefined {
  return targets.find((target) => target.id === id)?.zone;
}

export function countZones(targets: readonly Target[]): number {
  const zones = new Set(targets.map(({ zone }) => zone));
  zones.delete(undefined);
  return zones.size;
}

/**
 * The number of zones that can acknowledge a write. A fallback counts only for a primary of its own zone. Receivers and
 * retiring holders count too, because all primaries of a moving partition can be in one zone.
 */
export function writableZones(
  { targets, n, written }: Placement,
  { sloppy }: Pick<KeyspaceRow, 'sloppy'>,
  isUp: (target: Target) => boolean = isReachable,
): number {
  const isCovered = (target: Target, position: number): boolean =>
    isUp(target) || (sloppy && position < n && targets.some((other) => other.zone === target.zone && isUp(other)));
  return countZones(targets.slice(0, written).filter(isCovered));
}

/** Whether the primaries among `holders` span enough zones for a former replica to delete its rows. */
export function spanWriteZones(
  { targets, n }: Placement,
  { writeZones }: KeyspaceRow,
  holders: readonly { readonly id: NodeId }[],
): boolean {
  if (writeZones === undefined) return true;
  const primaries = targets.slice(0, n);
  const holding = primaries.filter(({ id }) => holders.some((holder) => holder.id === id));
  return countZones(holding) >= Math.min(writeZones, countZones(primaries));
}

/**
 * Whether every majority of `voterCount` voters spans `needed` zones. `zones` has an entry for each voter that is still
 * in the cluster.
 */
export function majoritiesSpan(needed: number, voterCount: number, zones: readonly (string | undefined)[]): boolean {
  const sizeOf = (zone: string | undefined): number => zones.filter((each) => each === zone).length;
  const sizes = [...new Set(zones)].flatMap((zone) => (zone === undefined ? [] : sizeOf(zone))).sort((a, b) => b - a);
  const inFewerZones = sizes.slice(0, needed - 1).reduce((sum, size) => sum + size, sizeOf(undefined));
  return 2 * inFewerZones <= voterCount;
}
