/** Sets. */
import { isInt64 } from '../../cluster/versioning/decimal.js';
import { collectionType } from './key-type.js';
import { Keyed } from './keyed.js';

/** Redis keeps up to so many integers in order (`set-max-intset-entries`). */
const ORDERED_SIZE_MAX = 512;
/** As Redis writes it, with at most 19 digits. */
const INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;
/** All integers with so many characters have 64 bits. */
const SHORT_CHARACTERS = 18;

export class MemberSet extends Keyed {
  /** Returns whether the member is new. */
  add(member: string): boolean {
    return !this.has(member) && this.set(member);
  }

  /** Few integers come in rising order, as in Redis. */
  override names(): IterableIterator<string> {
    return this.size > ORDERED_SIZE_MAX ? super.names() : inOrder([...super.names()]).values();
  }

  /** Whether it consists of few integers. */
  get isOrdered(): boolean {
    return this.size <= ORDERED_SIZE_MAX && [...super.names()].every(isInteger);
  }
}

export const SET = collectionType('set', (...given) => new MemberSet(...given));

/** Members in the order in which Redis gives them, as far as it has one: up to 512 integers are rising. */
export function inOrder(members: readonly string[]): readonly string[] {
  if (members.length > ORDERED_SIZE_MAX || !members.every(isInteger)) return members;
  return members
    .map((member) => ({ member, value: Number(member) }))
    .sort((a, b) => a.value - b.value || Number(BigInt(a.member) - BigInt(b.member)))
    .map(({ member }) => member);
}

function isInteger(member: string): boolean {
  return INTEGER.test(member) && (member.length <= SHORT_CHARACTERS || isInt64(BigInt(member)));
}
