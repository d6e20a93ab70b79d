import test from 'ava';
import { TYPE_ROWS, TYPES } from '../../../cluster/types/table.js';

test('stored type codes never change, and are the indexes of their rows', (t) => {
  t.deepEqual(TYPES.slice(0, 7), ['hash', 'set', 'zset', 'list', 'stream', 'array', 'ReJSON-RL']);
  t.deepEqual(
    TYPE_ROWS.map(({ code }) => code),
    [...TYPE_ROWS.keys()],
  );
});

test('a type that joins its elements or gives them TTLs keeps their entries, in rows of their own', (t) => {
  for (const { name, join, hasElementTtls, carriesEntries, layout } of TYPE_ROWS)
    if (join !== undefined || hasElementTtls) t.true(carriesEntries && layout !== 'runs', name);
});
