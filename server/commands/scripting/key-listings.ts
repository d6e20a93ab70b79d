/**
 * `KEYS`, `SCAN`, `DBSIZE`, `RANDOMKEY` and queries such as `WAIT` in scripts. They need other nodes, but `redis.call`
 * is synchronous. So the first call stops the script, the reply is fetched, and the script reruns. Listings are
 * combined with the uncommitted writes of the script and its transaction.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import { cursorOf, positionOf } from '../../../cluster/services/scan/scan-position.js';
import type { JobContext } from '../../net/connection/job-context.js';
import { countAllKeys } from '../admin/server-admin.js';
import {
  filterOf,
  INVALID_CURSOR,
  parseCursor,
  parseScanOptions,
  type ScanOptions,
} from '../arguments/scan-arguments.js';
import { CommandError } from '../command-error.js';
import { errorOf } from '../errors.js';
import { COUNT_FIRST, COUNT_MAX, matchingKeys } from '../keys/scan-keys-randomkey.js';
import { binary, type Reply } from '../reply.js';
import type { Server } from '../server.js';
import { hasVisibleValue, visibleType } from '../visible-sibling.js';
import type { DetachedCall } from './detached-call.js';

/** Bounds the reruns of a script that asks for another listing each time, such as one with a random pattern. */
const FETCHES_MAX = 500;
/** A scan that continues fetches this many times the pages that it has, so that a loop needs few reruns. */
const READ_AHEAD_FACTOR = 8;
const SEEDS = 2 ** 30;
/** The multiplier of Fibonacci hashing. */
const GOLDEN_RATIO_32 = 0x9e3779b9;
const TOO_MANY = new CommandError(
  `ERR a script may fetch at most ${FETCHES_MAX} different listings of keys or reports`,
);
const TOO_LONG = new CommandError('ERR the keys that the script has scanned exceed client-output-buffer-limit');

/** `keys` are binary strings, and `next` is a cursor. */
interface Page {
  readonly keys: readonly string[];
  readonly next: number;
}

/** The pages of one `SCAN`, by cursor. */
type Pages = Map<number, Page | CommandError>;

/** Keyed by the request, because a transaction that reruns dispatches its scripts again. */
const BY_REQUEST = new WeakMap<readonly Buffer[], KeyListings>();

/** The listings of one script call. */
export class KeyListings {
  #fetches = 0;
  #scannedBytes = 0;
  readonly #counts = new Map<number, number | CommandError>();
  readonly #matches = new Map<string, readonly string[] | CommandError>();
  readonly #scans = new Map<string, Pages>();
  readonly #samples = new Map<number, readonly string[] | CommandError>();
  readonly #replies = new Map<string, Buffer | Promise<Buffer>>();
  /** Makes each run choose the same random keys, or it would never have locked them. */
  #seed: number | undefined;

  private constructor(private readonly server: Server) {}

  static of(server: Server, request: readonly Buffer[]): KeyListings {
    const listings = BY_REQUEST.get(request) ?? new KeyListings(server);
    BY_REQUEST.set(request, listings);
    return listings;
  }

  /** Call it when writes that came after the listings have been committed. */
  static forget(request: readonly Buffer[]): void {
    BY_REQUEST.delete(request);
  }

  /** Returns the encoded reply of `run`. Only one that needs a rerun is remembered. */
  query(
    { args, job, resp }: DetachedCall,
    keys: Keys,
    run: () => Buffer | Promise<Buffer>,
  ): Buffer | CommandError | undefined {
    const id = JSON.stringify([job.db, resp, ...args.map((word) => word.toString('latin1'))]);
    const reply = this.#replies.get(id) ?? run();
    if (Buffer.isBuffer(reply)) return reply;
    this.#replies.set(id, reply);
    return this.#request(keys, async () => this.#replies.set(id, await reply));
  }

  /** Returns the reply to a listing, which is meaningless if the run is stuck afterwards. */
  replyTo(name: string, args: readonly Buffer[], job: JobContext, callNumber: number): Reply | CommandError {
    if (name === 'randomkey') return this.#randomKey(job, callNumber);
    if (name === 'dbsize') return this.#count(job);
    return name === 'keys' ? this.#keys(job, args[1].toString('latin1')) : this.#scan(job, args);
  }

