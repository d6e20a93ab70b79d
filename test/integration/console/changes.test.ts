/** Tests the console's changes to data through its API, while a client of another node interferes. */
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { Api, Seen } from '../../../server/console/api-types.js';
import { logIn, startConsoleCluster, writeSiblings } from './console-fixtures.js';

const JSON_TYPE = 'ReJSON-RL';
const KEYSPACES = ['--keyspace', 'strict: strict=yes', '--keyspace', 'siblings: reconcile=siblings'];

async function openApi(address: string, credentials = {}) {
  const send = await logIn(address, credentials);
  const status = async (name: keyof Api, body: object) => (await send(name, { db: 0, ...body })).status;
  const call = async <Name extends keyof Api>(name: Name, body: object): Promise<Api[Name][1]> => {
    const answer = await send(name, { db: 0, ...body });
    if (answer.status !== 200) throw new Error(`${name} ${JSON.stringify(body)}: ${answer.status} ${answer.text}`);
    return JSON.parse(answer.text);
  };
  /** The key, as its view shows it. */
  const showKey = async (key: string) => {
    const { type, version } = await call('key', { key });
    return { key, type, version };
  };
  /** The first element, as the key's view shows it. */
  const show = async (key: string): Promise<{ key: string; type: string } & Seen> => {
    const shown = await showKey(key);
    if (shown.type === 'string') return { ...shown, id: '', digest: null };
    if (shown.type === JSON_TYPE) return { ...shown, id: '["a"]', digest: null };
    const { elements, version } = await call('elements', { ...shown, cursor: '' });
    return { ...shown, id: '', digest: null, ...elements[0], version };
  };
  return { status, call, show, showKey };
}

async function start(t: ExecutionContext, nodeCount: number, ...args: string[]) {
  const { cluster, address } = await startConsoleCluster(t, nodeCount, ...args);
  const other = new Redis({ port: cluster.node(nodeCount - 1).port }).on('error', () => undefined);
  t.teardown(() => other.disconnect());
  return { address, other, api: await openApi(address) };
}

/** For each type: the values of a new key and of an edit, and a command that changes the same element. */
const TYPES: readonly [type: string, created: string[], edited: string[] | undefined, rival: string[]][] = [
  ['string', ['old'], ['\0\xff\r\n'], ['APPEND', '!']],
  ['hash', ['f', 'old'], ['g', '\0\xff\r\n'], ['HSET', 'f', 'rival']],
  ['list', ['old'], ['\0\xff\r\n'], ['LPUSH', 'old']],
  ['set', ['old'], ['\0\xff\r\n'], ['SREM', 'old']],
  ['zset', ['m', '1.5'], ['n', '-inf'], ['ZINCRBY', '1', 'm']],
  ['stream', ['1-1', 'f', 'v', 'g', 'w'], undefined, ['XDEL', '1-1']],
  ['array', ['7', 'old'], ['18446744073709551614', '\0\xff\r\n'], ['ARSET', '7', 'rival']],
  [JSON_TYPE, ['{"a":1,"z":1.0}'], ['a', '[18446744073709551615,1.0]'], ['JSON.NUMINCRBY', '$.a', '1']],
];

/** The types whose items cannot be listed: the values of a new key and of an addition, and a property afterwards. */
const UNLISTED: readonly [type: string, created: string[], added: string[], property: [string, string]][] = [
  ['MBbloom--', ['0.01', '100'], ['item'], ['Number of items inserted', '1']],
  ['CMSk-TYPE', ['200', '3'], ['item', '7'], ['count', '7']],
];

test.serial('a key without a listing is created, added to, and described by its properties', async (t) => {
  const { call } = (await start(t, 1)).api;
  for (const [type, created, added, property] of UNLISTED) {
    await call('create', { key: type, type, values: created, ttlSeconds: 0 });
    await call('add', { key: type, type, id: '', version: null, digest: null, values: added });
    const { properties } = await call('key', { key: type });
    t.deepEqual(
      properties.find(([name]) => name === property[0]),
      property,
    );
  }
});

