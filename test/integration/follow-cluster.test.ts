/** Moving from a Redis Cluster that changes meanwhile: slots move, masters come and go, and replicas take their places. */
import { spawn } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/processes/node-start.js';
import { waitUntil } from '../../scripts/processes/wait.js';
import { READY_MS, TestCluster } from './processes.js';
import { SourceCluster, TAGS } from './source-cluster.js';

test.serial('the copy is exact though slots move and masters are replaced, without beginning anew', async (t) => {
  const { source, follow, untilEqual } = await bothSides(t);
  const [first, second] = source.masters;
  const [heir, otherHeir] = await Promise.all([source.addReplica(first), source.addReplica(second)]);
  const program = follow();
  await untilEqual(program);
  await source.moveSlots(TAGS.slice(0, 6), second);
  await source.moveSlots(TAGS.slice(3, 9), first);
  await untilEqual(program);

  await source.failOver(heir);
  await untilEqual(program);
  await source.replace(second, otherHeir);
  await untilEqual(program);

  const added = await source.addMaster();
  await source.moveSlots(TAGS.slice(2, 5), added);
  await untilEqual(program);
  t.notRegex(program.said(), /anew/);
  t.is(await program.end('SIGINT'), 0, program.said());
});

test.serial('slots may move during the first copy and while nobody follows, and a master may be flushed', async (t) => {
  const { source, follow, untilEqual } = await bothSides(t);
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
  t.regex(program.said(), /a master of the source was flushed: all has to be copied anew/);
});

test.serial('an end while a slot moves, or while a master is dead, is no success', async (t) => {
  const { source, follow, untilEqual } = await bothSides(t);
  const [, second] = source.masters;
  const moving = follow();
  await untilEqual(moving);
  const finish = await source.beginMove(TAGS[0]);
  t.is(await moving.end('SIGINT'), 1);
  t.regex(moving.said(), /the copy may not be complete: slots of the source were moving at the end/);

  await finish();
  const lost = follow('--replace');
  await untilEqual(lost);
  await second.redis.stop();
  await waitUntil('it tells of the link', READY_MS, () => lost.lastLine().startsWith('no link') || lost.said());
  t.is(await lost.end('SIGINT'), 1);
  t.regex(lost.said(), /the copy may not be complete: there was no link to 127.0.0.1:\d+ at the end/);
});

test.serial('MIGRATE of a node of a Redis Cluster brings its keys here', async (t) => {
  const { source, ours } = await bothSides(t);
  await source.write();
  for (const { client } of source.masters) {
    for (const key of await client.keys('*')) {
      await client.call('MIGRATE', '127.0.0.1', ours.options.port ?? 0, key, 0, READY_MS, 'COPY');
    }
  }
  t.is(await source.differenceTo(ours), undefined);
});

async function bothSides(t: ExecutionContext) {
  const source = new SourceCluster();
  t.teardown(() => source.close());
  const [cluster] = await Promise.all([TestCluster.start({ nodeCount: 1 }), source.start()]);
  const ours = new Redis(cluster.node(0).port, '127.0.0.1');
  t.teardown(async () => {
    ours.disconnect();
    await cluster.close();
  });
  const follow = (...options: readonly string[]) => {
    const url = `redis://127.0.0.1:${source.masters[0].redis.port}`;
    const args = [...nodeFlags(), NODE_PROGRAM, 'follow', url, '--port', `${cluster.node(0).port}`, ...options];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    t.teardown(() => child.kill('SIGKILL'));
    let said = '';
    child.stderr.on('data', (text) => {
      said += text;
    });
    const ended = new Promise((resolve) => child.on('close', resolve));
    const end = (signal: NodeJS.Signals): Promise<unknown> => {
      child.kill(signal);
      return ended;
    };
    return { said: () => said, lastLine: () => said.trimEnd().split('\n').at(-1) ?? '', end };
  };
  /** Writes once more, and waits until all is here and no slot moves. */
  const untilEqual = async (program: ReturnType<typeof follow>): Promise<void> => {
    await source.write();
    await waitUntil(
      'the copy is equal',
      READY_MS,
      async () => {
        const difference = await source.differenceTo(ours);
        return (
          (difference === undefined && program.lastLine().startsWith('following')) || `${difference}; ${program.said()}`
        );
      },
      200,
    );
  };
  return { source, ours, follow, untilEqual };
}
