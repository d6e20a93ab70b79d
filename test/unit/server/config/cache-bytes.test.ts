import test from 'ava';
import { cacheBytes } from '../../../../server/config/cache-bytes.js';

const MB = 1024 ** 2;
const GB = 1024 ** 3;

test('without maxmemory, the cache is a share of system memory between 100 MB and 2 GB', (t) => {
  t.is(cacheBytes(0, GB), 100 * MB);
  t.is(cacheBytes(0, 8 * GB), 256 * MB);
  t.is(cacheBytes(0, 640 * GB), 2 * GB);
  t.true(cacheBytes(0) >= 100 * MB);
});

test('maxmemory sets the cache size, with a minimum of 8 MB', (t) => {
  t.is(cacheBytes(3 * GB, GB), 3 * GB);
  t.is(cacheBytes(1), 8 * MB);
});
