/** The console's Search view in Chromium. */
import test from 'ava';
import type { Browser } from 'playwright-core';
import { openBrowser } from '../../../scripts/harness/processes/browser.js';
import { logIn, openTab, startConsoleCluster, waitForCard, waitForVerdict } from './console-fixtures.js';

const HTML = '<img src=x onerror=alert(1)><script>alert(2)</script>';
let browser: Browser;

test.before(async () => {
  browser = await openBrowser();
});
test.after.always(() => browser.close());

test.serial('the console shows an index, pages through its results and links them to their keys', async (t) => {
  const { address, client } = await startConsoleCluster(t, 3);
  const page = await openTab(t, browser);
  await page.goto(address);
  await waitForVerdict(page, 'Cluster is healthy');
  const tab = page.getByRole('navigation').getByRole('link', { name: 'Search' });
  t.is(await tab.count(), 0);
  const schema = 'title TEXT colour TAG price NUMERIC SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';
  await client.call('FT.CREATE', 'products', 'PREFIX', 1, 'product:', 'SCHEMA', ...schema.split(' '));
  for (let at = 0; at < 50; at++)
    await client.hset(`product:${at}`, { title: `Café chair ${at}`, colour: at % 2 ? 'sky-blue' : 'red', price: at });
  await client.hset('product:broken', { price: 'free' });

  await tab.click();
  await waitForCard(page, 'Schema', /50 documents.*HASH Keys that begin with product:.*1 key cannot be indexed/);
  await waitForCard(page, 'Schema', /product:broken: Invalid NUMERIC value.*priceNUMERICpriceSORTABLE/);
  await waitForCard(page, 'Query', '50 results');
  await waitForCard(page, 'Nodes', /(ready50.*){3}/);

  await page.getByLabel('query').fill('café @colour:{sky\\-blue}');
  await page.getByLabel('sort by').selectOption('price');
  await page.getByLabel('Descending').check();
  await waitForCard(page, 'Query', '25 resultskeytitlecolourpriceproduct:49Café chair 49sky-blue49');
  await page.getByRole('button', { name: 'Next' }).click();
  await waitForCard(page, 'Query', 'page 2');
  await page.getByRole('link', { name: 'product:9', exact: true }).click();
  await waitForCard(page, 'product:9', 'Café chair 9');
  await page.goBack();
  await waitForCard(page, 'Query', '25 results');

  await page.getByLabel('query').fill('@price:[a b]');
  await page.keyboard.press('Enter');
  await waitForCard(page, 'Query', 'Syntax error at offset 8');

  await client.config('SET', 'search-maxmemory', '1');
  await waitForVerdict(page, 'an index does not fit in search-maxmemory');
  await waitForCard(page, 'Nodes', '1 over the memory limit');
});

test.serial('a reader searches only the indexes of its keys, and HTML is shown as text', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  await client.call('FT.CREATE', HTML, 'PREFIX', 1, `open${HTML}`, 'SCHEMA', HTML, 'TEXT', 'n', 'NUMERIC');
  await client.hset(`open${HTML}1`, HTML, HTML);
  await client.hset(`open${HTML}2`, 'n', HTML);
  await client.call('FT.CREATE', 'plans', 'PREFIX', 1, 'secret:', 'SCHEMA', 'plan', 'TEXT');
  await client.hset('secret:1', 'plan', 'dominate');
  await client.call('ACL', 'SETUSER', 'reader', 'on', '>pw', '%R~open*', '+@read');
  await client.config('SET', 'requirepass', 'sesame');

  const call = await logIn(address, { user: 'reader', password: 'pw' });
  const request = { index: 'plans', query: '*', fields: ['plan'], sortBy: '', order: '', offset: 0 };
  for (const name of ['index', 'search']) t.like(await call(name, request), { status: 403 });
  t.like(await call('search', { ...request, index: HTML, offset: -1 }), { status: 400 });
  const keysOnly = JSON.parse((await call('search', { ...request, index: HTML, fields: [] })).text);
  t.deepEqual(keysOnly, { total: 1, rows: [{ key: `open${HTML}1`, values: [] }] });

  const page = await openTab(t, browser, 360);
  await page.goto(address);
  await page.getByLabel('User').fill('reader');
  await page.getByLabel('Password').fill('pw');
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByRole('navigation').getByRole('link', { name: 'Search' }).click();
  await waitForCard(page, 'Indexes', HTML);
  await waitForCard(page, 'Query', `key${HTML}nopen${HTML}1${HTML}`);
  await waitForCard(page, 'Schema', `open${HTML}2`);
  t.is(await page.locator('main :is(img, script)').count(), 0);
  t.false(await page.evaluate('document.documentElement.scrollWidth > innerWidth'));

  await page.goto(`${address}#view=search&index=plans`);
  await waitForCard(page, 'Schema', 'NOPERM');
  t.notRegex(await page.content(), /dominate|secret:1/);
});
