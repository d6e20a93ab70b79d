/** The set type. */
import { isInt64 } from '../../../cluster/types/decimal.js';
import { collectionType } from '../../datatypes/key-type.js';
import { Keyed } from '../../datatypes/keyed.js';

/** Largest set of integers that Redis keeps sorted (`set-max-intset-entries`). */
const ORDERED_SIZE_MAX = 512;
/** An integer in Redis's canonical form, with at most 19 digits. */
const INTEGER = /^(?:0|-?[1-9]\d{0,18})$/;
/** Any integer of up to this length fits in 64 bits. */
const SHORT_CHARACTERS = 18;

export class MemberSet extends Keyed {
  /** Returns whether the member is new. */
  add(member: string): boolean {
    if (!this.has(member)) return this.set(member);
    this.reassign(member);
    return false;
  }

  /** Small sets of integers are returned in ascending order, as in Redis. */
  override names(): IterableIterator<string> {
    return this.size > ORDERED_SIZE_MAX ? super.names() : inOrder([...super.names()]).values();
  }

  /** Whether Redis would encode this set as an intset. */
  get isOrdered(): boolean {
    return this.size <= ORDERED_SIZE_MAX && [...super.names()].every(isInteger);
  }
}

export const SET = collectionType(
  'set',
  (...given) => new MemberSet(...given),
  ({ value }) => value.length === 0,
);

/**
 * Sorts the members numerically if Redis would, i.e. if they are at most 512 integers. Otherwise returns them
 * unchanged.
 */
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
