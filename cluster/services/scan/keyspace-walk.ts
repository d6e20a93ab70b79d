/** Iterates over all keys of the cluster in steps. The only state between steps is the scan position. */

import type { Failure } from '../../failure.js';
import type { ReadDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Session } from '../../routing/session.js';
import type { Features } from '../../wire/versions.js';
import { isVisible, type KeyFilter, nameFilterOf } from './key-filter.js';
import {
  EXAMINED_MIN,
  EXAMINED_PER_KEY_MAX,
  PAGE_ROWS_MAX,
  PARTITIONS_PER_STEP,
  QUERY_PARTITIONS_MAX,
  RANDOM_KEYS,
  ROWS_SLACK,
  STALLS_MAX,
  UNCERTAIN_READS_MAX,
  WAVE_GROWTH_MAX,
} from './limits.js';
import type { MergedKey, MergedPage } from './merge-pages.js';
import { isSendable, type ScanQuery } from './page.js';
import { FIRST_POSITION, firstPositionFrom, HASH_MAX, type ScanPosition } from './scan-position.js';
import { type QuorumClass, quorumClasses } from './scan-quorum.js';
import type { ScanResponder } from './scan-responder.js';
import { runWave } from './scan-wave.js';
import { hasSiblings } from './siblings.js';
import { WalkScheduler } from './walk-scheduler.js';

/** The result of a step. `next` is undefined at the end of the scan. */
export interface WalkStep {
  readonly keys: readonly string[];
  readonly next: ScanPosition | undefined;
}

/** Whether to include the partition in the scan. */
type IsWalked = (partition: Partition) => boolean;

/** Returns the start of the first included partition at or after `partition`. */
type NextPosition = (partition: number) => ScanPosition | undefined;

/** Which keys a step returns. */
export type Search = Pick<ScanQuery, 'db' | 'findsSiblings' | 'filter'>;

const ALL: IsWalked = () => true;
const NO_PROGRESS: Failure = { code: 'Overloaded', reason: 'the nodes are still sorting their keys' };

export class KeyspaceWalk {
  readonly #classes: readonly QuorumClass[];
  readonly #scheduler: WalkScheduler;

  constructor(
    private readonly node: ReadDependencies,
    private readonly responder: ScanResponder,
    private readonly session: Session,
    private readonly features: Features,
  ) {
    this.#classes = quorumClasses(node.keyspaces);
    this.#scheduler = new WalkScheduler(node.world.timers);
  }

