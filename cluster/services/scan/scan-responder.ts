/** Serves scan queries from the local replica, for peers and for this node. */

import type { KeyGlob } from '../../bytes/glob.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import type { World } from '../../ports/world.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { QueryResponder } from '../../wire/queries.js';
import { isVisible, nameFilterOf } from './key-filter.js';
import type { HashedKey, KeyRun, KeyWindow } from './key-window.js';
import {
  EXAMINED_MIN,
  EXAMINED_PER_KEY_MAX,
  RESPONSE_BYTES,
  RESPONSE_WAIT_MS,
  SKIPS_PER_PAGE,
  STORE_READS_MAX,
} from './limits.js';
import { decodeScanQuery, encodeScanResponse, type ScanPage, type ScanQuery, type ScanRow } from './page.js';
import { HASH_MAX, type ScanPosition } from './scan-position.js';
import { versionOf } from './siblings.js';
import type { KeyWindows } from './windows.js';

/** Encoded size of a row, excluding its key. */
const ROW_BYTES = 13;
const NOTHING = Buffer.alloc(0);

export class ScanResponder {
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly replica: Replica,
    private readonly keyspaces: Keyspaces,
    private readonly routes: Pick<Routes, 'partitionCount' | 'placement'>,
    private readonly windows: KeyWindows,
  ) {}

  /** Answers `QUERY_KIND.scan`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const query = decodeScanQuery(body, this.routes.partitionCount);
    if (query === undefined) respond(NOTHING);
    else void this.pages(query, true).then((pages) => respond(encodeScanResponse(pages, query)));
  };

  /**
   * Returns one page per position, undefined where the local replica is unreadable or does not serve the partition.
   * Never rejects.
   */
  async pages(query: ScanQuery, isForPeer = false): Promise<(ScanPage | undefined)[]> {
    const { db, positions, filter } = query;
    const names = filter && nameFilterOf(filter);
    const pages: (ScanPage | undefined)[] = [];
    let deadline: Deadline | undefined;
    let bytesLeft = RESPONSE_BYTES;
    for (const position of positions) {
      if (!this.#serves(position.partition, isForPeer)) {
        pages.push(undefined);
        continue;
      }
      if (this.replica.counts.hasNoLiveKeys(db, position.partition)) {
        this.windows.dropAll(db, position.partition);
        pages.push({ rows: [], upTo: HASH_MAX });
        continue;
      }
      let window: KeyWindow | 'late' | undefined =
        bytesLeft > 0 ? this.windows.find(db, position, names?.prefix) : 'late';
      if (window === undefined) {
        deadline ??= new Deadline(this.world.timers);
        window = await Promise.race([this.windows.build(db, position, names?.prefix), deadline.passed]);
        // Wait out the deadline, so that the requester does not retry in a tight loop.
        if (window === 'late') await deadline.passed;
      }
      // The build may have met damage.
      if (!this.#serves(position.partition, isForPeer)) window = undefined;
      if (window === undefined || window === 'late') {
        pages.push(window && { rows: [], upTo: position.after });
        continue;
      }
      const page = await this.#page(query, position, window, names?.matches);
      for (const { key, version = '' } of page?.rows ?? []) bytesLeft -= ROW_BYTES + key.length + version.length;
      pages.push(page);
    }
    deadline?.stop();
    return pages;
  }

  /**
   * A damaged replica would omit keys, so it serves only scans that read all other replicas too. If it is the only one,
   * it serves this node's clients, so that they can save the other keys. `INFO health` tells them of the damage.
   */
  #serves(partition: Partition, isForPeer: boolean): boolean {
    const { keyspaces, replica, routes } = this;
    if (!replica.serves(partition)) return false;
    if (!replica.damage.has(partition)) return true;
    const replicas = (n: number): number => routes.placement(partition, n).n;
    if (keyspaces.ns.some((n) => replicas(n) <= 1)) return !isForPeer;
    return keyspaces.rows().some(({ n, r }) => r >= replicas(n));
  }

  /** Builds a page. The window may list deleted keys, which yield no rows, so more than `count` keys may be checked. */
  async #page(
    query: ScanQuery,
    { partition, after }: ScanPosition,
    window: KeyWindow,
    matches: KeyGlob | undefined,
  ): Promise<ScanPage | undefined> {
    const count = query.rows;
    const rows: ScanRow[] = [];
    const examinedMax = matches
      ? Math.max(count * EXAMINED_PER_KEY_MAX, EXAMINED_MIN)
      : Math.max(count, SKIPS_PER_PAGE);
    let [upTo, examined] = [after, 0];
    while (rows.length < count && examined < examinedMax && upTo < window.upTo) {
      const left = examinedMax - examined;
      // Few of the keys may have the type. Searching for each missing row alone would sort a segment many times.
      const wanted = Math.min(
        query.filter?.type === undefined ? count - rows.length : Math.max(count, SKIPS_PER_PAGE),
        left,
      );
      const run = matches ? window.matching(upTo, wanted, matches, left) : nextRun(window, upTo, wanted);
      for (let at = 0; at < run.keys.length; at += STORE_READS_MAX) {
        const keys = run.keys.slice(at, at + STORE_READS_MAX);
        const batch = await this.#rowsOf(query, partition, keys, window);
        if (batch === undefined) return undefined;
        for (const row of batch) if (row !== undefined) rows.push(row);
        const { hash } = keys[keys.length - 1];
        const isCut = rows.length >= count && (run.keys[at + STORE_READS_MAX]?.hash ?? hash) !== hash;
        if (isCut) return { rows, upTo: hash, examined: examined + at + keys.length };
      }
      examined += run.examined;
      upTo = run.upTo;
    }
    return matches ? { rows, upTo, examined } : { rows, upTo };
  }

  /** Returns a row for each key that has a value of the filter's type, or undefined if a store read fails. */
  #rowsOf(
    { db, findsSiblings, filter }: ScanQuery,
    partition: Partition,
    keys: readonly HashedKey[],
    window: KeyWindow,
  ): Promise<(ScanRow | undefined)[] | undefined> {
    const nowMs = this.world.clock.nowMs();
    const { prefetcher } = this.replica;
    const addresses = keys.map(({ key }) => new Address(partition, db, key));
    for (const address of addresses) prefetcher.expectRow(address);
    prefetcher.fetchToRead();
    return new Promise((resolve) => {
      const rows: (ScanRow | undefined)[] = [];
      let missing = keys.length;
      let hasFailed = false;
      for (const [index, { hash, key }] of keys.entries()) {
        this.replica.readWithoutCaching(addresses[index], {
          loaded: (failure, object) => {
            hasFailed ||= failure !== undefined;
            const isGone = object === undefined || !isLiveRecord(object);
            if (isGone && failure === undefined) window.remove({ hash, key });
            if (!isGone) {
              const row = { hash, key, isLive: isVisible(this.keyspaces, key, object, nowMs, filter?.type) };
              if (findsSiblings) rows[index] = { ...row, version: versionOf(object, nowMs) };
              else if (row.isLive || filter === undefined) rows[index] = row;
            }
            missing--;
            if (missing === 0) resolve(hasFailed ? undefined : rows);
          },
        });
      }
    });
  }
}

function nextRun(window: KeyWindow, after: number, count: number): KeyRun {
  const keys = window.next(after, count);
  return { keys, upTo: keys.length < count ? window.upTo : keys[keys.length - 1].hash, examined: keys.length };
}

/** Time limit for building all the windows of one query. */
class Deadline {
  readonly passed: Promise<'late'>;
  #stop = (): void => undefined;

  constructor(timers: World['timers']) {
    this.passed = new Promise((resolve) => {
      const timer = timers.after(RESPONSE_WAIT_MS, () => resolve('late'));
      this.#stop = () => timer.stop();
    });
  }

  stop(): void {
    this.#stop();
  }
}
