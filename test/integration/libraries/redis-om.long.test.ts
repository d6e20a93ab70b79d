/** Tests redis-om entities stored as hashes. */
import test, { type ExecutionContext } from 'ava';
import { Client, type Entity, EntityId, type Repository, Schema } from 'redis-om';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const SAVES = 200;

const SONG = new Schema(
  'song',
  {
    title: { type: 'string' },
    seconds: { type: 'number' },
    isLive: { type: 'boolean' },
    recorded: { type: 'date' },
    studio: { type: 'point' },
    genres: { type: 'string[]' },
  },
  { dataStructure: 'HASH' },
);
const FULL = {
  title: 'Ænima',
  seconds: 399.5,
  isLive: false,
  recorded: new Date('1996-10-01T00:00:00.000Z'),
  studio: { longitude: -118.24, latitude: 34.05 },
  genres: ['rock', 'metal'],
};

async function open(t: ExecutionContext, index: number): Promise<Repository<Entity>> {
  const client = new Client();
  await client.open(`redis://127.0.0.1:${cluster.node(index).port}`);
  t.teardown(() => client.close());
  return client.fetchRepository(SONG);
}

test.serial(
  'redis-om: an entity that is saved through one node is read, changed, and removed through others',
  async (t) => {
    const [first, second, third] = [await open(t, 0), await open(t, 1), await open(t, 2)];
    const saved = await first.save(FULL);
    const id = String(saved[EntityId]);
    t.like(await second.fetch(id), FULL);
    const { title } = FULL;
    const changed = { title, seconds: 1, genres: ['rock'] };
    await second.save(id, changed);
    t.deepEqual(Object.entries(await third.fetch(id)), Object.entries(changed));
    const other = await third.save('other', { title: 'x' });
    t.deepEqual(
      (await first.fetch([id, 'other', 'missing'])).map((song) => song.title),
      [title, other.title, undefined],
    );
    await third.remove(id, 'other');
    t.deepEqual(
      (await first.fetch([id, 'other'])).map((song) => song.title),
      [undefined, undefined],
    );
  },
);

test.serial('redis-om: entities expire', async (t) => {
  const [first, second] = [await open(t, 0), await open(t, 1)];
  for (const id of ['soon', 'at', 'never']) await first.save(id, FULL);
  await first.expire('soon', 1);
  await second.expireAt('at', new Date(Date.now() + 1000));
  await waitUntil('the entities have expired', READY_MS, async () => {
    const titles = (await second.fetch(['soon', 'at'])).map(({ title }) => title);
    return titles.every((title) => title === undefined) || String(titles);
  });
  t.like(await second.fetch('never'), FULL);
});

test.serial('redis-om: a concurrent reader never sees a partly saved entity', async (t) => {
  const [writer, reader] = [await open(t, 0), await open(t, 1)];
  const save = (count: number) => writer.save('busy', { title: `${count}`, seconds: count });
  await save(0);
  let isDone = false;
  const reading = (async () => {
    let last = 0;
    while (!isDone) {
      const { title, seconds } = await reader.fetch('busy');
      t.is(title, String(seconds));
      t.true(Number(seconds) >= last);
      last = Number(seconds);
    }
  })();
  for (let count = 1; count <= SAVES; count++) await save(count);
  isDone = true;
  await reading;
});

test.serial('redis-om: entities survive a node being killed and restarted', async (t) => {
  const [first, second] = [await open(t, 0), await open(t, 1)];
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const saved = await first.save({ ...FULL, seconds: index });
    t.is((await second.fetch(String(saved[EntityId]))).seconds, index);
  });
});
