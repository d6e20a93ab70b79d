/** For commands that store their result as a sorted set. */
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { newElement } from '../../collections/new-element.js';
import type { Member } from '../../collections/sorted-set.js';
import { type Adding, replaceStep } from '../replace-key.js';
import type { Steps } from '../steps.js';

const SCORE_BYTES = 8;

const AS_SCORED: Adding<Member> = {
  command: 'zadd',
  words: ({ name, score }) => [String(score), name],
  element({ name, score }) {
    const value = Buffer.allocUnsafe(SCORE_BYTES);
    // There is no -0.
    value.writeDoubleLE(score + 0);
    return newElement(name, value);
  },
};

/** Replaces whatever the key holds by these members, or deletes it if there are none. Returns their number, or the text of an error. */
export function* storeStep(
  within: Keys,
  target: Address,
  members: readonly Member[],
): Steps<number | string | Failure> {
  const failed = yield* replaceStep(within, target, AS_SCORED, members);
  if (failed === undefined) return members.length;
  return 'error' in failed ? failed.error : failed;
}
