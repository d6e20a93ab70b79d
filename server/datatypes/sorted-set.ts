/** The sorted set type. Members are ordered by score, then bytewise by name. */

import { binarySearch } from '../../cluster/bytes/binary-search.js';
import { copyOf } from '../../cluster/bytes/short-bytes.js';
import { copyShort } from '../../cluster/bytes/words.js';
import type { Gap } from '../../cluster/collections/data-type.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { ElementChanges, RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Elements } from '../../cluster/versioning/element-list.js';
import { ElementMap } from './element-map.js';
import { collectionType, type LoadedCollection } from './key-type.js';
import { ITEMS_PER_STEP } from './work.js';

const SCORE_BYTES = 8;
const scoreBytes = Buffer.allocUnsafeSlow(SCORE_BYTES);
const scoreView = new DataView(scoreBytes.buffer);

export interface Member {
  /** Binary string. */
  readonly name: string;
  readonly score: number;
}

export class SortedSet implements LoadedCollection {
  /** Callers must not modify this map. It also maintains the score order. */
  readonly byName: ElementMap;
  readonly #log: RollbackLog;
  #unloadedCount = 0;

  constructor(elements: Elements, log: RollbackLog) {
    this.byName = new ElementMap(elements, scoreOf);
    this.#log = log;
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
    const removed: Member[] = [];
    for (let member = this.at(rank); member !== undefined && removed.length < count; member = this.at(rank)) {
      this.delete(member.name);
      if (removed.push(member) % ITEMS_PER_STEP === 0) yield;
    }
    return removed;
  }

  /** Returns a member's zero-based rank, or undefined if it is missing. */
  rank(name: string): number | undefined {
    const score = this.score(name);
    if (score === undefined) return undefined;
    const order = this.byName.packed?.byValue;
    if (order === undefined) return this.byName.unpacked.indexOf(name);
    order.seek(score, name);
    return order.rank;
  }

  /** Counts the members that satisfy `isFirst`. They must form a prefix of the score order. */
  countBefore(isFirst: (member: Member) => boolean): number {
    if (this.byName.size === 0) return 0;
    const { packed } = this.byName;
    if (packed === undefined) return binarySearch(this.byName.size, (rank) => isFirst(this.#unpackedAt(rank)));
    packed.byValue.seekBy((score, offset) => isFirst({ name: packed.records.name(offset), score }));
    return packed.byValue.rank;
  }

  at(rank: number): Member | undefined {
    const { packed } = this.byName;
    if (rank < 0 || rank >= this.byName.size) return undefined;
    if (packed === undefined) return this.#unpackedAt(rank);
    const { byValue, records } = packed;
    byValue.seekRank(rank);
    return { name: records.name(byValue.pointer), score: byValue.key };
  }

  /** Iterates forwards or backwards from `rank`. The set must not be modified during iteration. */
  *from(rank: number, isReverse = false): Generator<Member, void> {
    const { packed } = this.byName;
    if (packed !== undefined) {
      yield* packed.byValue.from(rank, isReverse, (offset, score) => ({ name: packed.records.name(offset), score }));
      return;
    }
    for (let at = rank; at >= 0 && at < this.byName.size; at += isReverse ? -1 : 1) yield this.#unpackedAt(at);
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

  #unpackedAt(rank: number): Member {
    const { unpacked } = this.byName;
    return { name: unpacked.nameAt(rank), score: unpacked.scoreAt(rank) };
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
