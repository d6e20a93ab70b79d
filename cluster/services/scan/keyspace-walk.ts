/** Walks over all keys of the cluster, in steps; between two steps nothing is kept but the place where the next one begins. */

import type { Failure } from '../../failure.js';
import type { ReadDependencies } from '../../quorum/dependencies.js';
import { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Session } from '../../routing/session.js';
import { type VoterClass, voterClasses } from './electorate.js';
import { isShown } from './is-shown.js';
import {
  DOUBTFUL_READS_MAX,
  FRUITLESS_MAX,
  LOOKED_A_KEY_MAX,
  LOOKED_MIN,
  PAGE_ROWS_MAX,
  PARTITIONS_A_STEP,
  QUESTION_PLACES_MAX,
  RANDOM_KEYS,
  ROWS_SLACK,
} from './limits.js';
import type { MergedKey, MergedPage } from './merge-pages.js';
import { beginningFrom, FIRST_PLACE, HASH_MAX, type ScanPlace } from './place.js';
import type { ScanAnswers } from './scan-answers.js';
import { askWave } from './scan-wave.js';
import { WalkTurns } from './walk-turns.js';

/** The result of a step. `next` undefined: there are no further keys. */
export interface WalkStep {
  readonly keys: readonly string[];
  readonly next: ScanPlace | undefined;
}

/** Whether a walk goes through the keys of the partition. */
type IsWalked = (partition: Partition) => boolean;

/** Where a walk goes on from that partition on. */
type Following = (partition: number) => ScanPlace | undefined;

const ALL: IsWalked = () => true;
const FRUITLESS: Failure = { code: 'Overloaded', reason: 'the nodes are still putting their keys in order' };

export class KeyspaceWalk {
  readonly #classes: readonly VoterClass[];
  readonly #turns: WalkTurns;

  constructor(
    private readonly node: ReadDependencies,
    private readonly answers: ScanAnswers,
    private readonly session: Session,
  ) {
    this.#classes = voterClasses(node.keyspaces);
    this.#turns = new WalkTurns(node.world.timers);
  }

  /**
   * About `count` keys of a database from a place on, as binary strings. There may be fewer, or none, if many keys in
   * between no longer exist. A key that exists from the first step to the last is in one of them. Never rejects.
   */
  step(db: number, from: ScanPlace, count: number, isWalked = ALL): Promise<WalkStep | Failure> {
    return this.#turns.take(count, () => this.#step(db, from, count, isWalked));
  }

