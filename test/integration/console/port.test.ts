/** Tests the console's HTTP port without a browser. */
import { once } from 'node:events';
import { get as getSecurely } from 'node:https';
import { connect } from 'node:net';
import test from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { ElementPage, KeyDetails } from '../../../server/console/api-types.js';
import { SESSIONS_MAX, SOCKETS_MAX } from '../../../server/console/limits.js';
import { longTest } from '../../long-test.js';
import { clientTlsOptions, TestAuthority, tlsArgs } from '../certificates.js';
import { launchLine } from '../launch.js';
import { READY_MS, STOP_MS, temporaryDir } from '../processes.js';
import { type Headers, httpRequest, logIn, startConsoleCluster, writeSiblings } from './console-fixtures.js';

function basic(user: string, password: string): Headers {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` };
}

const STRING = { db: 0, type: 'string', id: '', digest: null };

test.serial('without a password, the console serves only local, same-origin requests', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  const api = await logIn(address);
  const statusWith = async (headers: Headers) => [
    (await httpRequest(`${address}api/login`, {}, headers)).status,
    (await httpRequest(`${address}metrics`, undefined, headers)).status,
  ];
  t.deepEqual(await statusWith({ host: 'localhost:1' }), [200, 200]);
  t.deepEqual(await statusWith({ host: '[::1]:1', origin: 'http://[::1]:1' }), [200, 200]);
  const refused: Headers[] = [
    { 'x-forwarded-for': '192.0.2.1' },
    { host: 'other.test' },
    { origin: 'http://127.0.0.1:1' },
    { origin: 'null' },
    { 'sec-fetch-site': 'same-site' },
  ];
  for (const headers of refused) t.deepEqual(await statusWith(headers), [403, 403], JSON.stringify(headers));
  t.is((await api('status', {}, { 'sec-fetch-site': 'cross-site' })).status, 403);
  t.is((await api('status', {}, { 'content-type': 'text/plain' })).status, 415);
  await client.config('SET', 'protected-mode', 'no');
  t.deepEqual(await statusWith({ 'x-forwarded-for': '192.0.2.1' }), [200, 200]);
});

test.serial(
  'with a password, the API and metrics require a login, and failed logins count as AUTH failures',
  async (t) => {
    const { address, client } = await startConsoleCluster(t, 1);
    await writeSiblings(client, 'cart', ['a', 'b']);
    await client.call('ACL', 'SETUSER', 'watcher', 'on', '>p:ä', '+info');
    await client.call('ACL', 'SETUSER', 'reader', 'on', '>pw', '~*', '+@read');
    await client.config('SET', 'requirepass', 'sesame');
    t.is((await httpRequest(`${address}metrics`)).status, 401);
    t.is((await httpRequest(`${address}metrics`, undefined, basic('watcher', 'wrong'))).status, 401);
    t.regex((await httpRequest(`${address}metrics`, undefined, basic('watcher', 'p:ä'))).text, /^redis_up 1$/m);
    t.is((await httpRequest(`${address}api/login`, {})).status, 401);
    t.is((await httpRequest(`${address}api/status`, {})).status, 401);
    t.regex(await client.info('stats'), /^acl_access_denied_auth:1\r$/m);
    t.regex(String(await client.call('ACL', 'LOG')), /watcher.* addr=127\.0\.0\.1:\d+ /);

    const api = await logIn(address, { user: 'reader', password: 'pw' });
    t.is((await api('edit', { ...STRING, key: 'cart', version: null, values: ['mine'] })).status, 403);
    // The user may not SELECT, so the request must fail instead of falling back to database 0.
    t.is((await api('key', { db: 1, key: 'cart' })).status, 403);
    t.is((await api('key', { db: 0, key: 'cart' })).status, 200);
    await api('logout');
    t.is((await api('key', { db: 0, key: 'cart' })).status, 401);
  },
);

test.serial('bad requests get an error message and leave the session valid', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1);
  await client.set('k', 'v');
  const api = await logIn(address);
  const cases: [name: string, body: unknown, status: number, reason: RegExp][] = [
    ['key', '{', 400, /not valid JSON/],
    ['key', 'null', 400, /'db' must be a whole number/],
    ['key', { db: -1, key: 'k' }, 400, /'db'/],
    ['key', { db: 0, key: '€' }, 400, /a latin1 string/],
    ['key', { db: 9999, key: 'k' }, 502, /out of range/],
    ['keys', { db: 0, prefix: '', type: '', cursor: 'x' }, 502, /invalid cursor/],
    ['elements', { db: 0, key: 'k', type: 'constructor', cursor: '' }, 400, /no elements/],
    ['elements', { db: 0, key: 'k', type: 'hash', cursor: '' }, 502, /WRONGTYPE/],
    ['edit', { ...STRING, key: 'k', version: null, values: ['w'] }, 412, /has changed/],
    ['delete', { db: 0, key: 'k', type: 'string' }, 400, /'version'/],
    ['delete', { db: 0, key: 'k', type: 'string', version: 'x' }, 400, /version is not valid/],
    ['create', { db: 0, key: 'n', type: 'hash', values: ['f'], ttlSeconds: 0 }, 400, /must be: field, value/],
    ['create', { db: 0, key: 'n', type: 'string', values: [1], ttlSeconds: 0 }, 400, /'values'/],
    ['create', { db: 0, key: 'n', type: 'string', values: ['v'], ttlSeconds: 2 ** 52 }, 400, /TTL is too long/],
    ['create', { db: 0, key: 'n', type: 'stream', values: ['MAXLEN', '0', '*'], ttlSeconds: 0 }, 400, /ID must/],
    ['create', { db: 0, key: 'n', type: 'ReJSON-RL', values: ['{'], ttlSeconds: 0 }, 502, /EOF/],
    ['remove', { db: 0, key: 'k', type: 'ReJSON-RL', id: '$..*', version: null, digest: '' }, 400, /expected/],
    ['groups', { streams: [{ db: 0, key: 'k' }, 1] }, 400, /'db'/],
    ['constructor', {}, 404, /Unknown API endpoint/],
    ['login', { user: 'x'.repeat(20_000) }, 413, /at most/],
  ];
  for (const [name, body, status, reason] of cases) {
    const answer = await api(name, body);
    t.is(answer.status, status, `${name}: ${answer.text}`);
    t.regex(answer.text, reason);
  }
  t.is((await httpRequest(`${address}api/status`)).status, 405);
  t.is((await httpRequest(`${address}%2e%2e/package.json`)).status, 404);
  t.like(JSON.parse((await api('key', { db: 0, key: 'k' })).text), { siblings: [{ bytes: 'v' }] });
});

longTest('large values are truncated, each element is on exactly one page, and a merge keeps the TTL', async (t) => {
  const { address, client } = await startConsoleCluster(t, 1, '--value-max-len', '4mb');
  const api = await logIn(address);
  const viewOf = async (key: string) => JSON.parse((await api('key', { db: 0, key })).text) as KeyDetails;
  await client.set('long', 'x'.repeat(3_000_000));
  t.like(await viewOf('long'), { length: 3_000_000, siblings: [{ bytes: 'x'.repeat(2048) }] });
  await writeSiblings(client, 'uneven', ['x'.repeat(3_000_000), 'short']);
  t.true((await viewOf('uneven')).siblings.every(({ bytes }) => bytes.length <= 2 ** 20));

  const names = Array.from({ length: 700 }, (_, at) => `e${at}`);
  await client.hset('hash', ...names.flatMap((name) => [name, 'v']));
  await client.sadd('set', names);
  await client.rpush('list', ...names);
  await client.zadd('zset', ...names.flatMap((name) => [1, name]));
  await Promise.all(names.map((name) => client.xadd('stream', '*', name, 'v')));
  await client.call('ARMSET', 'array', ...names.flatMap((name, at) => [String(2n ** 62n + BigInt(3 * at)), name]));
  for (const type of ['hash', 'set', 'list', 'zset', 'stream', 'array']) {
    t.like(await viewOf(type), { type, length: names.length });
    const seen: string[] = [];
    let cursor = '';
    do {
      const page = JSON.parse((await api('elements', { db: 0, key: type, type, cursor })).text) as ElementPage;
      t.true(page.rows.length < names.length / 2);
      seen.push(...page.rows.flat().flatMap(({ bytes }) => (bytes.startsWith('e') ? bytes : [])));
      cursor = page.cursor;
    } while (cursor !== '');
    t.deepEqual(seen.sort(), names.toSorted(), type);
  }

  await client.set('session', 'a', 'EX', 1000);
  await api('edit', { ...STRING, key: 'session', version: (await viewOf('session')).version, values: ['b'] });
  t.is(await client.get('session'), 'b');
  t.true((await client.ttl('session')) > 0);
});

longTest('excess sessions and idle connections block neither new logins nor shutdown', async (t) => {
  const { cluster, consolePorts, address, client } = await startConsoleCluster(t, 1);
  const first = await logIn(address);
  for (let count = 0; count < SESSIONS_MAX; count++) await logIn(address);
  t.is((await first('status')).status, 401);
  await waitUntil('the connections of the oldest session are closed', READY_MS, async () => {
    const list = String(await client.client('LIST'));
    return list.match(/name=console/g)?.length === 2 * SESSIONS_MAX || list;
  });
  const silent = Array.from({ length: SOCKETS_MAX + 10 }, () => connect(consolePorts[0], '127.0.0.1').resume());
  for (const socket of silent) socket.on('error', () => undefined);
  await Promise.any(silent.map((socket) => once(socket, 'close')));
  t.is((await (await logIn(address))('status')).status, 200);
  client.disconnect();
  t.is((await cluster.node(0).stop(STOP_MS, () => undefined))?.code, 0);
});

longTest(
  'the console requires client certificates over TLS, and accepts plain HTTP only if the plaintext client port is open',
  async (t) => {
    const authority = await TestAuthority.make();
    const folder = temporaryDir();
    t.teardown(() => {
      authority.close();
      removeDir(folder);
    });
    const [own, browsers] = [await authority.issue('node'), await authority.issue('browser')];
    for (const acceptsPlain of [true, false]) {
      const [port, tlsPort, consolePort] = await freePorts(3);
      const ports = ['--port', acceptsPlain ? port : 0, '--peer-port', 0, '--console-port', consolePort];
      const args = [...ports, '--dir', `${folder}/${port}`, ...tlsArgs(tlsPort, authority, own)];
      const { printed } = launchLine(t, [process.execPath, ...nodeFlags(), NODE_PROGRAM, ...args].join(' '));
      await waitUntil('the node is ready', READY_MS, () => printed().includes('ready to accept') || printed());
      const secure = (files?: typeof own) =>
        new Promise((resolve) => {
          const options = { ...clientTlsOptions(authority, files), agent: false };
          getSecurely(`https://127.0.0.1:${consolePort}/metrics`, options, (response) =>
            resolve(response.resume().statusCode),
          ).on('error', () => resolve('refused'));
        });
      t.is(await secure(browsers), 200);
      t.is(await secure(), 'refused');
      const plain = await httpRequest(`http://127.0.0.1:${consolePort}/metrics`).catch(() => undefined);
      t.is(plain?.status, acceptsPlain ? 200 : undefined);
    }
  },
);
