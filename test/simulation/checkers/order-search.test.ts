import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { Prng } from '../world/prng.js';
import { checkLinearizable, type RegisterOp } from './linearizability.js';
import { findOrder, type Specification } from './order-search.js';

const REGISTER: Specification<{ value: string }, RegisterOp> = {
  initial: { value: '' },
  apply: (state, { writes, value }) => (writes ? [{ value }] : value === state.value ? [state] : []),
  fingerprint: ({ value }) => value,
  mustPrecede: (first, second) => first.end < second.start,
};

function access(writes: boolean, value: string, start: number, end: number): RegisterOp {
  return { by: 'a', key: 'k', outcome: 'done', writes, value, start, end };
}

test('the search for an order agrees with the register check on random histories', (t) => {
  const random = new Prng(SEED);
  const verdicts = new Set<boolean>();
  for (let left = byMode(1_000, 20_000); left > 0; left--) {
    const values = ['a', 'b', 'c'];
    const ops = Array.from({ length: random.between(4, 8) }, (_, at) => {
      const start = random.below(20);
      return access(at < values.length, values[at] ?? random.pick(['', ...values]), start, start + random.below(15));
    });
    const { isComplete } = findOrder(ops, REGISTER);
    t.is(isComplete, checkLinearizable(ops).length === 0, JSON.stringify(ops));
    verdicts.add(isComplete);
  }
  t.is(verdicts.size, 2);
});

test('the search for an order does not try every permutation of concurrent writes', (t) => {
  const writes = Array.from({ length: 11 }, (_, at) => access(true, `${at}`, 0, 1));
  const { isComplete, ops } = findOrder([...writes, access(false, 'other', 2, 3)], REGISTER);
  t.deepEqual([isComplete, ops], [false, writes]);
});