test.serial('a change applies only to what was shown, for every type and kind of keyspace', async (t) => {
  const { address, other } = await start(t, 3, ...KEYSPACES);
  const rules = ['~plain:*', '~strict:*', '~siblings:*', '+@read', '+@write', '+@transaction', '-@dangerous'];
  await other.call('ACL', 'SETUSER', 'editor', 'on', '>pw', ...rules);
  const { status, call, show, showKey } = await openApi(address, { user: 'editor', password: 'pw' });
  t.deepEqual(
    (await call('types', {})).map(({ name }) => name),
    [...TYPES, ...UNLISTED].map(([type]) => type),
  );
  for (const keyspace of ['plain', 'strict', 'siblings']) {
    for (const [type, values, edited, [rival, ...words]] of TYPES) {
      const key = `${keyspace}:${type}`;
      const create = { key, type, values, ttlSeconds: 1000 };
      const interferences = [
        () => other.call(rival, key, ...words),
        () => other.del(key),
        () =>
          other
            .multi()
            .del(key)
            .call(type === 'set' ? 'RPUSH' : 'SADD', key, 'old')
            .exec(),
      ];
      for (const interfere of interferences) {
        await call('create', create);
        t.is(await status('create', create), 409, key);
        const seen = await show(key);
        await interfere();
        const before = await other.dumpBuffer(key);
        if (edited) t.is(await status('edit', { ...seen, values: edited }), 412, key);
        if (type !== 'string') t.is(await status('remove', seen), 412, key);
        for (const name of ['delete', 'expire', 'rename'] as const)
          t.is(await status(name, { ...seen, ttlSeconds: 1, name: `${key}2` }), 412, `${name} ${key}`);
        t.deepEqual(await other.dumpBuffer(key), before, key);
        await other.del(key);
      }

      await call('create', create);
      const first = await showKey(key);
      await other.del(key);
      await call('create', create);
      t.is(await status('delete', first), 412, `${key} was created again`);

      if (edited) {
        await call('edit', { ...(await show(key)), values: edited });
        const stored = (await call('element', await show(key))).values?.map(({ bytes }) => bytes);
        t.deepEqual(stored, edited, key);
      }
      t.true((await other.ttl(key)) > 900, key);
      await call('expire', { ...(await showKey(key)), ttlSeconds: 0 });
      t.is(await other.ttl(key), -1, key);
      await other.set(`${key}2`, 'taken');
      t.is(await status('rename', { ...(await showKey(key)), name: `${key}2` }), 409, key);
      t.is(await status('rename', { ...(await showKey(key)), name: 'foreign' }), 403, key);
      await call('rename', { ...(await showKey(key)), name: `${key}3` });
      if (type !== 'string') await call('remove', await show(`${key}3`));
      if (await other.exists(`${key}3`)) await call('delete', await showKey(`${key}3`));
      t.deepEqual(await other.keys(`${key}*`), [`${key}2`]);
    }
  }
});

test.serial('an element of a large collection is changed alone, and loses nothing if the change fails', async (t) => {
  const { other, api } = await start(t, 3, '--value-max-len', '64kb');
  const { status, call, show, showKey } = api;
  const names = Array.from({ length: 2000 }, (_, at) => `e${at}`);
  await other.hset('hash', ...names.flatMap((name) => [name, 'x'.repeat(name === 'e0' ? 5000 : 1)]));
  const [field, wholeHash] = [await show('hash'), await showKey('hash')];
  const neighbour = field.id === 'e1' ? 'e2' : 'e1';
  await other.call('HEXPIRE', 'hash', 1000, 'FIELDS', 1, field.id);
  await other.hset('hash', neighbour, 'rival');
  t.is(await status('delete', wholeHash), 412);
  t.is(await status('edit', { ...field, values: [neighbour, 'mine'] }), 409);
  t.is(await status('add', { ...field, id: '', values: [neighbour, 'mine'] }), 409);
  t.is(await status('edit', { ...field, values: ['moved', 'x'.repeat(70_000)] }), 400);
  await call('edit', { ...field, values: ['moved', 'mine'] });
  t.deepEqual(await other.hmget('hash', field.id, 'moved', neighbour), [null, 'mine', 'rival']);
  t.true(Number(await other.call('HTTL', 'hash', 'FIELDS', 1, 'moved')) > 900);
  const beforeRemoval = await showKey('hash');
  await other.hdel('hash', neighbour);
  t.is(await status('delete', beforeRemoval), 412);
  await call('delete', await showKey('hash'));

  await other.zadd('zset', ...names.flatMap((name, at) => [at, name]));
  t.is(await status('edit', { ...(await show('zset')), values: ['moved', 'no number'] }), 400);
  t.is(await other.zscore('zset', 'e0'), '0');

  // The length and the element at each index stay the same.
  await other.rpush('list', ...names.map(() => 'same'));
  const head = await show('list');
  await other.lmove('list', 'list', 'RIGHT', 'LEFT');
  t.is(await status('remove', head), 412);
  await other.lset('list', 1, 'second');
  await call('remove', { ...(await show('list')), id: '2' });
  t.deepEqual([await other.lrange('list', 0, 2), await other.llen('list')], [['same', 'second', 'same'], 1999]);
});

