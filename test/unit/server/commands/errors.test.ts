import test from 'ava';
import type { Failure } from '../../../../cluster/failure.js';
import { asPartialWrite } from '../../../../cluster/quorum/outcome.js';
import { failureText } from '../../../../server/commands/errors.js';

/** Redis says these only of what did not run, so client libraries send such a command again. */
const SENT_AGAIN = /^(?:NOREPLICAS|TRYAGAIN|CLUSTERDOWN|LOADING|READONLY|MASTERDOWN|MOVED|ASK|BUSY)\b/;
const COUNTS = { answered: 1, needed: 2 };
const REASON = { reason: 'something is wrong' };

/** Each failure in all its forms. */
const FAILURES: { readonly [Code in Failure['code']]: readonly Extract<Failure, { readonly code: Code }>[] } = {
  WriteQuorumNotMet: [true, false].map((attempted) => ({ code: 'WriteQuorumNotMet', ...COUNTS, attempted })),
  ReadQuorumNotMet: [{ code: 'ReadQuorumNotMet', ...COUNTS }],
  StoreFailed: [undefined, true, false].map((wroteNothing) => ({
    code: 'StoreFailed',
    ...REASON,
    ...(wroteNothing !== undefined && { wroteNothing }),
  })),
  OutcomeUnknown: [{ code: 'OutcomeUnknown', ...REASON }],
  Refused: [{ code: 'Refused', ...REASON }],
  NotApplicable: [{ code: 'NotApplicable', ...REASON }],
  Unavailable: [{ code: 'Unavailable', ...REASON }],
  Overloaded: [{ code: 'Overloaded', ...REASON }],
};
const ALL: readonly Failure[] = Object.values(FAILURES).flat();

test('no client library sends a command again that may have taken effect', (t) => {
  const inDoubt = ALL.map(failureText).filter((text) => text.includes('may still persist'));
  t.deepEqual(inDoubt, [
    'INDOUBT 1 of 2 required replicas acknowledged the write; it may still persist',
    'IOERR the store of this node failed: something is wrong; a write may still persist',
    'IOERR the store of this node failed: something is wrong; a write may still persist',
    'INDOUBT something is wrong; a write may still persist',
  ]);
  for (const text of inDoubt) t.notRegex(text, SENT_AGAIN);
});

test('nor one of which another part may have taken effect', (t) => {
  for (const failure of ALL) {
    const text = failureText(asPartialWrite(failure));
    t.notRegex(text, SENT_AGAIN);
    t.notRegex(text, /nothing was written/);
  }
});
