/** Changes data through the console in Chromium. `CONSOLE_SHOTS=FOLDER` keeps screenshots. */
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '../../../scripts/harness/processes/browser.js';
import { openTab, startConsoleCluster, waitForCard, writeSiblings } from './console-fixtures.js';

let browser: Browser;

test.before(async () => {
  browser = await openBrowser();
});
test.after.always(() => browser.close());

/** The steps of a user. */
function userOf(page: Page, address: string) {
  const dialog = page.getByRole('dialog');
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const input = (label: string) => dialog.getByLabel(label, { exact: true });
  const fill = async (texts: Record<string, string>): Promise<void> => {
    for (const [label, text] of Object.entries(texts)) await input(label).fill(text);
  };
  const confirm = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  const finish = async (name: string): Promise<void> => {
    await confirm(name);
    // The next step needs the view as it is after the change.
    await page.locator('dialog, [aria-busy=true]').first().waitFor({ state: 'detached' });
  };
  return {
    ...{ dialog, press, input, fill, confirm, finish },
    open: (key: string) => page.goto(`${address}#view=keys&key=${key}`),
    alert: (text: string | RegExp) => dialog.getByRole('alert').filter({ hasText: text }).waitFor(),
    async change(button: string, texts: Record<string, string>, action: string): Promise<void> {
      await press(button);
      await fill(texts);
      await finish(action);
    },
    async create(key: string, type: string, texts: Record<string, string>): Promise<void> {
      await press('New key');
      await input('Type').selectOption({ label: type });
      await fill({ Key: key, ...texts });
      await finish('Create');
      await waitForCard(page, key, 'TTL');
    },
    async shoot(name: string): Promise<void> {
      const folder = process.env.CONSOLE_SHOTS;
      if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}.png`) });
    },
  };
}

async function start(t: ExecutionContext, nodeCount: number) {
  const { cluster, address } = await startConsoleCluster(t, nodeCount);
  const other = new Redis({ port: cluster.node(nodeCount - 1).port }).on('error', () => undefined);
  t.teardown(() => other.disconnect());
  const page = await openTab(t, browser);
  await page.goto(`${address}#view=keys`);
  return { address, page, other, user: userOf(page, address) };
}

test.serial('a user creates, edits and deletes keys and elements of each type', async (t) => {
  const { page, other, user } = await start(t, 1);
  const { change, create, press, input, finish } = user;

  await create('text', 'String', { Value: 'Grüße\\n', TTL: '1000' });
  t.is(await other.get('text'), 'Grüße\\n');
  await other.set('text', Buffer.from('a\r\nb\0\xff\\', 'latin1'), 'KEEPTTL');
  await press('Reload');
  await waitForCard(page, 'text', '\\x00');
  await press('Edit value');
  t.is(await input('Value').inputValue(), 'a\\r\nb\\x00\\xff\\\\');
  await page.locator('textarea:focus').press('Control+End');
  await page.keyboard.type('!');
  await user.shoot('edit-binary');
  await page.keyboard.press('Control+Enter');
  await waitForCard(page, 'text', '\\\\!');
  t.is((await other.getBuffer('text'))?.toString('latin1'), 'a\r\nb\0\xff\\!');
  t.true((await other.ttl('text')) > 900);
  await page.locator('button:focus', { hasText: 'Edit value' }).waitFor();
  await change('Set TTL', { TTL: '' }, 'Remove TTL');
  t.is(await other.ttl('text'), -1);
  await change('Rename', { 'New name': 'note' }, 'Rename');
  await waitForCard(page, 'note', 'no TTL');
  await change('Delete key', {}, 'Delete');
  t.is(await other.exists('text', 'note'), 0);

  await create('user:1', 'Hash', { Field: 'bio', Value: 'x'.repeat(3000) });
  await change('Add field', { Field: 'name', Value: 'Ada' }, 'Add');
  await change('Edit bio', { Field: 'about' }, 'Save');
  await change('Delete name', {}, 'Delete');
  t.deepEqual(await other.hgetall('user:1'), { about: 'x'.repeat(3000) });

  await create('jobs', 'List', { Element: 'a' });
  await press('Add element');
  await input('End').selectOption('head');
  await user.fill({ Element: 'first' });
  await finish('Add');
  await change('Edit 1', { Element: 'b' }, 'Save');
  await waitForCard(page, 'jobs', '0first1b');
  await change('Delete 0', {}, 'Delete');
  t.deepEqual(await other.lrange('jobs', 0, -1), ['b']);

  await create('tags', 'Set', { Member: 'red' });
  await change('Add member', { Member: 'blue' }, 'Add');
  await change('Edit red', { Member: 'green' }, 'Save');
  await change('Delete blue', {}, 'Delete');
  t.deepEqual(await other.smembers('tags'), ['green']);

  await create('scores', 'Sorted set', { Member: 'ann', Score: '1' });
  await change('Add member', { Member: 'bob', Score: '2' }, 'Add');
  await change('Edit ann', { Score: '2.5' }, 'Save');
  await waitForCard(page, 'scores', '1ann2.5');
  await change('Delete bob', {}, 'Delete');
  t.deepEqual(await other.zmscore('scores', 'ann', 'bob'), ['2.5', null]);

  await create('events', 'Stream', { ID: '1-1', Field: 'kind', Value: 'login' });
  await press('Add entry');
  await press('Another field');
  await user.fill({ ID: '2-1', Field: 'kind', Value: 'order', 'Field 2': 'total', 'Value 2': '12' });
  await user.shoot('add-stream-entry');
  await finish('Add');
  await change('Delete 1-1', {}, 'Delete');
  t.deepEqual(await other.xrange('events', '-', '+'), [['2-1', ['kind', 'order', 'total', '12']]]);

  await create('seats', 'Array', { Index: '12', Value: 'ann' });
  await change('Add element', { Index: '40', Value: 'bob' }, 'Add');
  await change('Edit 12', { Value: 'eve' }, 'Save');
  await change('Delete 40', {}, 'Delete');
  t.deepEqual(await other.call('ARMGET', 'seats', 12, 40), ['eve', null]);

  await create('order:7', 'JSON', { Value: '{"id":18446744073709551615,"items":[1.0],"note":null}' });
  await change('Add to $["items"]', { Value: '{"sku":"tea"}' }, 'Add');
  await waitForCard(page, 'order:7', '2 items');
  await change('Edit $["items"]', { Name: 'lines' }, 'Save');
  await page.locator('summary .member', { hasText: '"lines"' }).click();
  await change('Edit $["lines"][0]', { Value: '2.0' }, 'Save');
  await waitForCard(page, 'order:7', '0: 2.0');
  await user.shoot('json');
  await change('Delete $["note"]', {}, 'Delete');
  t.is(await other.call('JSON.GET', 'order:7'), '{"id":18446744073709551615,"lines":[2.0,{"sku":"tea"}]}');
});

test.serial('a change through another node is shown instead of overwritten, and the typed text stays', async (t) => {
  const { page, other, user } = await start(t, 3);
  const { press, fill, confirm, finish, alert, input } = user;
  await other.hset('user:1', { name: 'Ada Lovelace', email: 'ada@example.com', visits: 1 });
  await user.open('user:1');
  await press('Edit email');
  await fill({ Value: 'ada@example.org' });
  await other.hset('user:1', 'email', 'countess@example.com');
  await confirm('Save');
  await alert(/This field has changed.*countess@example.com/);
  t.is(await input('Value').inputValue(), 'ada@example.org');
  t.is(await other.hget('user:1', 'email'), 'countess@example.com');
  await user.shoot('conflict');
  await page.setViewportSize({ width: 375, height: 700 });
  await page.emulateMedia({ colorScheme: 'dark' });
  await user.shoot('conflict-phone-dark');
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.emulateMedia({ colorScheme: 'light' });
  await other.hincrby('user:1', 'visits', 1);
  await finish('Save anyway');
  t.like(await other.hgetall('user:1'), { email: 'ada@example.org', visits: '2' });
  await waitForCard(page, 'user:1', 'ada@example.org');
  await user.shoot('hash');

  await press('Edit name');
  await fill({ Value: 'Ada King' });
  await other.del('user:1');
  await confirm('Save');
  await alert('The key was deleted');
  await finish('Create the key again');
  await waitForCard(page, 'user:1', 'Ada King');
  await press('Delete key');
  await other.hset('user:1', 'new', 'field');
  await confirm('Delete');
  await alert(/The key has changed.*2 elements/);
  await user.shoot('delete-conflict');
  await page.keyboard.press('Escape');
  t.deepEqual(await other.hgetall('user:1'), { name: 'Ada King', new: 'field' });

  await writeSiblings(other, 'cart', ['milk', 'tea']);
  await user.open('cart');
  await page.getByLabel('Merged value').fill('milk,tea');
  await other.multi().del('cart').hset('cart', 'milk', 1).exec();
  await press('Replace 2 siblings');
  await alert('replaced by one of type hash');
  await confirm('Cancel');
  t.deepEqual(await other.hgetall('cart'), { milk: '1' });

  // A write arrives during a reload. The key's version then covers it, so the table must show it.
  await waitForCard(page, 'cart', 'milk1');
  await page.route('**/api/key', (route) => other.hset('cart', 'late', 2).then(() => route.continue()), { times: 1 });
  await press('Reload');
  await waitForCard(page, 'cart', 'late2');

  await other.rpush('jobs', 'same', 'same');
  await user.open('jobs');
  await press('Delete 1');
  await other.lpush('jobs', 'same');
  await confirm('Delete');
  await alert('check what is at index 1');
  await confirm('Cancel');
  await press('Rename');
  await fill({ 'New name': 'user:1' });
  await confirm('Rename');
  await alert('already exists');
  await confirm('Cancel');

  await other.mset(Array.from({ length: 300 }, (_, at) => [`cache:${at}:page`, 'v']).flat());
  await other.sadd('cache:set:page', 'm');
  await page.getByLabel('type').selectOption('string');
  await page.locator('.keys:not(.chosen)').waitFor();
  await page.getByLabel('pattern').fill('cache:*:pag?');
  await press('Delete matching');
  await user.dialog.getByText('Found 300 keys').waitFor();
  await user.shoot('delete-by-pattern');
  await other.mset('cache:7:page', 'changed', 'cache:new:page', 'v');
  await confirm('Delete 300 keys');
  await user.dialog.getByText('299 of 300 keys deleted').waitFor();
  await confirm('Close');
  await page.locator('.key-list', { hasText: /^cache:7:pagestringcache:new:pagestring$/ }).waitFor();
  t.deepEqual((await other.keys('cache:*')).sort(), ['cache:7:page', 'cache:new:page', 'cache:set:page']);
});

test.serial('the page follows a link that is opened just before it listens for links', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  await client.set('early', 'its value');
  const page = await openTab(t, browser);
  await page.addInitScript(`
    const listen = addEventListener;
    addEventListener = (type, ...rest) => {
      if (type === 'hashchange') history.replaceState(null, '', '#view=keys&key=early');
      listen(type, ...rest);
    };`);
  await page.goto(`${address}#view=keys`);
  await t.notThrowsAsync(waitForCard(page, 'early', 'its value'));
});

