/** The state of the links, as shown to operators. */

import type { SiteId } from '../versioning/actor.js';
import { currentHomes } from './homes.js';
import { SILENCE_MS } from './limits.js';
import type { LostLink } from './lost-link-text.js';
import type { Mesh } from './mesh.js';
import type { Reports } from './reports.js';
import type { Sender, SenderStats } from './sender.js';
import type { SiteNode } from './site-node.js';
import { NOT_UPGRADED } from './upgrade-stage.js';

/** The times describe the whole site, and are undefined until they are known. The counts describe this node. */
export interface LinkStatus extends Readonly<SenderStats> {
  readonly name: string;
  readonly state: 'live' | 'catching-up' | 'down' | 'refused';
  readonly reason?: string;
  readonly lagOutMs: number | undefined;
  readonly lagInMs: number | undefined;
  /** The age of the last exchange that has covered all partitions. */
  readonly verifiedAgoMs: number | undefined;
  /** How far the other site's wall clock is ahead, at least. Negative if it is behind. */
  readonly skewMs: number | undefined;
  readonly dirtyPartitions: number;
  /** Whether the link is refused, because this site has not finished its upgrade to release 1.1.0. */
  readonly delaysUpgrade: boolean;
}

export interface SiteOverview {
  readonly name: string;
  readonly number: number;
  readonly logBytesMax: number;
  /** Deleted data that is kept for other sites, at the node that is closest to its limit. */
  readonly retainedBytes: number;
  readonly retainBytesMax: number;
  /** The addresses of this site's nodes whose writes the lag cannot count. */
  readonly silentNodes: readonly string[];
  /** Prefixes are binary strings. `site` is empty while a home is being cleared. */
  readonly homes: readonly { readonly prefix: string; readonly site: string; readonly isMoving: boolean }[];
  readonly removedBy: readonly string[];
  readonly lostLinks: readonly LostLink[];
}

export function linkStatus(
  { hybridClock, registry }: SiteNode,
  mesh: Mesh,
  reports: Reports,
  { dirty, progress, site, skewMs, stats }: Sender,
): LinkStatus {
  const ageMs = (time: number): number | undefined =>
    time === 0 ? undefined : Math.max(0, Math.round(hybridClock.ageMs(time)));
  const [lagOutMs, lagInMs] = [ageMs(progress.sent), ageMs(progress.received)];
  const isLive = dirty.size === 0 && [lagOutMs, lagInMs].every((ms) => ms !== undefined && ms < SILENCE_MS);
  const common = {
    ...stats,
    name: registry.links.get(site)?.name ?? site,
    lagOutMs,
    lagInMs,
    verifiedAgoMs: ageMs(reports.verifiedAt(site)),
    skewMs,
    dirtyPartitions: dirty.size,
    delaysUpgrade: mesh.failures.get(site)?.reason === NOT_UPGRADED,
  };
  if (mesh.reaches(site)) return { ...common, state: isLive ? 'live' : 'catching-up' };
  return { ...common, state: 'down', ...mesh.failures.get(site) };
}

export function siteOverview(
  { membership, options, registry, site }: SiteNode,
  mesh: Mesh,
  reports: Reports,
): SiteOverview {
  const { state } = registry;
  const nameOf = (id: SiteId): string => state.table.get(id)?.name ?? '';
  // A new site may have the name of a removed one, but does not inherit its homes.
  const homeName = (id: SiteId): string =>
    nameOf(id) + (id !== state.id && state.table.get(id)?.isRemoved ? ' (removed)' : '');
  const silent = membership.nodes().filter(({ id }) => site.isLinked && reports.silentNodes.includes(id));
  return {
    name: nameOf(state.id) || options.name,
    number: site.number,
    logBytesMax: options.logBytesMax,
    ...reports.retention(),
    silentNodes: silent.map(({ host, port }) => `${host}:${port}`),
    homes: currentHomes(state).map(([prefix, home]) => ({
      prefix,
      site: homeName(home.site),
      isMoving: !home.isActive,
    })),
    removedBy: state.removedBy.filter((id) => !state.table.get(id)?.isRemoved).map(nameOf),
    lostLinks: mesh.lostLinks.current(),
  };
}
