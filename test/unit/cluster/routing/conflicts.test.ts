import test from 'ava';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import { conflict } from '../../../../cluster/failure.js';
import { mayHaveWritten } from '../../../../cluster/quorum/outcome.js';
import { FAILURE } from '../../../../cluster/routing/forward-message.js';
import { failureText } from '../../../../server/commands/errors.js';

test('a conflict keeps its code between nodes, in the bytes that earlier releases send', (t) => {
  for (const [code, reason] of [
    ['LeaderGone', 'the nodes that lead its keys keep going away'],
    ['KeyBusy', 'a large collection is being read'],
    ['IndexBuilding', 'the score index of a sorted set is being built'],
    ['LocksRevoked', 'the transaction took too long, and its keys were given to others'],
  ] as const) {
    const bytes = encode(FAILURE, conflict(code));
    t.deepEqual(bytes, encode(FAILURE, { code: 'Overloaded', reason }));
    t.is(decode(FAILURE, bytes).code, code);
  }
});

test('a client sees a conflict as TRYAGAIN', (t) => {
  t.false(mayHaveWritten(conflict('LocksTaken')));
  t.is(failureText(conflict('LocksTaken')), 'TRYAGAIN its keys are locked by other transactions; nothing was written');
});
