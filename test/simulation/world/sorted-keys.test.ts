import test from 'ava';
import { SEED } from '../../run-mode.js';
import { Prng } from './prng.js';
import { SortedKeys } from './sorted-keys.js';

test('sorted keys list any range while they grow to several pages and shrink to none', (t) => {
  const random = new Prng(SEED);
  const draw = (): string => `${random.below(5_000)}`;
  const model = new Set(Array.from({ length: 700 }, draw));
  const keys = new SortedKeys(model);
  const apply = (change: 'add' | 'delete', names: readonly string[]): void => {
    for (const name of names) for (const set of [model, keys]) set[change](name);
    for (const [from, to] of [['', 'z'], [draw(), draw()], [draw(), draw()].sort()])
      t.is(
        keys.between(from, to).join(),
        [...model]
          .filter((key) => from <= key && key < to)
          .sort()
          .join(),
      );
  };
  for (let round = 0; round < 3; round++) {
    apply('add', Array.from({ length: 3_000 }, draw));
    apply('delete', Array.from({ length: 1_000 }, draw));
    apply('delete', [...model, 'missing']);
  }
});