test.serial('JSON paths select exactly one value, and a string loses only siblings that were shown', async (t) => {
  const { other, api } = await start(t, 1, ...KEYSPACES);
  const { status, call, show, showKey } = api;
  const name = JSON.stringify('*"\\\n]');
  await other.call('JSON.SET', 'doc', '$', `{${name}:[1,1],"n":18446744073709551615}`);
  const at = async (id: string) => ({ ...(await showKey('doc')), id, digest: null });
  const item = await at(`[${name},0]`);
  const { digest } = await call('element', item);
  await other.call('JSON.ARRINSERT', 'doc', '$.*', 0, 1);
  t.is(await status('remove', { ...item, digest }), 412);
  await call('remove', await at(`[${name},0]`));
  await call('add', { ...(await at(`[${name}]`)), values: ['', '2.0'] });
  t.is(await status('add', { ...(await at('[]')), values: ['n', '0'] }), 409);
  t.is(await status('edit', { ...(await at(`[${name}]`)), values: ['n', '0'] }), 409);
  t.is(await status('edit', { ...(await at('["n"]')), values: ['m', '{'] }), 400);
  await call('edit', { ...(await at(`[${name}]`)), values: ['first', '[1,1,2.0]'] });
  t.is(await other.call('JSON.GET', 'doc'), '{"first":[1,1,2.0],"n":18446744073709551615}');

  await writeSiblings(other, 'siblings:k', ['a']);
  const seen = await show('siblings:k');
  await other.set('siblings:k', 'b');
  t.is(await status('edit', { ...seen, values: ['mine'] }), 412);
  const now = await call('element', seen);
  t.is(now.values?.length, 2);
  await call('edit', { ...seen, version: now.version, digest: now.digest, values: ['mine'] });
  t.like(await other.call('GET', 'siblings:k', 'CONTEXT'), { 1: ['mine'] });
});

test.serial('deletion by pattern keeps the keys that are new, changed or forbidden', async (t) => {
  const { address, other } = await start(t, 3, ...KEYSPACES, '--scan-scope', 'node');
  const keys = ['app', 'strict', 'extra', 'seen', 'hidden'].flatMap((prefix) =>
    Array.from({ length: 30 }, (_, at) => `${prefix}:${at}:old`),
  );
  await other.mset(keys.flatMap((key) => [key, 'v']));
  await other.sadd('app:set:old', 'm');
  const commands = ['+@read', '+@write', '+@transaction'];
  const rules = ['~app:*', '~strict:*', '%R~seen:*', ...commands, `(~extra:* ${commands.join(' ')})`];
  await other.call('ACL', 'SETUSER', 'editor', 'on', '>pw', ...rules);
  const { call } = await openApi(address, { user: 'editor', password: 'pw' });
  const matches = await call('matches', { pattern: '*:old', type: 'string', cursor: '' });
  t.like(matches, { keys: { length: 90 }, denied: 30, cursor: '' });
  const kept = ['app:3:old', 'strict:7:old', 'app:new:old'];
  await other.mset(kept.flatMap((key) => [key, 'v']));
  t.deepEqual(await call('deleteMatches', matches), { deleted: 88 });
  t.is(await other.exists(...kept, 'app:set:old', ...keys.slice(90)), 64);
  t.is(await other.exists(...keys.slice(0, 90)), 2);
});

test.serial('a user who lacks a permission changes nothing', async (t) => {
  const { address, other } = await start(t, 1);
  await other.hset('app:h', 'f', 'v');
  const denials = [['-@write'], ['-hdel'], ['-multi'], ['-exec'], ['-watch'], ['resetkeys', '%R~*']];
  for (const [at, rules] of denials.entries()) {
    await other.call('ACL', 'SETUSER', `u${at}`, 'on', '>pw', '~*', '+@all', '-select', ...rules);
    const { status, show, call } = await openApi(address, { user: `u${at}`, password: 'pw' });
    t.is(await status('edit', { ...(await show('app:h')), values: ['g', 'w'] }), 403, String(rules));
    t.is(await status('create', { db: 1, key: 'k', type: 'string', values: ['v'], ttlSeconds: 0 }), 403);
    t.is((await call('key', { key: 'app:h' })).readOnly === null, rules[0] === '-hdel', String(rules));
    t.deepEqual(await other.hgetall('app:h'), { f: 'v' });
  }
});
