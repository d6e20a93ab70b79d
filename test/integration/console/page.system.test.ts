/** End-to-end tests of the web console in Chromium. */
import { createServer } from 'node:http';
import test from 'ava';
import type { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '../../../scripts/harness/processes/browser.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { StatusReport } from '../../../server/monitoring/cluster/status-report.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { openTab, startConsoleCluster, waitForCard, waitForVerdict, writeSiblings } from './console-fixtures.js';

const HTML = '<img src=x onerror=alert(1)><script>alert(2)</script>';
let browser: Browser;

test.before(async () => {
  browser = await openBrowser();
});
test.after.always(() => browser.close());

function open(page: Page, view: string): Promise<void> {
  return page.getByRole('navigation').getByRole('link', { name: view }).click();
}

async function siblingsOf(client: Redis, key: string): Promise<string[]> {
  const [, values] = (await client.callBuffer('GET', key, 'CONTEXT')) as [Buffer, Buffer[]];
  return values.map((value) => value.toString('latin1')).sort();
}

async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Log in' }).click();
}

function isWiderThanScreen(page: Page): Promise<unknown> {
  return page.evaluate('document.documentElement.scrollWidth > innerWidth');
}

longTest('the console shows a node going down, its restart, and a fourth node joining', async (t) => {
  const { cluster, consolePorts, address, client } = await startConsoleCluster(t, 3);
  const page = await openTab(t, browser);
  await page.goto(address);
  await waitForVerdict(page, 'Cluster is healthy');
  await waitForCard(page, 'Reachability', 'Each node reaches all others');
  const dead = `127.0.0.1:${cluster.node(2).port}`;

  await cluster.node(2).kill();
  await waitForVerdict(page, `${dead} has been down since`);
  await client.mset('a', 1, 'b', 2, 'c', 3);
  await waitForCard(page, 'In progress', new RegExp(`${dead} has missed \\d+ writes`));
  await waitForCard(page, 'Reachability', `No responding node can reach ${dead}`);
  await waitForCard(page, 'Ring', '256 partitions under-replicated');
  t.is(await page.locator('.ring .owner.down').count(), 1);

  await cluster.revive(2);
  await waitForVerdict(page, 'Cluster is healthy');
  await waitForCard(page, 'In progress', 'No transfers, no hints');

  const fourth = await cluster.join();
  await waitForCard(page, 'Ring', '4 nodes');
  await waitForCard(page, 'Nodes', new RegExp(`:${fourth.port}up25.0 %192`));

  await client.config('SET', 'slowlog-max-len', '64');
  await open(page, 'Load');
  await waitForCard(page, 'Events', `${dead}went down`);
  await waitForCard(page, 'Events', `:${fourth.port}joined`);
  await waitForCard(page, 'Events', 'was changed slowlog-max-len');
  await waitForCard(page, 'Commands', 'MSET1');
  await waitForCard(page, 'Memory', /MB of .* [MGT]B/);
  await page.getByRole('link', { name: 'MSET' }).click();
  await waitForCard(page, 'Latency', 'p99.9');
  const chosen = page.getByLabel('command');
  await waitUntil(
    'MSET is chosen',
    READY_MS,
    async () => (await chosen.inputValue()) === 'mset' || 'another command is selected',
  );

  await cluster.node(0).kill();
  await waitForVerdict(page, 'This node is not responding');
  await page.getByRole('link', { name: `127.0.0.1:${consolePorts[1]}` }).click();
  await waitForVerdict(page, `127.0.0.1:${cluster.node(0).port} has been down since`);
});