test.serial('a user changes only the keys that the ACL allows', async (t) => {
  const { page, other, user } = await start(t, 1);
  await other.mset('app:1', 'v', 'other:1', 'v');
  await other.call('ACL', 'SETUSER', 'ann', 'on', '>pw', '~app:*', '%R~*', '+@read', '+@write', '+@transaction');
  await user.press('Log in');
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('pw');
  await user.press('Log in');
  await page.locator('header', { hasText: 'as ann' }).waitFor();
  await page.getByRole('link', { name: 'app:1' }).press('ArrowDown');
  await page.keyboard.press('Enter');
  await waitForCard(page, 'other:1', 'Your user may not change this key');
  await user.open('app:1');
  await user.change('Edit value', { Value: 'mine' }, 'Save');
  await waitForCard(page, 'app:1', 'mine');

  await user.press('Edit value');
  await user.fill({ Value: 'too late' });
  await other.call('ACL', 'SETUSER', 'ann', '-@write');
  await user.confirm('Save');
  await user.alert('NOPERM');
  await user.shoot('refused');
  await user.confirm('Cancel');
  await user.press('Reload');
  await waitForCard(page, 'app:1', 'read-only');
  await user.shoot('read-only');
  t.deepEqual(await page.locator('.stack button').allTextContents(), ['Reload']);
  await user.press('New key');
  await user.fill({ Key: 'app:2' });
  await user.confirm('Create');
  await user.alert('NOPERM');
  await user.confirm('Cancel');
  await user.press('Delete matching');
  await user.dialog.getByText('Your user may not delete 2 matching keys').waitFor();
  t.deepEqual(await other.mget('app:1', 'app:2', 'other:1'), ['mine', null, 'v']);
});
