/** What the console and `cartwheel status` show during an incident, compared with what clients experience. */
import test from 'ava';
import type { Browser } from 'playwright-core';
import { openBrowser } from '../../../scripts/harness/processes/browser.js';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { gatherStatus } from '../../../server/monitoring/status/gather.js';
import { retryOnTimeout } from '../../retry-on-timeout.js';
import { READY_MS, runProgram, STOP_MS } from '../processes.js';
import { openTab, startConsoleCluster, waitForCard, waitForVerdict, writeSiblings } from './console-fixtures.js';

let browser: Browser;

test.before(async () => {
  browser = await openBrowser();
});
test.after.always(() => browser.close());

test.serial(
  'the console warns before writes stop, keeps downtimes across a restart, and charts the errors',
  async (t) => {
    const keyspaces = ['all: n=5 w=5', 'one: n=1 r=1 w=1 sloppy=no', 'any: r=1 w=1', 'lock: w=1 strict=yes'];
    const { cluster, address, client } = await startConsoleCluster(
      t,
      3,
      ...keyspaces.flatMap((row) => ['--keyspace', row]),
    );
    const serving = cluster.node(0);
    const downSince = async (index: number): Promise<number> => {
      const { nodes } = await retryOnTimeout(() => gatherStatus('127.0.0.1', serving.port));
      return Date.parse(nodes.find(({ port }) => port === cluster.node(index).port)?.downSince ?? '');
    };
    const page = await openTab(t, browser);
    await page.goto(address);
    await waitForVerdict(page, 'Cluster is healthy');
    await waitForCard(page, 'Nodes', /version.*\d\.\d+\.\d/);
    for (const row of [
      'default322sloppytolerate 1 failure',
      'all:3 (5 configured)23sloppytolerate no failure',
      'one:111primaries onlytolerate no failure',
      'any:311sloppytolerate 2 failures',
      'lock:322stricttolerate 1 failure',
    ])
      await waitForCard(page, 'Keyspaces', row);

    const aliveMs = Date.now();
    await client.set('all:1', 'v');
    await cluster.node(2).kill();
    const warning = 'one more node failure can stop writes in keyspaces "default", "lock:"';
    await waitForVerdict(page, warning);
    await waitForCard(page, 'Keyspaces', /primaries onlystopped in 8[56] of 256/);
    await t.throwsAsync(client.set('all:1', 'v'), { message: /^NOREPLICAS/ });
    t.is(await client.set('k', 'v'), 'OK');
    const sinceMs = await downSince(2);
    // The cluster's clock may differ from the machine's by half a second.
    t.true(sinceMs >= aliveMs - 500 && sinceMs <= Date.now() + 500);
    const { code, output } = await runProgram(process.execPath, [
      ...nodeFlags(),
      NODE_PROGRAM,
      'status',
      '-p',
      serving.port,
    ]);
    t.is(code, 2);
    t.true(output.includes(`WARNING: ${warning}\n`), output);

    await cluster.node(1).kill();
    await waitForCard(page, 'Keyspaces', 'default322sloppystopped in 256 of 256');
    const timesMs = [await downSince(1), await downSince(2)];
    await serving.stop(STOP_MS, () => undefined);
    void serving.launch();
    await serving.ready(0, READY_MS);
    t.deepEqual([await downSince(1), await downSince(2)], timesMs);
    const reopened = await openTab(t, browser);
    await reopened.goto(address);
    const time = new Date(timesMs[1]).toLocaleTimeString('en-GB');
    await waitForCard(reopened, 'Nodes', new RegExp(`:${cluster.node(2).port}downsince [\\d -]*${time}`));
    await waitForVerdict(reopened, 'writes have stopped');

    t.is(await client.set('any:1', 'v'), 'OK');
    for (const key of 'abc') await t.throwsAsync(client.set(key, 'v'), { message: /^NOREPLICAS/ });
    for (const command of ['NOSUCH', 'GET']) await t.throwsAsync(client.call(command), { message: /^ERR/ });
    await reopened.goto(`${address}#view=load`);
    await waitForCard(reopened, 'Availability errors', 'errors3 in the last hour');
    await waitForCard(reopened, 'Client errors', 'errors2 in the last hour');
  },
);

test.serial("the console lists the whole cluster's unread siblings page by page, and no other keys", async (t) => {
  const { cluster, address, client } = await startConsoleCluster(
    t,
    2,
    '--scan-scope',
    'node',
    '--keyspace',
    'cart: n=1 r=1 w=1',
  );
  await client.mset(Array.from({ length: 2000 }, (_, at) => [`plain:${at}`, 'v']).flat());
  await Promise.all(
    cluster.ports.flatMap((port) => [sendCommand(port, 'INCR', 'count'), sendCommand(port, 'SADD', 'set', `${port}`)]),
  );
  const page = await openTab(t, browser);
  // With many keys, the first pages are empty.
  await page.route('**/api/keys', (route) => route.fulfill({ json: { keys: [], cursor: '0' } }), { times: 2 });
  await page.goto(`${address}#view=keys&type=siblings`);
  await waitForCard(page, 'Keys', 'No keys with siblings.');

  const keys = Array.from({ length: 160 }, (_, at) => `${at % 2 === 0 ? 'cart' : 'user'}:${at}`);
  await Promise.all([...keys, 'merged'].map((key) => writeSiblings(client, key, ['a', 'b'])));
  await writeSiblings(client, 'merged', ['ab']);
  await page.getByRole('button', { name: 'Search' }).click();
  const seen: string[] = [];
  for (let number = 1; ; number++) {
    await page.locator('.card', { hasText: `page ${number}`, hasNotText: 'Loading' }).waitFor();
    seen.push(...(await page.locator('.key-list bdi').allTextContents()));
    if (await page.getByRole('button', { name: 'Next' }).isDisabled()) break;
    await page.getByRole('button', { name: 'Next' }).click();
  }
  t.deepEqual(seen.sort(), keys.toSorted());
});

test.serial('the console says that writes have stopped while too few zones are reachable', async (t) => {
  const args = ['--peers', '', '--partitions', '16', '--zone', 'a', '--write-zones', '2'];
  const { cluster, address, client } = await startConsoleCluster(t, 1, ...args);
  const page = await openTab(t, browser);
  await page.goto(address);
  await waitForVerdict(page, 'writes have stopped.');
  await t.throwsAsync(client.set('k', 'v'), { message: /^NOREPLICAS/ });
  await cluster.join(['--zone', 'b']);
  await waitForCard(page, 'Keyspaces', '2, in 2 zonessloppytolerate no failure');
  await waitForVerdict(page, 'a single node failure can stop writes.');
  t.is(await client.set('k', 'v'), 'OK');
});