  #count({ db, keys }: JobContext): Reply | CommandError {
    const { server } = this;
    let count = this.#counts.get(db);
    if (count === undefined) {
      return this.#request(keys, async () => {
        const counted = await countAllKeys(server, db);
        this.#counts.set(db, typeof counted === 'string' ? new CommandError(counted) : counted);
      });
    }
    if (count instanceof CommandError) return count;
    for (const { address, before } of keys.writtenKeys?.() ?? []) {
      if (address.db !== db) continue;
      if (hasVisibleValue(server, address, before, keys.nowMs())) count--;
      if (this.#typeOf(keys, db, address.key) !== undefined) count++;
    }
    return Math.max(0, count);
  }

  #randomKey(job: JobContext, callNumber: number): Reply | CommandError {
    const { db, keys } = job;
    const sample = this.#samples.get(db);
    if (sample === undefined) {
      return this.#request(keys, async () => {
        const found = await this.server.node.walk.sampleKeys(db);
        this.#samples.set(db, 'code' in found ? errorOf(found) : found);
      });
    }
    if (sample instanceof CommandError) return sample;
    const written = writtenIn(job);
    const exists = (key: string): boolean => !written.has(key) || this.#typeOf(keys, db, key) !== undefined;
    let candidates = [...new Set([...sample, ...written])].filter(exists).map(binary);
    // The script has deleted the whole sample.
    for (let cursor = '0'; candidates.length === 0 && sample.length > 0;) {
      const page = this.#scan(job, [Buffer.from('scan'), Buffer.from(cursor)]);
      if (page === undefined || page instanceof CommandError) return page;
      [cursor, candidates] = page;
      if (cursor === '0') break;
    }
    this.#seed ??= this.server.random.below(SEEDS);
    const hash = Math.imul(this.#seed + callNumber, GOLDEN_RATIO_32) >>> 0;
    return candidates.at(Math.floor((hash / 2 ** 32) * candidates.length));
  }

  #keys(job: JobContext, pattern: string): Reply | CommandError {
    const { db } = job;
    const id = `${db} ${pattern}`;
    const listed = this.#matches.get(id);
    if (listed === undefined) {
      return this.#request(job.keys, async () => {
        const found = await matchingKeys(this.server, db, pattern);
        if (typeof found === 'string') this.#matches.set(id, new CommandError(found));
        else this.#matches.set(id, 'code' in found ? errorOf(found) : found.keys);
      });
    }
    if (listed instanceof CommandError) return listed;
    const written = writtenIn(job);
    const current = [...written].filter(filterOf(pattern)).filter((key) => this.#typeOf(job.keys, db, key));
    return [...listed.filter((key) => !written.has(key)), ...current].map(binary);
  }

  /** The cursors are those of a direct `SCAN`, so a later call can continue the scan. */
  #scan(job: JobContext, args: readonly Buffer[]): [cursor: string, keys: Buffer[]] | CommandError | undefined {
    const cursor = parseCursor(args[1]);
    if (cursor === undefined) return new CommandError(INVALID_CURSOR);
    const options = parseScanOptions(args, 2, 'keys', cursor === 0 ? COUNT_FIRST : COUNT_MAX);
    if (typeof options === 'string') return new CommandError(options);
    const id = JSON.stringify([job.db, ...args.slice(2).map((word) => word.toString('latin1'))]);
    const pages: Pages = this.#scans.get(id) ?? new Map();
    this.#scans.set(id, pages);
    const page = pages.get(cursor);
    if (page === undefined) return this.#request(job.keys, () => this.#fetchPages(job, options, cursor, pages));
    if (page instanceof CommandError) return page;
    if (page.keys.length === 0 && page.next !== 0) return [String(page.next), []];
    const written = writtenIn(job);
    const isReturned = (key: string): boolean => {
      if (!written.has(key)) return true;
      const type = this.#typeOf(job.keys, job.db, key);
      return type !== undefined && (options.filter?.type ?? type.toUpperCase()) === type.toUpperCase();
    };
    // Keys that the script has created are on no page, so the last one returns them.
    const created = page.next !== 0 || options.findsSiblings ? [] : unlisted(written, pages).filter(options.matches);
    return [String(page.next), [...page.keys, ...created].filter(isReturned).map(binary)];
  }

  async #fetchPages(job: JobContext, options: ScanOptions, from: number, pages: Pages): Promise<void> {
    // Only the first page follows COUNT, because each page costs round trips to other nodes.
    const count = pages.size === 0 ? Math.min(options.count, COUNT_MAX) : COUNT_MAX;
    let cursor = from;
    for (let left = Math.max(1, pages.size * READ_AHEAD_FACTOR); left > 0 && !pages.has(cursor); left--) {
      const page = await this.#fetchPage(job, options, cursor, count);
      pages.set(cursor, page);
      if (page instanceof CommandError || page.next === 0) return;
      cursor = page.next;
    }
  }

  async #fetchPage(job: JobContext, options: ScanOptions, cursor: number, count: number): Promise<Page | CommandError> {
    const { node, config } = this.server;
    const { filter, findsSiblings } = options;
    if (this.#scannedBytes > config.clientOutputBufferLimit.normal) return TOO_LONG;
    const position = positionOf(cursor, node.routes.partitionCount);
    if (position === undefined) return { keys: [], next: 0 };
    const step = await node.walk.step({ db: job.db, filter, findsSiblings }, position, count);
    if ('code' in step) return errorOf(step);
    const { keys } = step;
    for (const key of keys) this.#scannedBytes += key.length;
    return { keys, next: cursorOf(step.next) };
  }

  #request(keys: Keys, fetch: () => Promise<unknown>): CommandError | undefined {
    if (this.#fetches >= FETCHES_MAX) return TOO_MANY;
    keys.rerunAfter?.(() => {
      this.#fetches++;
      return fetch();
    });
    return undefined;
  }

  /** The type of a key in the transaction, or undefined if it is missing. */
  #typeOf(keys: Keys, db: number, key: string): string | undefined {
    const address = keys.addressOf(db, binary(key));
    let type: string | undefined;
    keys.get(address, undefined, (_state, _failure, object) => {
      type = visibleType(this.server, address, object, keys.nowMs());
    });
    return type;
  }
}

function writtenIn({ db, keys }: JobContext): ReadonlySet<string> {
  return new Set(keys.writtenKeys?.().flatMap(({ address }) => (address.db === db ? address.key : [])));
}

function unlisted(keys: ReadonlySet<string>, pages: Pages): string[] {
  const left = new Set(keys);
  for (const page of pages.values()) if (!(page instanceof CommandError)) for (const key of page.keys) left.delete(key);
  return [...left];
}