  /**
   * Returns about `count` keys (binary strings) starting at `from`; fewer or none if the range has many keys that are
   * deleted or do not match. A key that matches throughout the scan is returned by one of its steps. Never rejects.
   */
  step(search: Search, from: ScanPosition, count: number, isWalked = ALL): Promise<WalkStep | Failure> {
    const { filter, findsSiblings } = search;
    // Names are cheap to test, but these searches may read every key that they examine.
    const reads = findsSiblings || filter?.type !== undefined ? count * EXAMINED_PER_KEY_MAX : count;
    return this.#scheduler.run(reads, async () => {
      if (filter === undefined || (isSendable(filter) && this.features.has('scanFilters')))
        return this.#step(search, from, count, isWalked);
      const step = await this.#step({ ...search, filter: undefined }, from, count, isWalked);
      return 'code' in step ? step : this.#filtered(step, search, filter);
    });
  }

  /** Applies a filter that the replicas could not be given. */
  async #filtered({ keys, next }: WalkStep, search: Search, filter: KeyFilter): Promise<WalkStep | Failure> {
    const { matches } = nameFilterOf(filter);
    const named = keys.filter((key) => matches(key));
    const absent = await this.#absentAmong(filter.type === undefined ? [] : named, search);
    return 'code' in absent ? absent : { keys: named.filter((key) => !absent.has(key)), next };
  }

  async #step(search: Search, from: ScanPosition, count: number, isWalked: IsWalked): Promise<WalkStep | Failure> {
    const keys: string[] = [];
    const examinedMax = Math.max(EXAMINED_MIN, count * EXAMINED_PER_KEY_MAX);
    const live = this.#keysPerPartition(search.db);
    const nextPosition: NextPosition = (next) => firstPositionFrom(next, this.node.routes.partitionCount, isWalked);
    let position = isWalked(from.partition) ? from : nextPosition(from.partition + 1);
    let wave = Math.floor(count / live);
    // Request whole partitions if they are small, otherwise only `count` rows.
    let rows = live > count ? count : Math.max(count, Math.min(examinedMax, Math.ceil(live * ROWS_SLACK)));
    let examined = 0;
    let partitions = 0;
    let stalls = 0;
    let waveMax = QUERY_PARTITIONS_MAX;
    let isFirstWave = true;
    while (
      position !== undefined &&
      keys.length < count &&
      examined < examinedMax &&
      partitions < PARTITIONS_PER_STEP
    ) {
      const wanted = count - keys.length;
      // With a prefix, replicas examine only a part of their keys.
      const expected = search.filter !== undefined && partitions > 0 ? 1 : live;
      const partitionsLeft = Math.floor(
        (examinedMax - examined) / Math.max(expected, examined / Math.max(1, partitions)),
      );
      const positions = positionsFrom(position, Math.min(wave, partitionsLeft, waveMax), nextPosition);
      const query = { ...search, positions, rows: Math.min(PAGE_ROWS_MAX, rows) };
      const result = await this.#wave(query, wanted, nextPosition);
      if ('code' in result) return result;
      stalls = result.isLate && result.partitions === 0 ? stalls + 1 : 0;
      if (stalls > STALLS_MAX) return NO_PROGRESS;
      for (const key of result.keys) keys.push(key);
      examined += result.examined;
      partitions += result.partitions;
      position = result.next;
      // The first wave may have begun near the end of a partition, so the second requests only what is missing. Later
      // ones request more: many keys may be invisible, or other partitions may be smaller than this node's.
      const isOnTrack = isFirstWave && result.keys.length === result.examined;
      wave = isOnTrack ? Math.ceil((count - keys.length) / live) : Math.max(1, wave) * 2;
      if (search.filter !== undefined) wave = filteredWave(partitions, keys.length, count);
      // A late replica would otherwise be asked again and again for partitions that it has had no time to list.
      waveMax = Math.min(QUERY_PARTITIONS_MAX, 2 * (result.isLate ? Math.max(1, result.partitions) : waveMax));
      rows = isOnTrack ? count - keys.length : rows * 2;
      isFirstWave = false;
    }
    return { keys, next: position };
  }

  /** Returns a few consecutive keys from a random position, or all keys of a very small database. Never rejects. */
  async sampleKeys(db: number): Promise<readonly string[] | Failure> {
    const { random } = this.node.world;
    const partition = random.below(this.node.routes.partitionCount) as Partition;
    const start = { partition, after: random.below(HASH_MAX) };
    const keys = new Set<string>();
    for (const from of [start, FIRST_POSITION]) {
      let position: ScanPosition | undefined = from;
      while (position !== undefined && keys.size < RANDOM_KEYS && (from === start || isBefore(position, start))) {
        const step: WalkStep | Failure = await this.step({ db }, position, RANDOM_KEYS - keys.size);
        if ('code' in step) return step;
        for (const key of step.keys) keys.add(key);
        position = step.next;
      }
    }
    return [...keys];
  }

  async #wave(query: ScanQuery, wanted: number, nextPosition: NextPosition): Promise<WaveResult | Failure> {
    const { positions } = query;
    const outcomes = await runWave(this.node, this.responder, this.#classes, query);
    const result = new WaveResult(nextPosition, positions);
    for (const outcome of outcomes) {
      // Return the keys found so far. If the failure persists, the next step reports it.
      if ('code' in outcome) return result.partitions > 0 ? result : outcome;
      const uncertain = outcome.keys.filter(({ isCertain }) => !isCertain).map(({ key }) => key);
      const absent = uncertain.length === 0 ? undefined : await this.#absentAmong(uncertain, query);
      if (absent !== undefined && 'code' in absent) return absent;
      const confirmed = absent === undefined ? outcome : { keys: outcome.keys.filter(({ key }) => !absent.has(key)) };
      if (!result.take(outcome, confirmed, wanted)) break;
    }
    return result;
  }

  /** Reads the keys, and returns those that do not match the search. */
  async #absentAmong(keys: readonly string[], search: Search): Promise<ReadonlySet<string> | Failure> {
    const absent = new Set<string>();
    for (let at = 0; at < keys.length; at += UNCERTAIN_READS_MAX) {
      const reads = keys.slice(at, at + UNCERTAIN_READS_MAX).map(async (key) => {
        const matches = await this.#matches(this.session.addressOf(search.db, Buffer.from(key, 'latin1')), search);
        if (matches === false) absent.add(key);
        return matches;
      });
      for (const matches of await Promise.all(reads)) if (typeof matches !== 'boolean') return matches;
    }
    return absent;
  }

  /** The read waits for no job, because a script that has declared the key may await the scan. */
  #matches(address: Address, { findsSiblings, filter }: Search): Promise<boolean | Failure> {
    const { keyspaces, world } = this.node;
    return new Promise((resolve) => {
      this.session.getWithoutWaiting(address, undefined, (_state, failure, object) => {
        const nowMs = world.clock.nowMs();
        if (failure !== undefined) resolve(failure);
        else if (object === undefined || !isVisible(keyspaces, address.key, object, nowMs, filter?.type))
          resolve(false);
        else resolve(!findsSiblings || hasSiblings(object, nowMs));
      });
    });
  }

  /** The approximate number of the database's keys in a partition, from this node's own partitions. */
  #keysPerPartition(db: number): number {
    const { keyspaces, replica, routes } = this.node;
    const own = routes.own(keyspaces.ns[0] ?? 1);
    return Math.max(1, replica.counts.live(db, own)) / Math.max(1, own.length);
  }
}

