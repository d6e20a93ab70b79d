import test from 'ava';
import { cacheBytes } from '../../../../server/config/cache-bytes.js';

const MB = 1024 ** 2;
const GB = 1024 ** 3;

test('without a limit a node takes a share of its machine that is neither small nor large', (t) => {
  t.is(cacheBytes(0, GB), 100 * MB);
  t.is(cacheBytes(0, 8 * GB), 256 * MB);
  t.is(cacheBytes(0, 640 * GB), 2 * GB);
  t.true(cacheBytes(0) >= 100 * MB);
});

test('a limit counts as it is, but for one that is too small to work with', (t) => {
  t.is(cacheBytes(3 * GB, GB), 3 * GB);
  t.is(cacheBytes(1), 8 * MB);
});
