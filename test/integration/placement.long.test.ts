import test from 'ava';
import { Redis } from 'ioredis';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { screenLines } from '../../server/cli/status-screen.js';
import { CATCH_UP_MS, TestCluster } from './processes.js';

const KEYS = 500;

function fieldsOf(reply: unknown): Record<string, unknown> {
  const words = reply as unknown[];
  return Object.fromEntries(words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : [])));
}

test.serial('DYNAMO PLACEMENT says what a conversion copies, and CONVERT copies that', async (t) => {
  t.timeout(10 * CATCH_UP_MS);
  const args = ['--partitions', '32', '--transfer-settle-ms', '1000', '--protocol-version-max'];
  const cluster = await TestCluster.start({ nodeCount: 5, args: [...args, '16'] });
  t.teardown(() => cluster.close());
  const client = new Redis(cluster.node(0).port, '127.0.0.1', { protocol: 2 }).on('error', () => undefined);
  t.teardown(() => client.disconnect());
  const plan = async (...words: string[]) => fieldsOf(await client.call('DYNAMO', 'PLACEMENT', ...words));
  const screen = async (): Promise<string> =>
    screenLines(JSON.parse(`${await client.call('DYNAMO', 'STATUS')}`)).join('\n');
  const keys = Array.from({ length: KEYS }, (_, at) => `key:${at}`);
  await Promise.all(keys.map((key) => client.set(key, key)));

  await t.throwsAsync(() => plan('CONVERT'), { message: /not finalized/ });
  await t.throwsAsync(() => plan('NOW'), { message: /syntax error/ });
  await cluster.node(4).kill();
  await t.throwsAsync(() => plan('CONVERT'), { message: /is down/ });
  await cluster.revive(4);
  for (const at of [4, 3, 2, 1, 0]) await cluster.restart(at, [...args, '17']);
  await waitUntil(
    'the cluster is healthy',
    CATCH_UP_MS,
    async () => (await screen()).startsWith('healthy') || 'not yet',
  );
  await client.call('ACL', 'SETUSER', 'app', 'on', 'nopass', '+@all', '-@admin', '~*');
  t.regex(`${await client.call('ACL', 'DRYRUN', 'app', 'DYNAMO', 'PLACEMENT', 'CONVERT')}`, /no permissions/);

  const owners = () =>
    Promise.all(
      keys.map(
        async (key) => `${await client.call('DYNAMO', 'OWNERS', key)}`.match(/[0-9a-f]{40}/g)?.slice(0, 3) ?? [],
      ),
    );
  const [before, planned] = [await owners(), await plan()];
  t.log(JSON.stringify(planned));
  t.like(planned, { placement: 'scattered', replicas: 96, 'replica-sets-after': 5 });
  t.regex(await screen(), /placement\n {2}scattered; DYNAMO PLACEMENT/);
  t.deepEqual(await plan('CONVERT'), { ...planned, placement: 'neighbours' });
  t.regex(await screen(), /neighbours, \d+ % in place: \d+ replicas to copy/);
  await waitUntil(
    'the replicas have moved',
    CATCH_UP_MS,
    async () => /^ {2}neighbours$/m.test(await screen()) || 'not yet',
  );
  const copied = (await owners()).flatMap((ids, at) => ids.filter((id) => !before[at].includes(id)));
  t.is(copied.length, Number(planned['keys-to-copy']));
  t.like(await plan('CONVERT'), { 'replicas-to-move': 0, 'replica-sets': 5 });
  t.deepEqual(await client.mget(keys), keys);
});

test.serial('the option placement applies only when the cluster is created', async (t) => {
  t.timeout(10 * CATCH_UP_MS);
  const cluster = await TestCluster.start({ nodeCount: 4, args: ['--placement', 'scattered'] });
  t.teardown(() => cluster.close());
  await cluster.restart(0, ['--placement', 'neighbours']);
  for (const port of cluster.ports)
    t.regex(`${await sendCommand(port, 'INFO', 'everything')}`, /^placement:scattered/m);
});
