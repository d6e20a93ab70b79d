/** Parses `INFO sites`. */
import { type InfoFields, numberOf, readPairs } from '../../client/info-text.js';
import { prefixOf } from './differences.js';
import type { SiteStatus } from './status-fields.js';

/** Returns undefined if the cluster has no links, and has lost none. */
export function siteIn(info: InfoFields): SiteStatus | undefined {
  const lines = (field: RegExp): ReadonlyMap<string, string>[] =>
    [...info].filter(([name]) => field.test(name)).map(([, value]) => readPairs(value));
  const list = (field: string): string[] => info.get(field)?.split(',').filter(Boolean) ?? [];
  const links = lines(/^site_link\d+$/).map((pairs) => ({
    name: pairs.get('name') ?? '',
    state: pairs.get('state') ?? '',
    reason: pairs.get('reason') || null,
    lagOutMs: numberOf(pairs.get('lag_out_ms')) ?? null,
    lagInMs: numberOf(pairs.get('lag_in_ms')) ?? null,
    verifiedAgoMs: numberOf(pairs.get('verified_ms_ago')) ?? null,
    skewMs: numberOf(pairs.get('skew_ms')) ?? null,
  }));
  const lostLinks = lines(/^site_lost_link\d+$/).map((pairs) => ({
    site: pairs.get('site') ?? '',
    knownAs: pairs.get('known_as') ?? '',
  }));
  if (links.length + lostLinks.length === 0) return undefined;
  return {
    name: info.get('site_name') ?? '',
    links: links.sort((a, b) => a.name.localeCompare(b.name, 'en')),
    homes: lines(/^site_home\d+$/).map((pairs) => ({
      prefix: prefixOf(pairs.get('prefix') ?? ''),
      site: pairs.get('site') ?? '',
      isMoving: pairs.get('moving') === '1',
    })),
    retainedBytes: numberOf(info.get('site_retained_bytes')) ?? 0,
    retainBytesMax: numberOf(info.get('site_retain_bytes_max')) ?? 0,
    silentNodes: list('site_silent_nodes'),
    removedBy: list('site_removed_by'),
    lostLinks,
  };
}
