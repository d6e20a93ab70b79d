import test from 'ava';
import type { ForwardableProgram, Keys } from '../../../../cluster/executor/keys.js';
import { ObservedKeys, type Step } from '../../../../server/notifications/keyspace-events/observed-keys.js';
import { addressAt } from '../../address-at.js';

/** The number of accesses that are reported for a transaction which has read one key at this node. */
function reportedAccesses(hasRunElsewhere: boolean): number[] {
  const reported: number[] = [];
  const beginStep = (): Step => {
    const accesses: Step['accesses'] = [];
    return { accesses, end: () => void reported.push(accesses.length) };
  };
  const keys: Pick<Keys, 'nowMs' | 'get' | 'transact'> = {
    nowMs: () => 0,
    get: (_address, state, done) => done(state, undefined, undefined),
    transact: (_wanted, run, done) => run(keys as Keys, () => done(undefined)),
  };
  const observer = { detectsMissing: true, needsFields: false, stateOf: () => undefined, beginStep };
  new ObservedKeys(keys as Keys, observer).transact(
    [],
    (within, end) => within.get(addressAt(0, 0, 'key'), undefined, () => end()),
    () => undefined,
    false,
    { hasRunElsewhere } as ForwardableProgram,
  );
  return reported;
}

test('a transaction that another node has committed emits no events for its earlier run at this node', (t) => {
  t.deepEqual(reportedAccesses(false), [1]);
  t.deepEqual(reportedAccesses(true), [0]);
});
