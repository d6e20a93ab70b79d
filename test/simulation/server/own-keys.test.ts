/** A job waits only for its own keys. These stories cover what the `heldKeys` workload does not reach. */
import test, { type ExecutionContext } from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { WRITES_IN_FLIGHT_MIN } from '../../../cluster/quorum/limits.js';
import { ROW, STRICT_ROW } from '../fixtures/small-cluster.js';
import type { Client, Command, Reply } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import { lockKey } from './lock-key.js';
import type { Stage } from './stage.js';

const PROMPT_US = 1_000_000;

interface Scene {
  readonly stage: Stage;
  /** Connects to a node that does not lead the keys with the tag `{t}`. */
  connect(): Promise<Client>;
}

function story(
  title: string,
  play: (t: ExecutionContext, scene: Scene) => Promise<void>,
  keyspace: KeyspaceRow = ROW,
): void {
  test.serial(title, (t) =>
    onHealthyCluster(
      3,
      1,
      (stage) => {
        const [origin] = stage.origins.filter((machine) => machine !== stage.leaderOf('{t}'));
        return play(t, { stage, connect: () => stage.connect([origin]) });
      },
      keyspace,
    ),
  );
}

/** `MSET` takes its locks from the client's node, whereas `MULTI` is forwarded to the leader. */
const WRITES: Readonly<Record<string, (client: Client, value: number, ...keys: string[]) => Promise<Reply>>> = {
  MSET: (client, value, ...keys) => client.call('MSET', ...keys.flatMap((key) => [`{t}${key}`, value])),
  MULTI: (client, value, ...keys) => client.multi(keys.map((key) => ['SET', `{t}${key}`, value])),
};

for (const [name, write] of Object.entries(WRITES)) {
  story(`${name} does not wait for the keys of a later job in its batch`, async (t, { stage, connect }) => {
    const [first, second] = [await connect(), await connect()];
    const [unlockEarly, unlockLate] = [await lockKey(stage, '{t}early'), await lockKey(stage, '{t}a-late')];
    const writes = [write(first, 1, 'early', 'shared'), write(second, 2, 'shared', 'a-late')];
    await stage.sleep(PROMPT_US);
    unlockEarly();
    t.is((await stage.within(PROMPT_US, writes[0]))?.outcome, 'ok');
    unlockLate();
    t.is((await writes[1]).outcome, 'ok');
  });

  story(
    `${name} keeps its client's order if an earlier job has left a stalled queue`,
    async (t, { stage, connect }) => {
      const [other, client] = [await connect(), await connect()];
      const [unlockFirst, unlockSecond] = [await lockKey(stage, '{t}first'), await lockKey(stage, '{t}a-second')];
      const writes = [write(other, 0, 'first', 'x'), write(await connect(), 0, 'ended', 'y')];
      await stage.sleep(10_000);
      writes.push(write(client, 1, 'ended', 'a-second', 'key'), write(client, 2, 'x', 'key'));
      for (const unlock of [unlockFirst, unlockSecond]) {
        await stage.sleep(PROMPT_US / 2);
        unlock();
      }
      await Promise.all(writes);
      t.is((await client.call('GET', '{t}key')).value, '2');
    },
  );

  story(`${name} on a free key does not wait for its client's job on another`, async (t, { stage, connect }) => {
    const [client, other] = [await connect(), await connect()];
    const unlock = await lockKey(stage, '{t}held');
    const writes = [write(client, 1, 'held', 'x'), write(client, 1, 'free', 'y')];
    await stage.sleep(1_000);
    t.is((await stage.within(PROMPT_US, write(other, 2, 'free', 'z')))?.outcome, 'ok');
    unlock();
    await Promise.all(writes);
  });
}

story('jobs that wait for the same key still share a batch', async (t, { stage, connect }) => {
  const clients = await Promise.all(Array.from({ length: 40 }, connect));
  const unlock = await lockKey(stage, '{t}held');
  const writes = clients.map((client, at) => WRITES.MSET(client, at, 'held', `own${at}`));
  await stage.sleep(PROMPT_US);
  unlock();
  t.is(new Set((await Promise.all(writes)).map(({ endedUs }) => endedUs)).size, 1);
});

const CROWDS: readonly Command[] = [
  ['SET', '{t}held', 1],
  ['INCR', '{t}held'],
  ['MSET', '{t}held', 1, '{t}other', 1],
];
for (const command of CROWDS) {
  story(`${command[0]}s that wait for a key leave capacity for other writes`, async (t, { stage, connect }) => {
    const [client, ...crowd] = await Promise.all(Array.from({ length: 3 * WRITES_IN_FLIGHT_MIN }, connect));
    const unlock = await lockKey(stage, '{t}held');
    const writes = crowd.map((each) => each.call(...command));
    await stage.sleep(1_000);
    t.is((await stage.within(PROMPT_US, client.call('SET', 'free', 1)))?.outcome, 'ok');
    unlock();
    await Promise.all(writes);
  });
}

story(
  'a command on a strict key does not wait for another strict key',
  async (t, { stage, connect }) => {
    const [waiter, client] = [await connect(), await connect()];
    await client.call('INCR', '{t}free');
    const unlock = await lockKey(stage, '{t}held');
    const waiting = waiter.call('INCR', '{t}held');
    for (const count of [2, 3]) t.is((await stage.within(PROMPT_US, client.call('INCR', '{t}free')))?.value, count);
    unlock();
    t.is((await waiting).value, 1);
  },
  { ...STRICT_ROW, strict: true },
);
