/** The keys of one transaction are all strict, or none is. */
import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { Coordination } from '../coordination.js';
import { TRANSACTION_KEYS_MAX } from '../limits.js';
import type { WantedKey } from './taken.js';

const BOTH_KINDS: Failure = {
  code: 'Refused',
  reason: 'strict keys and others can not be in one transaction: those need a majority, these go on without',
};
const TOO_MANY: Failure = { code: 'Refused', reason: `one step may have ${TRANSACTION_KEYS_MAX} strict keys` };

/** A guess must not be the reason for a refusal. */
export function withoutOtherGuesses({ strict }: Coordination, keys: readonly WantedKey[]): readonly WantedKey[] {
  if (!keys.some(({ isGuess }) => isGuess)) return keys;
  const isStrict = keys.some(({ address, isGuess }) => isGuess !== true && strict.covers(address));
  return keys.filter(({ address, isGuess }) => isGuess !== true || strict.covers(address) === isStrict);
}

/** Why one transaction can't have these keys now. `address`: the key for which it may wait. */
export function strictHindrance(
  { strict }: Coordination,
  wanted: readonly WantedKey[],
): { readonly failure: Failure; readonly address?: Address } | undefined {
  const covered = wanted.filter(({ address }) => strict.covers(address));
  if (covered.length === 0) return undefined;
  if (covered.length < wanted.length) return { failure: BOTH_KINDS };
  if (covered.length > TRANSACTION_KEYS_MAX) return { failure: TOO_MANY };
  for (const { address } of covered) {
    const failure = strict.hindrance(address);
    if (failure !== undefined) return { failure, address };
  }
  return undefined;
}
