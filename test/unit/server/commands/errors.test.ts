import test from 'ava';
import { conflict, type Failure } from '../../../../cluster/failure.js';
import { asPartialWrite } from '../../../../cluster/quorum/outcome.js';
import { failureText } from '../../../../server/commands/errors.js';

/** Redis returns these codes only for commands that did not run, so client libraries retry them. */
const RETRYABLE = /^(?:NOREPLICAS|TRYAGAIN|CLUSTERDOWN|LOADING|READONLY|MASTERDOWN|MOVED|ASK|BUSY)\b/;
const COUNTS = { answered: 1, needed: 2 };
const REASON = { reason: 'something is wrong' };

/** Every variant of every failure. */
const FAILURES: { readonly [Code in Failure['code']]: readonly Failure[] } = {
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
  NotLeader: [conflict('NotLeader')],
  LeaderGone: [conflict('LeaderGone')],
  KeyBusy: [conflict('KeyBusy')],
  IndexBuilding: [conflict('IndexBuilding')],
  LocksRevoked: [conflict('LocksRevoked')],
  LocksTaken: [conflict('LocksTaken')],
  RowsChanged: [conflict('RowsChanged')],
  BatchRefused: [conflict('BatchRefused')],
  RequestFenced: [conflict('RequestFenced')],
};
const ALL: readonly Failure[] = Object.values(FAILURES).flat();

test('a write that may have taken effect never gets a retryable error code', (t) => {
  const inDoubt = ALL.map(failureText).filter((text) => text.includes('may still persist'));
  t.deepEqual(inDoubt, [
    'INDOUBT 1 of 2 required replicas acknowledged the write; it may still persist',
    'IOERR the store of this node failed: something is wrong; a write may still persist',
    'IOERR the store of this node failed: something is wrong; a write may still persist',
    'INDOUBT something is wrong; a write may still persist',
  ]);
  for (const text of inDoubt) t.notRegex(text, RETRYABLE);
});

test('a partially applied write never gets a retryable error code', (t) => {
  for (const failure of ALL) {
    const text = failureText(asPartialWrite(failure));
    t.notRegex(text, RETRYABLE);
    t.notRegex(text, /nothing was written/);
  }
});
