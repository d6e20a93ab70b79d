/** `INFO sites`: the links to other sites, and the homes of key prefixes. */
import type { LinkStatus, SiteOverview } from '../../../cluster/sites/status.js';
import type { InfoField, InfoSection } from './info-section.js';
import { fieldNameOf } from './info-stats.js';

export function siteFields(site: SiteOverview, links: readonly LinkStatus[]): InfoField[] {
  const identity: InfoField[] = [
    ['site_name', site.name],
    ['site_links', links.length],
    ['site_removed_by', site.removedBy.join(',')],
    ...site.lostLinks.map(
      (link, at): InfoField => [`site_lost_link${at}`, `site=${link.site},known_as=${link.knownAs}`],
    ),
  ];
  if (links.length === 0) return identity;
  return [
    ...identity,
    ['site_number', site.number],
    ['site_log_bytes_max', site.logBytesMax],
    ['site_retained_bytes', site.retainedBytes],
    ['site_retain_bytes_max', site.retainBytesMax],
    ['site_silent_nodes', site.silentNodes.join(',')],
    ...links.map((link, at): InfoField => [`site_link${at}`, linkText(link)]),
    ...site.homes.map(
      (home, at): InfoField => [
        `site_home${at}`,
        `prefix=${fieldNameOf(home.prefix).replaceAll(',', '%2C')},site=${home.site},moving=${Number(home.isMoving)}`,
      ],
    ),
  ];
}

function linkText(link: LinkStatus): string {
  // Not -1 or an empty value, which would pass a check that the lag is below a limit.
  const time = (ms: number | undefined): number | string => (ms === undefined ? 'unknown' : Math.round(ms));
  return [
    `name=${link.name}`,
    `state=${link.state}`,
    `lag_out_ms=${time(link.lagOutMs)}`,
    `lag_in_ms=${time(link.lagInMs)}`,
    `verified_ms_ago=${time(link.verifiedAgoMs)}`,
    `skew_ms=${time(link.skewMs)}`,
    `dirty_partitions=${link.dirtyPartitions}`,
    `log_bytes=${link.logBytes}`,
    `rows_sent=${link.rowsSent}`,
    `bytes_sent=${link.bytesSent}`,
    `rows_refused=${link.rowsRefused}`,
    `rows_received=${link.rowsReceived}`,
    `reason=${(link.reason ?? '').replaceAll(',', ';').replaceAll(/[\r\n]/g, ' ')}`,
  ].join(',');
}

export const sitesSection: InfoSection = {
  name: 'sites',
  isDefault: true,
  isRelevant: ({ node: { sites } }) => sites !== undefined && (sites.isLinked || sites.overview().lostLinks.length > 0),
  fields: ({ node: { sites } }) => (sites ? siteFields(sites.overview(), sites.status()) : []),
};
