/** Sorted sets: members in the order of their scores, then of their bytes. */

import { countFirst } from '../../cluster/bytes/count-first.js';
import { copyOf } from '../../cluster/bytes/short-bytes.js';
import { copyShort } from '../../cluster/bytes/words.js';
import type { Gap } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { added, type Sums } from '../../cluster/versioning/sums.js';
import { ByName } from './by-name.js';
import { collectionType, type Open } from './key-type.js';
import { ITEMS_A_STEP } from './work.js';

const SCORE_BYTES = 8;
const scoreBytes = Buffer.allocUnsafeSlow(SCORE_BYTES);
const scoreView = new DataView(scoreBytes.buffer);

export interface Member {
  /** Binary string. */
  readonly name: string;
  readonly score: number;
}

export class SortedSet implements Open {
  /** Only for reading. Once the members are packed, it has their order too. */
  readonly byName: ByName;
  readonly #writing: ElementLog;
  /** How many elements are not loaded. */
  #others = 0;
  /** The order of few members. Made when it is first needed. */
  #few: Member[] | undefined;

  constructor(elements: readonly Element[], writing: ElementLog) {
    this.byName = new ByName(elements, scoreOf);
    this.#writing = writing;
  }

  get size(): number {
    return this.byName.size + this.#others;
  }

  /** Undefined: it is no member. */
  score(name: string): number | undefined {
    const value = this.byName.value(name);
    return value && scoreOf(value);
  }

  /** Whether all members have one score. Then they are in the order of their names. */
  get hasOneScore(): boolean {
    return this.at(0)?.score === this.at(this.size - 1)?.score;
  }

  /** Adds a member, or gives it another score. There is no -0. */
  set(name: string, given: number): void {
    this.#set(name, given, this.byName.get(name));
  }

  /** Gives a member the score that it has once `by` was added. */
  increase(name: string, score: number, by: number): void {
    const held = this.byName.get(name);
    this.#set(name, score, held, added('zset', held, String(by), this.#writing.dot));
  }

  /** Returns whether it was a member. */
  delete(name: string): boolean {
    const element = this.byName.get(name);
    if (element === undefined) return false;
    this.#writing.deleted(element);
    this.#remove(name);
    return true;
  }

  lacks(gap: Gap | undefined): void {
    this.#others = gap?.count ?? 0;
  }

  packed(): PackedElements {
    this.#few = undefined;
    return this.byName.pack();
  }

  take(changes: ElementChanges): void {
    for (const [name, element] of changes) {
      if (element !== undefined) this.#put(element);
      else this.#remove(name);
    }
  }

  /** Removes so many members from this rank on, and returns them in their order. */
  *removeAt(rank: number, count: number): Work<readonly Member[]> {
    const removed: Member[] = [];
    for (let member = this.at(rank); member !== undefined && removed.length < count; member = this.at(rank)) {
      this.delete(member.name);
      if (removed.push(member) % ITEMS_A_STEP === 0) yield;
    }
    return removed;
  }

  /** How many members come before this one. */
  rank(name: string): number | undefined {
    const score = this.score(name);
    if (score === undefined) return undefined;
    const order = this.byName.packed?.byValue;
    if (order === undefined) return this.#countBefore({ name, score });
    order.seek(score, name);
    return order.rank;
  }

  /** How many members, from the first in order, fulfil a condition that no later one does. */
  countBefore(isFirst: (member: Member) => boolean): number {
    if (this.byName.size === 0) return 0;
    const { packed } = this.byName;
    if (packed === undefined) {
      const few = this.#inOrder();
      return countFirst(few.length, (rank) => isFirst(few[rank]));
    }
    packed.byValue.seekBy((score, place) => isFirst({ name: packed.records.name(place), score }));
    return packed.byValue.rank;
  }

  at(rank: number): Member | undefined {
    const { packed } = this.byName;
    if (packed === undefined) return this.#inOrder()[rank];
    if (rank < 0 || rank >= packed.size) return undefined;
    const { byValue, records } = packed;
    byValue.seekRank(rank);
    return { name: records.name(byValue.place), score: byValue.key };
  }

  /** The members from this rank on, or back from it. None may be written meanwhile. */
  *from(rank: number, isBack = false): Generator<Member, void> {
    const { packed } = this.byName;
    if (packed !== undefined) {
      yield* packed.byValue.from(rank, isBack, (place, score) => ({ name: packed.records.name(place), score }));
      return;
    }
    const few = this.#inOrder();
    for (let at = rank; at >= 0 && at < few.length; at += isBack ? -1 : 1) yield few[at];
  }

  /** In order. */
  *names(): Generator<string, void> {
    for (const { name } of this.from(0)) yield name;
  }

  elements(): readonly Element[] {
    return [...this.each()];
  }

  /** In order where that is known, so that it is soon made again. */
  each(): Iterable<Element> {
    const { byName } = this;
    const { packed } = byName;
    if (packed !== undefined) return packed.byValue.from(0, false, (place) => packed.records.element(place));
    return this.#few?.flatMap(({ name }) => byName.get(name) ?? []) ?? byName.each();
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value } of elements) this.set(name, scoreOf(value));
  }

  #set(name: string, given: number, held: Element | undefined, sums?: Sums): void {
    this.#put(this.#writing.element(name, bytesOf(given + 0), 0, sums, held));
  }

  #put(element: Element): void {
    const { name, value } = element;
    this.#leaveOrder(name);
    this.byName.put(element);
    if (this.byName.packed !== undefined) this.#few = undefined;
    if (this.#few === undefined) return;
    const member = { name, score: scoreOf(value) };
    this.#few.splice(this.#countBefore(member), 0, member);
  }

  #remove(name: string): void {
    this.#leaveOrder(name);
    this.byName.delete(name);
  }

  #leaveOrder(name: string): void {
    const rank = this.#few && this.rank(name);
    if (rank !== undefined) this.#few?.splice(rank, 1);
  }

  #countBefore(member: Member): number {
    return this.countBefore((other) => inOrderOfScores(other, member) < 0);
  }

  #inOrder(): readonly Member[] {
    this.#few ??= Array.from(this.byName.each(), ({ name, value }) => ({ name, score: scoreOf(value) })).sort(
      inOrderOfScores,
    );
    return this.#few;
  }
}

export const SORTED_SET = collectionType('zset', (elements, log) => new SortedSet(elements, log));

function scoreOf(value: Buffer): number {
  copyShort(value, 0, scoreBytes, 0, SCORE_BYTES);
  return scoreView.getFloat64(0, true);
}

function bytesOf(score: number): Buffer {
  scoreView.setFloat64(0, score, true);
  return copyOf(scoreBytes);
}

/** For `sort`. No two members have one name. */
export function inOrderOfScores(a: Member, b: Member): number {
  return a.score < b.score || (a.score === b.score && a.name < b.name) ? -1 : 1;
}
