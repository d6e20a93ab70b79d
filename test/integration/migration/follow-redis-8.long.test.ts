/** Tests `cartwheel follow` with features that need Redis 8: field TTLs, idempotent stream producers and arrays. */
import test from 'ava';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { SEED } from '../../run-mode.js';
import { READY_MS, TestCluster } from '../processes.js';
import { assertVerified, connectEmptied, FollowRun, startProxy, startSource } from './follow-fixtures.js';
import { copyUnderFaults } from './follow-random.js';

const program = process.env.REDIS_8_SERVER;
if (program === undefined) throw new Error('set REDIS_8_SERVER to the redis-server of Redis 8.8');

let cluster: TestCluster;
let port: number;

test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: 1 });
  port = cluster.node(0).port;
});

test.after.always(() => cluster.close());

test.serial(`follow copies random writes of Redis 8 exactly under faults (TEST_SEED=${SEED})`, (t) =>
  copyUnderFaults(t, port, { seed: SEED, rounds: 2, program, redis8: true, arrays: true, flushes: true }),
);

test.serial(
  'follow stays exact when fields expire on the target before a delayed command arrives, and copies idempotency state',
  async (t) => {
    const ours = await connectEmptied(t, port);
    const { client: theirs, url, port: sourcePort } = await startSource(t, [], program);
    const add = (client: typeof ours, id: string) => client.call('XADD', 'stream', 'IDMP', 'producer', id, '*', 'a', 1);
    const copied = await add(theirs, 'in the snapshot');
    const proxy = await startProxy(t, sourcePort);
    const run = new FollowRun(t, proxy.url, port);
    await run.until(/nothing behind/);
    proxy.stall();
    const streamed = await add(theirs, 'in the stream');
    const writes = theirs.pipeline();
    for (const key of ['incremented', 'renewed', 'canary']) {
      writes.hset(key, 'kept', 1, 'brief', 41).call('HPEXPIRE', key, 300, 'FIELDS', 1, 'brief');
    }
    writes.hincrby('incremented', 'brief', 1).call('HPERSIST', 'incremented', 'FIELDS', 1, 'brief');
    await writes.call('HEXPIRE', 'renewed', 1000, 'FIELDS', 1, 'brief').exec();
    await waitUntil(
      'the TTLs have passed',
      READY_MS,
      async () => (await theirs.hexists('canary', 'brief')) === 0 || 'not yet',
    );
    proxy.resume();
    t.is(await run.end(), 0, run.output);
    await assertVerified(t, url, port);
    t.deepEqual([await add(ours, 'in the snapshot'), await add(ours, 'in the stream')], [copied, streamed]);
  },
);