test.serial('merging two siblings in the console shows a concurrent write instead of replacing it', async (t) => {
  const { address, client } = await startConsoleCluster(t, 3);
  await writeSiblings(client, 'cart:42', ['milk,bread', 'milk,eggs']);
  await client.set('other', 'x');
  const page = await openTab(t, browser);
  await page.goto(address);
  await open(page, 'Keys');
  await page.getByLabel('pattern').fill('cart:*');
  await page.keyboard.press('Enter');
  await page.locator('.key-list', { hasText: /^cart:42string$/ }).click();
  await waitForCard(page, 'cart:42', '2 siblings');
  t.deepEqual((await page.locator('.siblings pre').allTextContents()).sort(), ['milk,bread', 'milk,eggs']);
  t.is(await page.getByRole('row', { name: /replica/ }).count(), 3);

  const replace = page.getByRole('button', { name: 'Replace 2 siblings' });
  t.is(await page.getByLabel('Merged value').inputValue(), '');
  t.true(await replace.isDisabled());
  await page.getByLabel('Merged value').fill(' \n');
  t.true(await replace.isDisabled());
  await page.getByLabel('Merged value').fill('milk,bread,eggs');
  const [seenByOther] = (await client.call('GET', 'cart:42', 'CONTEXT')) as [string];
  await client.call('SET', 'cart:42', 'tea', 'CONTEXT', seenByOther);
  await page.getByRole('button', { name: 'Replace 2 siblings' }).click();
  const dialog = page.getByRole('dialog');
  await dialog
    .getByRole('alert')
    .filter({ hasText: /has changed.*tea/ })
    .waitFor();
  t.deepEqual(await siblingsOf(client, 'cart:42'), ['tea']);
  t.is(await dialog.getByLabel('Value', { exact: true }).inputValue(), 'milk,bread,eggs');

  await dialog.getByLabel('Value', { exact: true }).fill('Tee für alle');
  await dialog.getByRole('button', { name: 'Save anyway' }).click();
  await page.locator('pre', { hasText: 'Tee für alle' }).waitFor();
  t.is(await client.get('cart:42'), 'Tee für alle');
  t.is((await siblingsOf(client, 'cart:42')).length, 1);

  await writeSiblings(client, 'raw', [Buffer.from('\0\xff\r\n\\', 'latin1'), 'plain']);
  await page.goto(`${address}#view=keys&key=raw`);
  await page.locator('.siblings > div', { hasText: '\\x00' }).getByRole('button').click();
  await page.getByRole('button', { name: 'Replace 2 siblings' }).click();
  await waitForCard(page, 'raw', 'Your value was saved');
  t.deepEqual(await siblingsOf(client, 'raw'), ['\0\xff\r\n\\']);

  await writeSiblings(client, 'blank', ['one', 'two']);
  await page.goto(`${address}#view=keys&key=blank`);
  await page.getByLabel('Save a blank value').check();
  await replace.click();
  await waitForCard(page, 'blank', 'Your value was saved');
  t.deepEqual(await siblingsOf(client, 'blank'), ['']);
});

longTest('every view renders HTML in client data as text, and fits a phone screen', async (t) => {
  const { address, client } = await startConsoleCluster(
    t,
    1,
    '--slowlog-log-slower-than',
    '0',
    '--slowlog-max-len',
    '1000',
  );
  await client.set(`string${HTML}`, HTML);
  await client.hset(`hash${HTML}`, HTML, HTML);
  await client.rpush(`list${HTML}`, HTML);
  await client.sadd(`set${HTML}`, HTML);
  await client.zadd(`zset${HTML}`, 1, HTML);
  await client.xadd(`stream${HTML}`, '1-1', HTML, HTML);
  await client.xgroup('CREATE', `stream${HTML}`, HTML, '0');
  await client.xreadgroup('GROUP', HTML, HTML, 'STREAMS', `stream${HTML}`, '>');
  const worker = client.duplicate();
  worker.blpop(`empty${HTML}`, 0).catch(() => undefined);
  t.teardown(() => worker.disconnect());
  const page = await openTab(t, browser, 360);
  const assertRenderedSafely = async (): Promise<void> => {
    t.is(await page.locator('main :is(img, script)').count(), 0);
    t.false(await isWiderThanScreen(page));
  };
  await page.goto(`${address}#view=load`);
  await waitForCard(page, 'Slow requests', HTML);
  t.notRegex(String(await client.slowlog('GET', 1000)), /DYNAMO/);
  await assertRenderedSafely();
  await open(page, 'Queues');
  await waitForCard(page, 'Queues', `list${HTML}list10`);
  await waitForCard(page, 'Queues', `empty${HTML}list01`);
  await waitForCard(page, 'Consumer groups', `stream${HTML}${HTML}1011-1`);
  await assertRenderedSafely();
  await open(page, 'Hot & big');
  await waitForCard(page, 'Big keys', `hash${HTML}`);
  await waitUntil('the key is hot', READY_MS, async () => {
    await Promise.all(Array.from({ length: 200 }, () => client.get(`string${HTML}`)));
    return (await page.locator('.card').first().textContent())?.includes(`string${HTML}`) || 'it is not shown';
  });
  await assertRenderedSafely();
  for (const type of ['string', 'hash', 'list', 'set', 'zset', 'stream']) {
    await open(page, 'Keys');
    await page.getByRole('link', { name: `${type}${HTML} ${type}`, exact: true }).click();
    await page.locator(':is(pre, td)', { hasText: HTML }).first().waitFor();
    await waitForCard(page, 'Replicas', 'all replicas agree');
    await assertRenderedSafely();
  }
});