/** The number of partitions that probably hold the missing keys, if `partitions` have held `found` of `count`. */
function filteredWave(partitions: number, found: number, count: number): number {
  return Math.ceil(partitions * Math.min(WAVE_GROWTH_MAX, (count - found) / found));
}

/** Returns `from` and the starts of the following partitions, up to `count` positions in total. */
function positionsFrom(from: ScanPosition, count: number, nextPosition: NextPosition): ScanPosition[] {
  const positions = [from];
  for (let next = nextPosition(from.partition + 1); next !== undefined && positions.length < count;) {
    positions.push(next);
    next = nextPosition(next.partition + 1);
  }
  return positions;
}

/** Collects the results of one wave of parallel queries: complete partitions, then part of the last one. */
class WaveResult {
  readonly keys: string[] = [];
  next: ScanPosition | undefined;
  examined = 0;
  partitions = 0;
  /** Whether a replica needed more time for one of the partitions. */
  isLate = false;

  constructor(
    private readonly nextPosition: NextPosition,
    private readonly positions: readonly ScanPosition[],
  ) {
    this.next = positions[0];
  }

  /** Adds the next page, whose existing keys are `confirmed`. Returns whether to continue with another page. */
  take(page: MergedPage, confirmed: { readonly keys: readonly MergedKey[] }, wanted: number): boolean {
    const position = this.positions[this.partitions];
    if (position === undefined) return false;
    if (page.upTo === position.after) {
      this.isLate = true;
      return false;
    }
    this.examined += page.examined;
    let upTo = page.upTo;
    for (const [index, { hash, key }] of confirmed.keys.entries()) {
      // A cursor can't separate keys with the same hash.
      const previous = confirmed.keys[index - 1]?.hash;
      if (this.keys.length >= wanted && previous !== undefined && hash !== previous) {
        upTo = previous;
        break;
      }
      this.keys.push(key);
    }
    if (upTo < HASH_MAX) {
      this.next = { partition: position.partition, after: upTo };
      return false;
    }
    this.partitions++;
    this.next = this.nextPosition(position.partition + 1);
    return this.keys.length < wanted;
  }
}

function isBefore(a: ScanPosition, b: ScanPosition): boolean {
  return a.partition < b.partition || (a.partition === b.partition && a.after < b.after);
}
