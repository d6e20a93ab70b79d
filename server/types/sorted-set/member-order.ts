/** The members of a sorted set by rank: those in memory, or those together with the loaded blocks of a score index. */

import { binarySearch } from '../../../cluster/bytes/binary-search.js';
import { NotLoaded } from '../../../cluster/collections/data-type.js';
import type { LoadedBlocks } from '../../../cluster/collections/scores/loaded-blocks.js';
import {
  type Block,
  type BlockQuery,
  countBelow,
  END_KEY,
  FIRST_KEY,
  keyOf,
  type Member,
  memberOf,
} from '../../../cluster/collections/scores/score-keys.js';
import type { ElementMap } from '../../datatypes/element-map.js';

export interface MemberOrder {
  /** Counts the members that sort before `place`, which need not be a member. */
  countBefore(place: Member): number;
  /** The member must exist. */
  rank(member: Member): number;
  at(rank: number): Member | undefined;
  /** `expected` is how many members the caller will probably take. */
  from(rank: number, isReverse: boolean, expected: number): Generator<Member, void>;
}

export class LoadedOrder implements MemberOrder {
  constructor(readonly byName: ElementMap) {}

  countBefore({ score, name }: Member): number {
    const { packed, unpacked, size } = this.byName;
    if (size === 0) return 0;
    if (packed === undefined)
      return binarySearch(size, (at) => {
        const other = unpacked.scoreAt(at);
        return other < score || (other === score && unpacked.nameAt(at) < name);
      });
    packed.byValue.seekBy((other, offset) => other < score || (other === score && packed.records.name(offset) < name));
    return packed.byValue.rank;
  }

  rank({ score, name }: Member): number {
    const order = this.byName.packed?.byValue;
    if (order === undefined) return this.byName.unpacked.indexOf(name);
    order.seek(score, name);
    return order.rank;
  }

  at(rank: number): Member | undefined {
    const { packed, size } = this.byName;
    if (rank < 0 || rank >= size) return undefined;
    if (packed === undefined) return this.#unpackedAt(rank);
    const { byValue, records } = packed;
    byValue.seekRank(rank);
    return { name: records.name(byValue.pointer), score: byValue.key };
  }

  *from(rank: number, isReverse: boolean): Generator<Member, void> {
    const { packed, size } = this.byName;
    if (packed !== undefined) {
      yield* packed.byValue.from(rank, isReverse, (offset, score) => ({ name: packed.records.name(offset), score }));
      return;
    }
    for (let at = rank; at >= 0 && at < size; at += isReverse ? -1 : 1) yield this.#unpackedAt(at);
  }

  #unpackedAt(rank: number): Member {
    const { unpacked } = this.byName;
    return { name: unpacked.nameAt(rank), score: unpacked.scoreAt(rank) };
  }
}

/**
 * The committed members, minus the overridden ones, plus the loaded ones. Methods throw `NotLoaded` for a missing
 * block.
 */
export class IndexedOrder implements MemberOrder {
  constructor(
    private readonly loaded: LoadedOrder,
    private readonly blocks: LoadedBlocks,
  ) {}

  /** How many members the batch has loaded or added. A rank differs from the committed one by no more. */
  get touched(): number {
    return Math.max(this.blocks.overridden.length, this.loaded.byName.size);
  }

  countBefore(place: Member): number {
    const key = keyOf(place);
    if (key === FIRST_KEY) return 0;
    if (key === END_KEY) return this.#size;
    const block = this.#blockOf(key);
    if (block === undefined) throw new NotLoaded({ kind: 'order', names: [], blocks: { by: 'key', key } });
    return this.#rankOf(key, block);
  }

  /** Guesses instead of throwing, so that one run of a job finds the blocks of all its `ZRANK` commands. */
  rank(member: Member): number {
    const key = keyOf(member);
    const block = this.#blockOf(key);
    if (block === undefined) this.blocks.missed.push({ by: 'key', key });
    return block === undefined ? 0 : this.#rankOf(key, block);
  }

  at(rank: number): Member | undefined {
    return this.from(rank, false, 1).next().value ?? undefined;
  }

  *from(first: number, isReverse: boolean, expected: number): Generator<Member, void> {
    const { all } = this.blocks;
    const step = isReverse ? -1 : 1;
    for (let rank = first; rank >= 0 && rank < this.#size;) {
      const block = all.at(binarySearch(all.length, (at) => this.#rankOf(all[at].to, all[at]) <= rank));
      const start = block === undefined ? Number.POSITIVE_INFINITY : this.#rankOf(block.from, block);
      if (block === undefined || start > rank) {
        if (this.blocks.addCached(this.#around(rank, rank))) continue;
        const taken = Math.abs(rank - first);
        const blocks = this.#around(rank, rank + step * (taken < expected ? expected - taken : taken));
        throw new NotLoaded({ kind: 'order', names: [], blocks });
      }
      const keys = this.#keysIn(block);
      for (; rank >= start && rank < start + keys.length; rank += step) yield memberOf(keys[rank - start]);
    }
  }

  /** Loads members by name, if that needs no I/O. Returns whether all are loaded. */
  tryLoad(members: readonly Member[]): boolean {
    const isLoaded = ({ name }: Member): boolean => this.loaded.byName.has(name);
    if (members.every(isLoaded)) return true;
    return this.blocks.inMemory.loadNamed(members.map(({ name }) => name)) && members.every(isLoaded);
  }

  #blockOf(key: string): Block | undefined {
    const { blocks } = this;
    return blocks.blockOf(key) ?? (blocks.addCached({ by: 'key', key }) ? blocks.blockOf(key) : undefined);
  }

  get #size(): number {
    return this.blocks.size - this.blocks.overridden.length + this.loaded.byName.size;
  }

  #rankOf(key: string, { rank, keys }: Block): number {
    const committed = rank + countBelow(keys, key);
    return committed - countBelow(this.blocks.overridden, key) + this.loaded.countBefore(memberOf(key));
  }

  #keysIn({ from, to, keys }: Block): readonly string[] {
    const { blocks, loaded } = this;
    const overridden = blocks.overridden.slice(countBelow(blocks.overridden, from), countBelow(blocks.overridden, to));
    let skipped = 0;
    const merged: string[] = [];
    for (const key of keys) {
      if (key === overridden[skipped]) skipped++;
      else merged.push(key);
    }
    // The store has lost or damaged a row.
    if (skipped < overridden.length) throw new NotLoaded({ kind: 'all' });
    for (const member of loaded.from(loaded.countBefore(memberOf(from)), false)) {
      const key = keyOf(member);
      if (key >= to) break;
      merged.push(key);
    }
    return merged.length + skipped > keys.length ? merged.sort() : merged;
  }

  /** Selects the blocks that may hold the ranks between these two. */
  #around(one: number, other: number): BlockQuery {
    const first = Math.max(0, Math.min(one, other) - this.touched);
    const last = Math.min(this.blocks.size, Math.max(one, other) + this.touched);
    return { by: 'rank', first, last, from: FIRST_KEY };
  }
}
