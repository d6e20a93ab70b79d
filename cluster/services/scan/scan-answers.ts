/** The answers of this node's replica about the next keys of partitions, for other nodes and for itself. */

import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { World } from '../../ports/world.js';
import { Address } from '../../ring/address.js';
import { isLiveRecord } from '../../storage/cache/record.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { isShown } from './is-shown.js';
import type { HashedKey, KeyWindow } from './key-window.js';
import { ANSWER_BYTES, ANSWER_WAIT_MS, NAMES_A_PAGE, STORE_READS_MAX } from './limits.js';
import { decodeScanQuestion, encodeScanAnswer, type ScanPage, type ScanQuestion, type ScanRow } from './page.js';
import { HASH_MAX, type ScanPlace } from './place.js';
import type { KeyWindows } from './windows.js';

/** What a row takes in an answer beside its key. */
const ROW_BYTES = 13;
const NOTHING = Buffer.alloc(0);

export class ScanAnswers {
  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly replica: Replica,
    private readonly keyspaces: Keyspaces,
    private readonly partitionCount: number,
    private readonly windows: KeyWindows,
  ) {}

  /** Answers `QUERY_KIND.scan`. */
  readonly answer: AnswerQuery = (_from, body, answer) => {
    const question = decodeScanQuestion(body, this.partitionCount);
    if (question === undefined) answer(NOTHING);
    else void this.pages(question).then((pages) => answer(encodeScanAnswer(pages)));
  };

  /** A page for each place. Undefined if this node's copy can't be read, or must not be. Never rejects. */
  async pages({ db, rows, places }: ScanQuestion): Promise<(ScanPage | undefined)[]> {
    const pages: (ScanPage | undefined)[] = [];
    let deadline: Deadline | undefined;
    let bytesLeft = ANSWER_BYTES;
    for (const place of places) {
      if (!this.replica.serves(place.partition)) {
        pages.push(undefined);
        continue;
      }
      if (this.replica.counts.hasNone(db, place.partition)) {
        pages.push({ rows: [], upTo: HASH_MAX });
        continue;
      }
      let window: KeyWindow | 'late' | undefined = bytesLeft > 0 ? this.windows.find(db, place) : 'late';
      if (window === undefined) {
        deadline ??= new Deadline(this.world.timers);
        window = await Promise.race([this.windows.make(db, place), deadline.passed]);
        // A node that must ask again should not do so at once.
        if (window === 'late') await deadline.passed;
      }
      if (window === undefined || window === 'late') {
        pages.push(window && { rows: [], upTo: place.after });
        continue;
      }
      const page = await this.#page(db, place, window, rows);
      for (const { key } of page?.rows ?? []) bytesLeft -= ROW_BYTES + key.length;
      pages.push(page);
    }
    deadline?.stop();
    return pages;
  }

  /** The window may name many keys that are gone, and these give no rows. So some more names are read. */
  async #page(
    db: number,
    { partition, after }: ScanPlace,
    window: KeyWindow,
    count: number,
  ): Promise<ScanPage | undefined> {
    const rows: ScanRow[] = [];
    let upTo = after;
    let left = Math.max(count, NAMES_A_PAGE);
    while (rows.length < count && left > 0 && upTo < window.upTo) {
      const wanted = Math.min(count - rows.length, left);
      const next = window.next(upTo, wanted);
      for (let at = 0; at < next.length; at += STORE_READS_MAX) {
        const some = await this.#rowsOf(db, partition, next.slice(at, at + STORE_READS_MAX), window);
        if (some === undefined) return undefined;
        for (const row of some) if (row !== undefined) rows.push(row);
      }
      left -= next.length;
      upTo = next.length < wanted ? window.upTo : (next.at(-1)?.hash ?? window.upTo);
    }
    return { rows, upTo };
  }

  /** A row for each key with a value. Undefined: the store could not be read. */
  #rowsOf(
    db: number,
    partition: ScanPlace['partition'],
    keys: readonly HashedKey[],
    window: KeyWindow,
  ): Promise<(ScanRow | undefined)[] | undefined> {
    const nowMs = this.world.clock.nowMs();
    return new Promise((resolve) => {
      const rows: (ScanRow | undefined)[] = [];
      let missing = keys.length;
      let hasFailed = false;
      for (const [index, { hash, key }] of keys.entries()) {
        this.replica.glance(new Address(partition, db, key), {
          loaded: (failure, object) => {
            hasFailed ||= failure !== undefined;
            const isGone = object === undefined || !isLiveRecord(object);
            if (isGone && failure === undefined) window.leave(key);
            if (!isGone) rows[index] = { hash, key, isLive: isShown(this.keyspaces, key, object, nowMs) };
            missing--;
            if (missing === 0) resolve(hasFailed ? undefined : rows);
          },
        });
      }
    });
  }
}

/** How long the windows for one question may take together. */
class Deadline {
  readonly passed: Promise<'late'>;
  #stop = (): void => undefined;

  constructor(timers: World['timers']) {
    this.passed = new Promise((resolve) => {
      const timer = timers.after(ANSWER_WAIT_MS, () => resolve('late'));
      this.#stop = () => timer.stop();
    });
  }

  stop(): void {
    this.#stop();
  }
}
