import test from 'ava';
import { TestCluster } from '../integration/processes.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';

/** A long request timeout, so that a busy machine does not fail the tests. */
const LONG_TIMEOUT_ARGS = ['--login-delay-max-ms', '0', '--request-timeout-ms', '10000'];

const redis = await Reference.open('cluster');
const cluster = await TestCluster.start({ args: LONG_TIMEOUT_ARGS });

test.after.always(async () => {
  await cluster.close();
  await redis.close();
});

compareTable(test, new Comparison(redis, cluster.node(0).port));
