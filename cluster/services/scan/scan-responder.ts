/** Serves scan queries from the local replica, for peers and for this node. */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { World } from '../../ports/world.js';
import { Address } from '../../ring/address.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { QueryResponder } from '../../wire/queries.js';
import { isVisible } from './is-visible.js';
import type { HashedKey, KeyWindow } from './key-window.js';
import { RESPONSE_BYTES, RESPONSE_WAIT_MS, SKIPS_PER_PAGE, STORE_READS_MAX } from './limits.js';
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
    private readonly partitionCount: number,
    private readonly windows: KeyWindows,
  ) {}

  /** Answers `QUERY_KIND.scan`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const query = decodeScanQuery(body, this.partitionCount);
    if (query === undefined) respond(NOTHING);
    else void this.pages(query).then((pages) => respond(encodeScanResponse(pages, query.findsSiblings)));
  };

  /**
   * Returns one page per position, undefined where the local replica is unreadable or does not serve the partition.
   * Never rejects.
   */
  async pages(query: ScanQuery): Promise<(ScanPage | undefined)[]> {
    const { db, positions } = query;
    const pages: (ScanPage | undefined)[] = [];
    let deadline: Deadline | undefined;
    let bytesLeft = RESPONSE_BYTES;
    for (const position of positions) {
      if (!this.replica.serves(position.partition)) {
        pages.push(undefined);
        continue;
      }
      if (this.replica.counts.hasNoLiveKeys(db, position.partition)) {
        this.windows.dropAll(db, position.partition);
        pages.push({ rows: [], upTo: HASH_MAX });
        continue;
      }
      let window: KeyWindow | 'late' | undefined = bytesLeft > 0 ? this.windows.find(db, position) : 'late';
      if (window === undefined) {
        deadline ??= new Deadline(this.world.timers);
        window = await Promise.race([this.windows.build(db, position), deadline.passed]);
        // Wait out the deadline, so that the requester does not retry in a tight loop.
        if (window === 'late') await deadline.passed;
      }
      if (window === undefined || window === 'late') {
        pages.push(window && { rows: [], upTo: position.after });
        continue;
      }
      const page = await this.#page(query, position, window);
      for (const { key, version = '' } of page?.rows ?? []) bytesLeft -= ROW_BYTES + key.length + version.length;
      pages.push(page);
    }
    deadline?.stop();
    return pages;
  }

  /** Builds a page. The window may list deleted keys, which yield no rows, so more than `count` keys may be checked. */
  async #page(query: ScanQuery, { partition, after }: ScanPosition, window: KeyWindow): Promise<ScanPage | undefined> {
    const count = query.rows;
    const rows: ScanRow[] = [];
    let upTo = after;
    let left = Math.max(count, SKIPS_PER_PAGE);
    while (rows.length < count && left > 0 && upTo < window.upTo) {
      const wanted = Math.min(count - rows.length, left);
      const [next, end] = [window.next(upTo, wanted), window.upTo];
      for (let at = 0; at < next.length; at += STORE_READS_MAX) {
        const batch = await this.#rowsOf(query, partition, next.slice(at, at + STORE_READS_MAX), window);
        if (batch === undefined) return undefined;
        for (const row of batch) if (row !== undefined) rows.push(row);
      }
      left -= next.length;
      upTo = next.length < wanted ? end : (next.at(-1)?.hash ?? end);
    }
    return { rows, upTo };
  }

  /** Returns a row for each key that has a value, or undefined if a store read fails. */
  #rowsOf(
    { db, findsSiblings }: ScanQuery,
    partition: ScanPosition['partition'],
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
              const row = { hash, key, isLive: isVisible(this.keyspaces, key, object, nowMs) };
              rows[index] = findsSiblings ? { ...row, version: versionOf(object, nowMs) } : row;
            }
            missing--;
            if (missing === 0) resolve(hasFailed ? undefined : rows);
          },
        });
      }
    });
  }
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
