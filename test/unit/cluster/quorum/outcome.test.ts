import test from 'ava';
import type { Failure } from '../../../../cluster/failure.js';
import { beforeWriting, CombinedOutcome, isRetryable, moreInformative } from '../../../../cluster/quorum/outcome.js';
import { failureText } from '../../../../server/commands/errors.js';

const FULL: Failure = { code: 'StoreFailed', reason: 'the disk is full' };
const TOO_FEW: Failure = { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false };

function shared(...failures: readonly (Failure | undefined)[]): Failure | undefined {
  const outcome = new CombinedOutcome();
  for (const failure of failures) outcome.add(failure);
  return outcome.failure;
}

test('a store that has failed may have written, unless it says otherwise', (t) => {
  t.false(isRetryable(FULL));
  t.true(isRetryable(beforeWriting(FULL)));
  t.regex(failureText(FULL), /; a write may still persist$/);
  t.regex(failureText(beforeWriting(FULL)), /; nothing was written$/);
});

test('of several runs a client hears of the one that may have written, or else of the store that has failed', (t) => {
  const ranked = [FULL, beforeWriting(FULL), TOO_FEW];
  for (const [at, failure] of ranked.entries()) {
    for (const other of ranked.slice(at))
      t.deepEqual([moreInformative(failure, other), moreInformative(other, failure)], [failure, failure]);
  }
});

test('several writes together have done nothing only if none of them has', (t) => {
  t.is(shared(undefined, undefined), undefined);
  for (const failure of [TOO_FEW, beforeWriting(FULL)]) {
    t.is(shared(failure, TOO_FEW), failure);
    for (const other of [undefined, FULL]) {
      const together = shared(failure, other);
      t.is(together?.code, failure.code);
      t.false(together !== undefined && isRetryable(together));
    }
  }
});
