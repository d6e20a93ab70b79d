import test from 'ava';
import type { Failure } from '../../../../cluster/failure.js';
import { beforeWriting, CombinedOutcome, isRetryable, moreInformative } from '../../../../cluster/quorum/outcome.js';
import { failureText } from '../../../../server/commands/errors.js';

const FULL: Failure = { code: 'StoreFailed', reason: 'the disk is full' };
const TOO_FEW: Failure = { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false };

function combine(...failures: readonly (Failure | undefined)[]): Failure | undefined {
  const outcome = new CombinedOutcome();
  for (const failure of failures) outcome.add(failure);
  return outcome.failure;
}

test('a store failure is retryable only if it occurred before writing', (t) => {
  t.false(isRetryable(FULL));
  t.true(isRetryable(beforeWriting(FULL)));
  t.regex(failureText(FULL), /; a write may still persist$/);
  t.regex(failureText(beforeWriting(FULL)), /; nothing was written$/);
});

test('across attempts, a possible write is reported first, then a store failure', (t) => {
  const ranked = [FULL, beforeWriting(FULL), TOO_FEW];
  for (const [at, failure] of ranked.entries()) {
    for (const other of ranked.slice(at))
      t.deepEqual([moreInformative(failure, other), moreInformative(other, failure)], [failure, failure]);
  }
});

test('a combined failure is retryable only if none of its writes took effect', (t) => {
  t.is(combine(undefined, undefined), undefined);
  for (const failure of [TOO_FEW, beforeWriting(FULL)]) {
    t.is(combine(failure, TOO_FEW), failure);
    for (const other of [undefined, FULL]) {
      const together = combine(failure, other);
      t.is(together?.code, failure.code);
      t.false(together !== undefined && isRetryable(together));
    }
  }
});