longTest('keys and elements are paginated', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  await client.select(3);
  const keys = Array.from({ length: 130 }, (_, at) => `a*:${at}`);
  await client.mset([...keys, 'ab:not-this'].flatMap((key) => [key, 'v']));
  await client.rpush('jobs', ...keys);
  const page = await openTab(t, browser);
  await page.goto(`${address}#view=keys&db=3&prefix=a*`);
  const seen: string[] = [];
  for (let number = 1; ; number++) {
    await page.locator('.card', { hasText: `page ${number}`, hasNotText: 'Loading' }).waitFor();
    seen.push(...(await page.locator('.key-list bdi').allTextContents()));
    if (await page.getByRole('button', { name: 'Next' }).isDisabled()) break;
    await page.getByRole('button', { name: 'Next' }).click();
  }
  t.deepEqual(seen.sort(), keys.toSorted());
  await page.goto(`${address}#view=keys&db=3&type=list&key=jobs`);
  await waitForCard(page, 'jobs', '49a*:49');
  await page.locator('.stack').getByRole('button', { name: 'Next' }).click();
  await waitForCard(page, 'jobs', 'element50a*:50');
  await page.locator('.stack').getByRole('button', { name: 'Previous' }).click();
  await waitForCard(page, 'jobs', 'element0a*:0');
});

longTest('a JSON document is a tree that shows its values as stored, and expands with the keyboard', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  const user = String.raw`{"say":"a \"b\"\n","html":"${HTML}"}`;
  const items = JSON.stringify(Array.from({ length: 250 }, (_, at) => `item ${at}`));
  await client.call('JSON.SET', 'doc', '$', `{"9":18446744073709551615,"1":1.0,"user":${user},"items":${items}}`);
  const page = await openTab(t, browser);
  await page.goto(`${address}#view=keys&key=doc`);
  await waitForCard(page, 'doc', '"9": 18446744073709551615"1": 1.0"user": { 2 members }"items": [ 250 items ]');
  await page.locator('summary', { hasText: '"user"' }).press('Enter');
  await waitForCard(page, 'doc', String.raw`"say": "a \"b\"\n""html": "${HTML}"`);
  // Past the three buttons of the branch, and the two of each member.
  for (let stops = 0; stops < 8; stops++) await page.keyboard.press('Tab');
  await page.keyboard.press('Space');
  await page.locator('summary', { hasText: '200 … 249' }).click();
  await waitForCard(page, 'doc', '249: "item 249"');
  t.is(await page.locator('.tree .leaf').count(), 54);
});

longTest('the console enforces ACLs, and a user without permissions sees no data', async (t) => {
  const { cluster, address, client } = await startConsoleCluster(t, 1);
  await writeSiblings(client, 'secret:plan', ['dominate', 'retreat']);
  await writeSiblings(client, 'cart:1', ['one', 'two']);
  await client.call('ACL', 'SETUSER', 'nobody', 'on', '>pw');
  await client.call('ACL', 'SETUSER', 'reader', 'on', '>pw', '~cart:*', '+@read');
  await client.config('SET', 'requirepass', 'sesame');
  const page = await openTab(t, browser);
  const bodies: Promise<string>[] = [];
  page.on('response', (response) => bodies.push(response.text().catch(() => '')));
  await page.goto(address);
  await logIn(page, 'nobody', 'wrong');
  await page.getByText('Wrong user or password').waitFor();

  await logIn(page, 'nobody', 'pw');
  await waitForVerdict(page, 'may not view');
  for (const view of ['cluster', 'load', 'top', 'search', 'queues', 'keys', 'keys&type=siblings', 'keys&key=cart:1']) {
    await page.goto(`${address}#view=${view}`);
    await page.locator('main', { hasText: 'NOPERM', hasNotText: 'Loading' }).waitFor();
  }
  t.notRegex((await Promise.all(bodies)).join(), new RegExp(`secret:|cart:1|:${cluster.node(0).port}\\b`));
  await page.getByRole('button', { name: 'Log out' }).click();

  await logIn(page, 'reader', 'pw');
  await waitForCard(page, 'cart:1', "They can't be merged here");
  await page.locator('.key-list', { hasText: /^cart:1string$/ }).waitFor();
  await page.getByLabel('Only keys with siblings').click();
  await page.locator('.keys:not(.chosen) .key-list', { hasText: /^cart:1siblings$/ }).waitFor();
  await page.goto(`${address}#view=keys&key=secret:plan`);
  await waitForCard(page, 'secret:plan', 'NOPERM');
  t.notRegex((await Promise.all(bodies)).join(), /dominate/);

  await client.call('ACL', 'DELUSER', 'reader');
  await page.getByRole('button', { name: 'Reload' }).click();
  await page.getByText('Your session has ended').waitFor();
});

