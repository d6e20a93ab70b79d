/**
 * Replicates from a Redis Cluster while its slots migrate, masters are added and removed, and replicas are promoted.
 */
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { connectEmptied, FollowRun, untilInfo } from './migration/follow-fixtures.js';
import { READY_MS, TestCluster } from './processes.js';
import { SourceCluster, TAGS } from './source-cluster.js';

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start({ nodeCount: 1 });
});

test.after.always(() => cluster.close());

test.serial('follow stays exact through slot migrations and failovers, without a second full sync', async (t) => {
  const { source, follow, untilEqual } = await setUp(t);
  const [first, second] = source.masters;
  const [replica, otherReplica] = await Promise.all([source.addReplica(first), source.addReplica(second)]);
  const program = follow();
  await untilEqual(program);
  await source.moveSlots(TAGS.slice(0, 6), second);
  await source.moveSlots(TAGS.slice(3, 9), first);
  await untilEqual(program);

  await source.failOver(replica);
  await untilEqual(program);
  await source.replace(second, otherReplica);
  await untilEqual(program);

  const added = await source.addMaster();
  await source.moveSlots(TAGS.slice(2, 5), added);
  await untilEqual(program);
  t.notRegex(program.output, /copying everything again/);
  t.is(await program.end('SIGINT'), 0, program.output);
});

test.serial(
  'follow handles slot migrations during the initial sync and its own downtime, and a flushed master',
  async (t) => {
    const { source, follow, untilEqual } = await setUp(t);
    const [first, second] = source.masters;
    await source.write();
    const killed = follow();
    await source.moveSlots(TAGS.slice(0, 8), second);
    await untilEqual(killed);
    await killed.end('SIGKILL');
    await source.moveSlots(TAGS.slice(4), first);
    const program = follow();
    await untilEqual(program);

    await second.client.flushall();
    await untilEqual(program);
    t.regex(program.output, /a master of the source was flushed: copying everything again/);
  },
);

test.serial('follow exits with code 1 if stopped during a slot migration or while a master is down', async (t) => {
  const { source, follow, untilEqual } = await setUp(t);
  const [, second] = source.masters;
  const moving = follow();
  await untilEqual(moving);
  const finish = await source.beginMove(TAGS[0]);
  t.is(await moving.end('SIGINT'), 1);
  t.regex(moving.output, /the copy may not be complete: slots of the source were moving at the end/);

  await finish();
  const lost = follow('--replace');
  await untilEqual(lost);
  await second.redis.stop();
  await lost.until(/^no link/);
  t.is(await lost.end('SIGINT'), 1);
  t.regex(lost.output, /the copy may not be complete: there was no link to 127.0.0.1:\d+ at the end/);
});

test.serial('follow stopped just after a slot migration catches up and exits with code 0', async (t) => {
  const { source, follow, untilEqual } = await setUp(t);
  const program = follow();
  await untilEqual(program);
  const finish = await source.beginMove(TAGS[0]);
  await program.until(/^slots migrating/);
  await finish();
  t.is(await program.end('SIGINT'), 0, program.output);
});

test.serial('REPLICAOF follows all masters of a Redis Cluster', async (t) => {
  const { source, ours } = await setUp(t);
  await source.addMaster().then((third) => source.moveSlots(TAGS.slice(0, 3), third));
  await source.write();
  t.is(await ours.call('REPLICAOF', '127.0.0.1', source.masters[1].redis.port), 'OK');
  await untilInfo(ours, /master_link_status:up/);
  await source.write();
  await waitUntil('the copy is equal', READY_MS, async () => (await source.differenceTo(ours)) ?? true, 200);
});

test.serial('MIGRATE copies keys from a Redis Cluster node into Cartwheel', async (t) => {
  const { source, ours } = await setUp(t);
  await source.write();
  for (const { client } of source.masters) {
    for (const key of await client.keys('*')) {
      await client.call('MIGRATE', '127.0.0.1', ours.options.port ?? 0, key, 0, READY_MS, 'COPY');
    }
  }
  t.is(await source.differenceTo(ours), undefined);
});

async function setUp(t: ExecutionContext) {
  const source = new SourceCluster();
  t.teardown(() => source.close());
  const { port } = cluster.node(0);
  const [ours] = await Promise.all([connectEmptied(t, port), source.start()]);
  const follow = (...options: readonly string[]): FollowRun =>
    new FollowRun(t, `redis://127.0.0.1:${source.masters[0].redis.port}`, port, options);
  /** Writes once more, then waits until both sides are equal and no slot is migrating. */
  const untilEqual = async (program: FollowRun): Promise<void> => {
    await source.write();
    await waitUntil(
      'the copy is equal',
      READY_MS,
      async () => {
        const difference = await source.differenceTo(ours);
        return (
          (difference === undefined && program.lastLine.startsWith('following')) || `${difference}; ${program.output}`
        );
      },
      200,
    );
  };
  return { source, ours, follow, untilEqual };
}
