/** Commands at a node whose admission window stays at its lowest limit. */
import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { WINDOW } from '../../../server/net/connection/limits.js';
import type { Machine } from '../world/machine.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const HELD_US = 400_000;

function story(
  title: string,
  play: (t: ExecutionContext, stage: Stage, here: Machine, there: Machine) => Promise<void>,
) {
  test.serial(title, (t) =>
    onHealthyCluster(3, 1, async (stage) => {
      const [here, there] = stage.cluster.small.machines;
      assert(here.node !== undefined);
      here.node.delays.onLag(1_000_000);
      here.node.delays.onLag = () => undefined;
      await play(t, stage, here, there);
    }),
  );
}

/** Fills the window with reads that take `HELD_US`. */
async function fill(stage: Stage, here: Machine): Promise<void> {
  const { machines, network } = stage.cluster.small.cluster;
  for (const { host } of machines) network.stall(here.host, host, HELD_US);
  for (let at = 0; at < WINDOW.min; at++) void (await stage.connect([here])).call('GET', `key${at}`);
  await stage.sleep(1_000);
}

story('blocked clients leave the admission window', async (t, stage, here) => {
  for (let at = 0; at < 3 * WINDOW.min; at++) void (await stage.connect([here])).call('BLPOP', `queue${at}`, 0);
  t.is((await (await stage.connect([here])).call('INCR', 'key')).value, 1);
});

story('PING does not wait for admission, and a shutdown runs the commands that do', async (t, stage, here) => {
  await fill(stage, here);
  const client = await stage.connect([here]);
  t.is((await stage.within(1_000, client.call('PING')))?.value, 'PONG');
  const echo = client.call('ECHO', 'held');
  t.is(await stage.within(1_000, echo), undefined);
  await stage.cluster.stop(here);
  t.is((await echo).value, 'held');
});

story('a held pop of a closed client takes no later element', async (t, stage, here, there) => {
  const key = Array.from({ length: 50 }, (_, at) => `queue${at}`).find((each) => stage.leaderOf(each) === there) ?? '';
  const [worker, producer] = [await stage.connect([here]), await stage.connect([there])];
  await fill(stage, here);
  void worker.call('ECHO', 'held');
  void worker.call('BLPOP', key, 0);
  worker.end();
  await stage.sleep(HELD_US / 2);
  await producer.call('RPUSH', key, 'job');
  await stage.sleep(2 * HELD_US);
  t.is((await producer.call('LLEN', key)).value, 1);
});

story('a half-closed pipeline of pops runs to its end if it is not held', async (t, stage, _here, there) => {
  const client = await stage.connect([there]);
  const jobs = Array.from({ length: 200 }, (_, at) => `job${at}`);
  await client.call('RPUSH', 'queue', ...jobs);
  const replies = client.pipeline(jobs.map(() => ['BLPOP', 'queue', 1]));
  client.end();
  t.deepEqual((await replies).at(-1)?.value, ['queue', jobs.at(-1)]);
});
