/**
 * Bounds the per-actor totals of a number that several sites increment. A single cluster starts a new epoch when there
 * are too many actors, which would discard the concurrent increments of other sites. Instead, each site *compacts* its
 * own totals: it moves those of its oldest actors into one total, stored under the site's id. Pure.
 *
 * ```
 *   groups:  G u32 | G × (site id 8 bytes | compacted up to u64 | A u32 | A × (actor 8 bytes | rank u64))    ordered by id
 * ```
 *
 * Sites never compact each other's totals, so no cut between sites loses an increment. A network partition within a
 * site can lose the increments of an actor that the other side compacts meanwhile.
 */

import { type Codec, fieldsOf, hexOf, mapOf, U64 } from '../../bytes/codecs.js';
import type { SiteId } from '../actor.js';
import { ACTOR_BYTES, type ActorId } from '../actor.js';

interface SiteGroup {
  /** The totals of actors up to this rank are part of the site's compacted total. */
  readonly compactedUpTo: number;
  /** The order in which the remaining actors first incremented the number. */
  readonly ranks: ReadonlyMap<ActorId, number>;
}

export type SiteGroups = ReadonlyMap<SiteId, SiteGroup>;

export interface Grouped<Total> {
  readonly totals: ReadonlyMap<ActorId, Total>;
  readonly groups?: SiteGroups | undefined;
}

/** A full group compacts its older half. */
export const GROUP_ACTORS_MAX = 16;

const ACTOR = hexOf(ACTOR_BYTES) as Codec<ActorId>;

function byActor<V>(value: Codec<V>): Codec<ReadonlyMap<ActorId, V>> {
  const { write, read } = mapOf(ACTOR, value);
  return { read, write: (to, map) => write(to, new Map([...map].sort(([a], [b]) => (a < b ? -1 : 1)))) };
}

export const SITE_GROUPS: Codec<SiteGroups> = byActor(fieldsOf<SiteGroup>({ compactedUpTo: U64, ranks: byActor(U64) }));

/** Commutative, associative and idempotent. */
export function joinGroups(a: SiteGroups | undefined, b: SiteGroups | undefined): SiteGroups | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const joined = new Map(a);
  for (const [site, theirs] of b) {
    const ours = a.get(site) ?? theirs;
    const compactedUpTo = Math.max(ours.compactedUpTo, theirs.compactedUpTo);
    const ranks = new Map<ActorId, number>();
    for (const [actor, rank] of [...ours.ranks, ...theirs.ranks]) {
      if (rank > (ranks.get(actor) ?? compactedUpTo)) ranks.set(actor, rank);
    }
    joined.set(site, { compactedUpTo, ranks });
  }
  return joined;
}

/** Returns a number's totals, without those that a later compaction in `joined` includes. */
export function currentTotals<Total>(number: Grouped<Total>, joined: SiteGroups | undefined): Map<ActorId, Total> {
  const totals = new Map(number.totals);
  for (const [site, { compactedUpTo, ranks }] of number.groups ?? []) {
    const latest = joined?.get(site)?.compactedUpTo ?? 0;
    if (latest > compactedUpTo) totals.delete(site);
    for (const [actor, rank] of ranks) if (rank <= latest) totals.delete(actor);
  }
  return totals;
}

/** Returns actors that a site's group has admitted with or after its last compaction. */
export function actorsSinceCompaction(groups: SiteGroups, site: SiteId): ActorId[] {
  const { compactedUpTo = 0, ranks = [] } = groups.get(site) ?? {};
  return [...ranks].flatMap(([actor, rank]) => (rank > compactedUpTo + GROUP_ACTORS_MAX / 2 ? actor : []));
}