longTest('the console rejects cross-site requests and unlisted host names that resolve to the node', async (t) => {
  const { consolePorts, address, client } = await startConsoleCluster(t, 1);
  const [port] = await freePorts(1);
  const site = createServer((_request, response) => response.end('another site')).listen(port, '127.0.0.1');
  const page = await browser.newPage();
  t.teardown(async () => {
    await page.close();
    site.close();
  });
  await page.goto(`http://127.0.0.1:${port}/`);
  const post = (mode: string) =>
    page.evaluate(`fetch('${address}api/login', { method: 'POST', mode: '${mode}', body: '{}',
      headers: { 'content-type': 'application/json' } }).then(({ type }) => type, () => 'failed')`);
  t.is(await post('cors'), 'failed');
  // The browser sends a no-cors request and only hides the response.
  await post('no-cors');
  await page.goto(`http://other.test:${consolePorts[0]}/`);
  await page.getByText('add this name to console-hosts').waitFor({ timeout: READY_MS });
  t.notRegex(String(await client.client('LIST')), /name=console/);
  await client.config('SET', 'console-hosts', 'other.test');
  await page.reload();
  await page.getByText('Cluster is healthy').waitFor({ timeout: READY_MS });
  t.regex(String(await client.client('LIST')), /name=console/);
});

longTest('a hundred nodes in three zones fit a phone screen, with down nodes listed first', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  const one = JSON.parse(String(await client.call('DYNAMO', 'STATUS'))) as StatusReport;
  const down = ['n50', 'n60', 'n70', 'n80', 'n90'];
  const nodes = Array.from({ length: 100 }, (_, at) => ({
    ...one.nodes[0],
    program: at === 7 ? '1.9.0' : '1.10.0',
    ...{ id: `n${at}`, host: `10.0.0.${at}`, zone: `zone-${at % 3}`, share: 0.01, reachable: !down.includes(`n${at}`) },
  }));
  const view = { ...one.views[one.askedId], unreached: down };
  const status: StatusReport = {
    ...one,
    ...{ nodes, partitions: 4096, faults: down.map((id) => `${id} is down`), remedies: down.map(() => 'Start it.') },
    ring: { owners: Array.from({ length: 4096 }, (_, partition) => (partition * 37) % 100), moving: [], short: [] },
    views: Object.fromEntries(nodes.filter(({ reachable }) => reachable).map(({ id }) => [id, view])),
  };
  const page = await openTab(t, browser, 360);
  await page.route('**/api/status', (route) => route.fulfill({ json: status }));
  await page.goto(address);
  await waitForCard(page, 'Ring', '95 of 100 up');
  await waitForVerdict(page, '2 more');
  await waitForCard(page, 'Nodes', 'Mixed versions: 1.9.0, 1.10.0.');
  t.deepEqual(await page.getByText(', older').allTextContents(), ['1.9.0, older']);
  t.is(await page.locator('.ring .owner').count(), 100);
  t.deepEqual(await page.locator('.zones text').allTextContents(), ['zone-0', 'zone-1', 'zone-2']);
  t.regex((await page.locator('.table tbody tr').first().textContent()) ?? '', /^10\.0\.0\.50:\d+down/);
  t.false(await isWiderThanScreen(page));
});
