/** Merges the scan pages that several replicas returned for a partition. Pure functions. */
import type { ScanPage, ScanRow } from './page.js';

/** One node's page. `role` returns that node's role in the given key's keyspace. */
export interface ReceivedPage {
  readonly page: ScanPage;
  readonly role: (key: string) => HolderRole;
}

/**
 * A fallback may hold a key whose tombstone the primaries have reaped, so it is not trusted alone. Nodes with role
 * `none` are ignored.
 */
export type HolderRole = 'primary' | 'fallback' | 'none';

/** `isCertain` is false if the replicas disagree. A read must then decide whether the key exists. */
export interface MergedKey {
  readonly hash: number;
  readonly key: string;
  readonly isCertain: boolean;
}

export interface MergedPage {
  /** Keys that exist or may exist, in hash order. */
  readonly keys: readonly MergedKey[];
  /** Number of distinct keys the replicas reported, or with a filter, the most that one of them examined. */
  readonly examined: number;
  /** Highest hash that the page covers. */
  readonly upTo: number;
}

interface Tally {
  readonly hash: number;
  /** Whether any replica reports the key as live. */
  live: boolean;
  /** Number of primaries that report the key as live. */
  livePrimaries: number;
}

/**
 * Merges keys up to the highest hash that all pages cover. A key is uncertain unless all responding primaries report
 * it, since one may have seen its deletion.
 */
export function mergePages(received: readonly ReceivedPage[]): MergedPage {
  const upTo = Math.min(...received.map(({ page }) => page.upTo));
  const tallies = new Map<string, Tally>();
  for (const { page, role } of received) {
    for (const row of page.rows) {
      if (row.hash > upTo) break;
      count(tallies, row, role(row.key));
    }
  }
  const keys: MergedKey[] = [];
  for (const [key, { hash, live, livePrimaries }] of tallies) {
    if (live)
      keys.push({
        hash,
        key,
        isCertain:
          livePrimaries === received.length || (livePrimaries > 0 && livePrimaries === primariesFor(key, received)),
      });
  }
  keys.sort((a, b) => a.hash - b.hash || (a.key < b.key ? -1 : 1));
  return { keys, examined: Math.max(tallies.size, ...received.map(({ page }) => page.examined ?? 0)), upTo };
}

/**
 * Like `mergePages`, but keeps only keys that may have siblings, for a read to decide. That includes keys whose
 * replicas hold different writes, because no replica has both values until the first read or repair.
 */
export function siblingCandidates(received: readonly ReceivedPage[]): MergedPage {
  const agreed = new Map<string, string>();
  for (const { page } of received) {
    for (const { key, version = '' } of page.rows)
      agreed.set(key, (agreed.get(key) ?? version) === version ? version : '');
  }
  const merged = mergePages(received);
  const candidates = merged.keys.filter(({ key }) => agreed.get(key) === '');
  return { ...merged, keys: candidates.map((key) => ({ ...key, isCertain: false })) };
}

function primariesFor(key: string, received: readonly ReceivedPage[]): number {
  return received.filter(({ role }) => role(key) === 'primary').length;
}

function count(tallies: Map<string, Tally>, row: ScanRow, role: HolderRole): void {
  if (role === 'none') return;
  const known = tallies.get(row.key);
  const tally = known ?? { hash: row.hash, live: false, livePrimaries: 0 };
  if (known === undefined) tallies.set(row.key, tally);
  tally.live ||= row.isLive;
  if (row.isLive && role === 'primary') tally.livePrimaries++;
}