  async #step(db: number, from: ScanPlace, count: number, isWalked: IsWalked): Promise<WalkStep | Failure> {
    const keys: string[] = [];
    const lookedMax = Math.max(LOOKED_MIN, count * LOOKED_A_KEY_MAX);
    const live = this.#liveAPartition(db);
    const following: Following = (next) => beginningFrom(next, this.node.routes.partitionCount, isWalked);
    let place = isWalked(from.partition) ? from : following(from.partition + 1);
    let wave = Math.floor(count / live);
    // Whole partitions, or no more than the step gives.
    let rows = live > count ? count : Math.max(count, Math.min(lookedMax, Math.ceil(live * ROWS_SLACK)));
    let looked = 0;
    let partitions = 0;
    let fruitless = 0;
    while (place !== undefined && keys.length < count && looked < lookedMax && partitions < PARTITIONS_A_STEP) {
      const wanted = count - keys.length;
      const partitionsLeft = Math.floor((lookedMax - looked) / Math.max(live, looked / Math.max(1, partitions)));
      const places = placesFrom(place, Math.min(wave, partitionsLeft, QUESTION_PLACES_MAX), following);
      const taken = await this.#wave(db, places, Math.min(PAGE_ROWS_MAX, rows), wanted, following);
      if ('code' in taken) return taken;
      fruitless = taken.isFruitless ? fruitless + 1 : 0;
      if (fruitless > FRUITLESS_MAX) return FRUITLESS;
      for (const key of taken.keys) keys.push(key);
      looked += taken.looked;
      partitions += taken.partitions;
      place = taken.next;
      // Many keys may not be shown, or partitions may have fewer keys than this node's.
      wave = Math.max(1, wave) * 2;
      rows *= 2;
    }
    return { keys, next: place };
  }

  /** A few consecutive keys from a random place, or all keys if there are not more. Never rejects. */
  async someKeys(db: number): Promise<readonly string[] | Failure> {
    const { random } = this.node.world;
    const partition = random.below(this.node.routes.partitionCount) as Partition;
    const start = { partition, after: random.below(HASH_MAX) };
    const keys = new Set<string>();
    for (const from of [start, FIRST_PLACE]) {
      let place: ScanPlace | undefined = from;
      while (place !== undefined && keys.size < RANDOM_KEYS && (from === start || isBefore(place, start))) {
        const step: WalkStep | Failure = await this.step(db, place, RANDOM_KEYS - keys.size);
        if ('code' in step) return step;
        for (const key of step.keys) keys.add(key);
        place = step.next;
      }
    }
    return [...keys];
  }

  async #wave(
    db: number,
    places: readonly ScanPlace[],
    rows: number,
    wanted: number,
    following: Following,
  ): Promise<TakenWave | Failure> {
    const outcomes = await askWave(this.node, this.answers, this.#classes, { db, rows, places });
    const taken = new TakenWave(following, places);
    for (const [at, outcome] of outcomes.entries()) {
      // The earlier keys are valid in any case. If the failure lasts, the next step will report it.
      if ('code' in outcome) return taken.partitions > 0 ? taken : outcome;
      const sure = await this.#sure(places[at].partition, db, outcome);
      if ('code' in sure) return sure;
      if (!taken.take(outcome, sure, wanted)) break;
    }
    return taken;
  }

  /** The keys of a page that exist. If replicas differ, the key is read. */
  async #sure(
    partition: Partition,
    db: number,
    { keys }: MergedPage,
  ): Promise<{ readonly keys: readonly MergedKey[] } | Failure> {
    const doubtful = keys.filter(({ isCertain }) => !isCertain);
    if (doubtful.length === 0) return { keys };
    const absent = new Set<string>();
    for (let at = 0; at < doubtful.length; at += DOUBTFUL_READS_MAX) {
      const reads = doubtful.slice(at, at + DOUBTFUL_READS_MAX).map(async ({ key }) => {
        const isThere = await this.#isThere(new Address(partition, db, key));
        if (isThere === false) absent.add(key);
        return isThere;
      });
      for (const isThere of await Promise.all(reads)) if (typeof isThere !== 'boolean') return isThere;
    }
    return { keys: keys.filter(({ key }) => !absent.has(key)) };
  }

  #isThere(address: Address): Promise<boolean | Failure> {
    const { keyspaces, world } = this.node;
    return new Promise((resolve) => {
      this.session.get(address, undefined, (_state, failure, object) => {
        if (failure !== undefined) resolve(failure);
        else resolve(object !== undefined && isShown(keyspaces, address.key, object, world.clock.nowMs()));
      });
    });
  }

  /** The approximate number of the database's keys in a partition, from this node's own partitions. */
  #liveAPartition(db: number): number {
    const { keyspaces, replica, routes } = this.node;
    const own = routes.own(keyspaces.ns[0] ?? 1);
    return Math.max(1, replica.counts.live(db, own)) / Math.max(1, own.length);
  }
}

/** The place, and the beginnings of the next partitions: `count` in all. */
function placesFrom(from: ScanPlace, count: number, following: Following): ScanPlace[] {
  const places = [from];
  for (let next = following(from.partition + 1); next !== undefined && places.length < count; ) {
    places.push(next);
    next = following(next.partition + 1);
  }
  return places;
}

/** Collects the results of a wave: whole partitions, and then a part of the last one. */
class TakenWave {
  readonly keys: string[] = [];
  next: ScanPlace | undefined;
  looked = 0;
  partitions = 0;
  isFruitless = false;

  constructor(
    private readonly following: Following,
    private readonly places: readonly ScanPlace[],
  ) {
    this.next = places[0];
  }

  /** Takes the next page, of which the keys `sure` exist. Returns whether to take another one. */
  take(page: MergedPage, sure: { readonly keys: readonly MergedKey[] }, wanted: number): boolean {
    const place = this.places[this.partitions];
    if (place === undefined) return false;
    if (page.upTo === place.after) {
      this.isFruitless = this.partitions === 0;
      return false;
    }
    this.looked += page.looked;
    let upTo = page.upTo;
    for (const [index, { hash, key }] of sure.keys.entries()) {
      // A cursor can't separate keys with the same hash.
      const previous = sure.keys[index - 1]?.hash;
      if (this.keys.length >= wanted && previous !== undefined && hash !== previous) {
        upTo = previous;
        break;
      }
      this.keys.push(key);
    }
    if (upTo < HASH_MAX) {
      this.next = { partition: place.partition, after: upTo };
      return false;
    }
    this.partitions++;
    this.next = this.following(place.partition + 1);
    return this.keys.length < wanted;
  }
}

function isBefore(a: ScanPlace, b: ScanPlace): boolean {
  return a.partition < b.partition || (a.partition === b.partition && a.after < b.after);
}
