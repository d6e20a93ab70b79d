/** The sorted set type. Members are ordered by score, then bytewise by name. */

import { copyOf } from '../../../cluster/bytes/short-bytes.js';
import { copyShort } from '../../../cluster/bytes/words.js';
import { type Gap, NotLoaded } from '../../../cluster/collections/data-type.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import type { PackedElements } from '../../../cluster/collections/packed/packed-elements.js';
import type { ElementChanges, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { type Member, SCORE_BYTES } from '../../../cluster/collections/scores/score-keys.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { Elements } from '../../../cluster/versioning/element-list.js';
import { ElementMap } from '../../datatypes/element-map.js';
import { collectionType, type LoadedCollection } from '../../datatypes/key-type.js';
import { ITEMS_PER_STEP } from '../../datatypes/work.js';
import { IndexedOrder, LoadedOrder, type MemberOrder } from './member-order.js';

export type { Member };

const NEIGHBOURS_MAX = 1_024;
const scoreBytes = Buffer.allocUnsafeSlow(SCORE_BYTES);
const scoreView = new DataView(scoreBytes.buffer);

export class SortedSet implements LoadedCollection {
  /** Callers must not modify this map. It also maintains the score order. */
  readonly byName: ElementMap;
  readonly #log: RollbackLog;
  #order: MemberOrder;
  #unloadedCount = 0;

  constructor(elements: Elements, log: RollbackLog) {
    this.byName = new ElementMap(elements, scoreOf);
    this.#log = log;
    this.#order = new LoadedOrder(this.byName);
  }

  get bytes(): number {
    return this.byName.bytes;
  }

  get size(): number {
    return this.byName.size + this.#unloadedCount;
  }

  /** Returns undefined if `name` is not a member. */
  score(name: string): number | undefined {
    const value = this.byName.value(name);
    return value && scoreOf(value);
  }

  /** Whether all members have the same score, and are therefore ordered by name. */
  get hasOneScore(): boolean {
    return this.at(0)?.score === this.at(this.size - 1)?.score;
  }

  /** Adds a member or updates its score. -0 is stored as 0. */
  set(name: string, given: number): void {
    this.byName.put(this.#log.element(name, bytesOf(given + 0), this.byName.get(name)));
  }

  /** Call when a command gives a member the score that it has. */
  reassign(name: string): void {
    const existing = this.#log.source.rewritesUnchanged === true ? this.byName.get(name) : undefined;
    if (existing !== undefined) this.byName.put(this.#log.reassigned(existing));
  }

  /** Stores `score`, the result of incrementing the member by `by`. */
  increase(name: string, score: number, by: number): void {
    this.byName.put(this.#log.incremented(name, bytesOf(score + 0), this.byName.get(name), String(by)));
  }

  /** Returns whether the member existed. */
  delete(name: string): boolean {
    const element = this.byName.get(name);
    if (element === undefined) return false;
    this.#log.deleted(element);
    this.byName.delete(name);
    return true;
  }

  setGap(gap: Gap | undefined): void {
    this.#unloadedCount = gap?.count ?? 0;
    const loaded = new LoadedOrder(this.byName);
    this.#order = gap?.blocks === undefined ? loaded : new IndexedOrder(loaded, gap.blocks);
  }

  packed(): PackedElements {
    return this.byName.pack();
  }

  applyChanges(changes: ElementChanges): void {
    for (const [name, element] of changes) {
      if (element !== undefined) this.byName.put(element);
      else this.byName.delete(name);
    }
  }

  /** Removes up to `count` members starting at `rank`, and returns them in order. */
  *removeAt(rank: number, count: number): Work<readonly Member[]> {
    const removed = yield* this.range(rank, count, false);
    if (this.#order instanceof IndexedOrder && !this.#order.tryLoad(removed)) {
      // The neighbours save reruns of a job that keeps popping.
      const extra = Math.min(this.#order.touched, NEIGHBOURS_MAX);
      const first = Math.max(0, rank - extra);
      const members = yield* this.range(first, rank - first + count + extra, false);
      throw new NotLoaded({ kind: 'order', names: members.map(({ name }) => name) });
    }
    for (let at = 0; at < removed.length;) {
      this.delete(removed[at].name);
      if (++at % ITEMS_PER_STEP === 0) yield;
    }
    return removed;
  }

  /** Returns up to `count` members, forwards or backwards from `rank`. */
  *range(rank: number, count: number, isReverse: boolean): Work<readonly Member[]> {
    const found: Member[] = [];
    if (count === 0) return found;
    for (const member of this.#order.from(rank, isReverse, count)) {
      if (found.push(member) === count) break;
      if (found.length % ITEMS_PER_STEP === 0) yield;
    }
    return found;
  }

  /** Returns a member's zero-based rank, or undefined if it is missing. */
  rank(name: string): number | undefined {
    const score = this.score(name);
    return score === undefined ? undefined : this.#order.rank({ name, score });
  }

  /** Counts the members that sort before `place`, which need not be a member. */
  countBefore(place: Member): number {
    return this.#order.countBefore(place);
  }

  at(rank: number): Member | undefined {
    return this.#order.at(rank);
  }

  /** Iterates forwards or backwards from `rank`. The set must not be modified during iteration. */
  from(rank: number, isReverse = false): Generator<Member, void> {
    return this.#order.from(rank, isReverse, 1);
  }

  /** Yields the member names in score order. */
  *names(): Generator<string, void> {
    for (const { name } of this.from(0)) yield name;
  }

  elements(): Elements {
    return this.byName.packed === undefined ? this.byName.unpacked : [...this.each()];
  }

  /** Yields the elements in score order. */
  each(): Iterable<Element> {
    const { byName } = this;
    const { packed } = byName;
    if (packed !== undefined) return packed.byValue.from(0, false, (offset) => packed.records.element(offset));
    return byName.each();
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value } of elements) this.set(name, scoreOf(value));
  }
}

export const SORTED_SET = collectionType(
  'zset',
  (elements, log) => new SortedSet(elements, log),
  ({ value }) => value.length === SCORE_BYTES && !Number.isNaN(scoreOf(value)),
);

function scoreOf(value: Buffer): number {
  copyShort(value, 0, scoreBytes, 0, SCORE_BYTES);
  return scoreView.getFloat64(0, true);
}

function bytesOf(score: number): Buffer {
  scoreView.setFloat64(0, score, true);
  return copyOf(scoreBytes);
}

/** Sort comparator. Never returns 0, because member names are unique. */
export function compareMembers(a: Member, b: Member): number {
  return a.score < b.score || (a.score === b.score && a.name < b.name) ? -1 : 1;
}
