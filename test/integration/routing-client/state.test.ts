/** `cartwheel/ioredis` with commands that change the state of a connection, or use keys that ioredis does not report. */
import { once } from 'node:events';
import anyTest, { type TestFn } from 'ava';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { REFRESH_COMMANDS, URGENT_REFRESH_MS } from '../../../server/client/ioredis/limits.js';
import { READY_MS, runProgram, TestCluster } from '../processes.js';
import { connect, directShare, KEYS, keyAt, proxiesFor, untilDirect, VERSIONS } from './clients.js';

const test = (anyTest as TestFn).serial;
const cluster = await TestCluster.start({});
const { ports } = cluster;
const [port] = ports;

anyTest.after.always(() => cluster.close());

for (const [version, Client] of VERSIONS) {
  const tag = `v${version.at(-1)}`;

  test(`${version}: a transaction with SELECT may be sent before the client is ready`, async (t) => {
    const client = connect(t, Client, { port });
    const key = `early${tag}`;
    const transaction = client.multi().select(1).set(key, 'one').exec();
    const later = [...Array(4).keys()].map((at) => client.echo(`${at}`));
    t.deepEqual(await transaction, [
      [null, 'OK'],
      [null, 'OK'],
    ]);
    t.deepEqual(await Promise.all([...later, client.get(key)]), ['0', '1', '2', '3', 'one']);
  });

  test(`${version}: a command whose name is no string does not block the later ones`, async (t) => {
    const client = connect(t, Client, { port });
    await untilDirect(client, ports);
    await t.throwsAsync(async () => client.call(['get', 'key'] as never));
    t.is(await client.echo('next'), 'next');
  });

  test(`${version}: a command that lacks keys gets the node's error, and the later ones run`, async (t) => {
    const client = connect(t, Client, { port });
    await untilDirect(client, ports);
    const commands = [['get'], ['rename', 'a'], ['eval', 'return 1', 2, 'a'], ['eval', 'return 1', Date.now()]];
    for (const [name, ...args] of commands) {
      await t.throwsAsync(async () => client.call(`${name}`, args), { name: 'ReplyError' });
      t.is(await client.echo('next'), 'next');
    }
  });

  test(`${version}: a link's reply waits for an earlier write that the home must repeat`, async (t) => {
    const [first, second] = await Promise.all(ports.slice(0, 2).map((each) => keyAt(each, `repeat${tag}-`)));
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    await untilDirect(client, ports);
    proxies[0].stall();
    const replied: string[] = [];
    const sent = [first, second].map((key) => client.set(key, 1).then(() => replied.push(key)));
    await waitUntil(
      'the link has written',
      READY_MS,
      async () => (await sendCommand(port, 'EXISTS', second)) === 1 || 'not yet',
    );
    client.stream.destroy();
    await once(client, 'close');
    proxies[0].resume();
    await Promise.all(sent);
    t.deepEqual(replied, [first, second]);
    await untilDirect(client, ports);
  });

  test(`${version}: a repeated pipeline is not repeated again once it is partly answered`, async (t) => {
    const { proxies, options } = await proxiesFor(t, ports);
    for (const [name, Each] of Object.entries({ plain: Object.getPrototypeOf(Client), routing: Client })) {
      const key = await keyAt(port, `twice${name}${tag}-`);
      const client = connect(t, Each, options);
      await (Each === Client ? untilDirect(client, ports) : client.ping());
      // The client now requests the routes in the middle of the pipeline.
      await client.client('ID');
      await pause(2 * URGENT_REFRESH_MS);
      proxies[0].stall();
      const pipeline = client.pipeline();
      const started = new Promise((resolve) => pipeline.ping(resolve));
      pipeline.blpop(`gate${key}`, 0);
      for (const _ of KEYS) pipeline.incr(key);
      const replies = pipeline.exec();
      client.stream.destroy();
      proxies[0].cut();
      proxies[0].resume();
      await started;
      for (const proxy of proxies) proxy.dropReplies();
      await sendCommand(port, 'RPUSH', `gate${key}`, 'open');
      const count = async () => Number(await sendCommand(port, 'GET', key));
      await waitUntil('the pipeline has run', READY_MS, async () => (await count()) === KEYS.length || 'not yet');
      client.stream.destroy();
      await replies;
      t.is(await count(), KEYS.length, name);
    }
  });

  test(`${version}: EVALSHA finds the script of an earlier EVAL on another link`, async (t) => {
    const { options } = await proxiesFor(t, ports, [0, 0, 30]);
    const client = connect(t, Client, options);
    const [fast, slow] = await Promise.all(ports.slice(1).map((each) => keyAt(each, `loaded${tag}-`)));
    for (const spell of ['toLowerCase', 'toUpperCase'] as const) {
      const source = `return redis.call('exists', KEYS[1]) -- ${spell}`;
      const sha = `${await client.script('LOAD', source)}`[spell]();
      const both = () => Promise.all([client.eval(source, 1, slow), client.evalsha(sha, 1, fast)]);
      for (let round = 0; round < 5; round++) {
        await both();
        await pause(URGENT_REFRESH_MS);
        await untilDirect(client, ports);
      }
      await client.script('FLUSH');
      t.deepEqual(await both(), [0, 0]);
    }
  });

  test(`${version}: a defined command recovers from NOSCRIPT on another connection`, async (t) => {
    const client = connect(t, Client, { port });
    const key = await keyAt(ports[1], `flushed${tag}-`);
    client.defineCommand('count', { numberOfKeys: 1, lua: `return redis.call('incr', KEYS[1]) -- ${tag}` });
    const count = () => (client as unknown as { count(key: string): Promise<number> }).count(key);
    await untilDirect(client, ports);
    await waitUntil('the script uses a link', READY_MS, async () => {
      await count();
      return `${await sendCommand(ports[1], 'CLIENT', 'LIST')}`.includes('cmd=evalsha') || 'not yet';
    });
    const before = await count();
    // The first attempt follows the flush on the home connection.
    t.deepEqual(await Promise.all([client.script('FLUSH'), count()]), ['OK', before + 1]);
  });

  test(`${version}: a command follows one whose keys ioredis misreads`, async (t) => {
    const { options } = await proxiesFor(t, ports, [0, 0, 30]);
    const client = connect(t, Client, options);
    const [fast, slow] = await Promise.all(ports.slice(1).map((each) => keyAt(each, `misread${tag}-`)));
    await client.geoadd(slow, 0, 0, 'here');
    await untilDirect(client, ports);
    const stored = client.georadius(slow, 0, 0, 1, 'km', 'STORE', slow, 'STORE', fast);
    t.deepEqual(await Promise.all([stored, client.zcard(fast)]), [1, 1]);
    await client.del(slow);
    await client.xgroup('CREATE', slow, 'group', '$', 'MKSTREAM');
    const [, read] = await Promise.all([
      client.xadd(slow, '1-1', 'f', 'v'),
      client.call('xreadgroup', 'COUNT', 1, 'GROUP', 'group', 'streams', 'STREAMS', slow, '>'),
    ]);
    t.regex(JSON.stringify(read), /1-1/);
  });

  test(`${version}: no write runs without an earlier one of its tick that a broken link has lost`, async (t) => {
    const job = await keyAt(ports[1], `lostJob${tag}-`);
    const [queue, other] = await Promise.all(['Queue', 'Other'].map((name) => keyAt(ports[2], `lost${name}${tag}-`)));
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    const followers: Record<string, () => Promise<unknown>[]> = {
      push: () => [client.rpush(queue, job)],
      message: () => [client.publish(queue, job)],
      replacement: () => [client.del(queue), client.sadd(queue, job)],
      transaction: () => [client.multi().rpush(queue, job).exec()],
      watched: () => {
        void client.watch(queue);
        return [client.multi().rpush(queue, job).exec()];
      },
    };
    for (const [name, follow] of Object.entries(followers)) {
      await untilDirect(client, ports);
      proxies[1].stall();
      const failing = [client.set(job, 1), ...follow()].map((sent) => sent.then(String, String));
      const read = client.exists(queue);
      await pause(1);
      const unrelated = client.del(other);
      proxies[1].cut();
      proxies[1].resume();
      const codes = (await Promise.all(failing)).map((text) => text.split(' ')[1]);
      t.deepEqual(codes, ['INDOUBT', ...failing.slice(1).map(() => 'TRYAGAIN')], name);
      t.deepEqual([await read, await unrelated, await client.exists(job, queue)], [0, 0, 0], name);
    }
  });

  test(`${version}: keyspace events of commands come from the home alone, and so in order`, async (t) => {
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    t.teardown(() => sendCommand(port, 'CONFIG', 'SET', 'notify-keyspace-events', '').then(() => undefined));
    await client.config('SET', 'notify-keyspace-events', 'Exe');
    await untilDirect(client, ports);
    await client.config('SET', 'notify-keyspace-events', 'KA');
    for (const proxy of proxies.slice(1)) proxy.onRequest = (chunk) => t.notRegex(`${chunk}`, /incr/);
    for (let round = 0; round < 3; round++) {
      await Promise.all(KEYS.map((key) => client.incr(key)));
      await pause(URGENT_REFRESH_MS);
    }
    t.pass();
  });

  test(`${version}: CLIENT CACHING applies to the application's next command`, async (t) => {
    const listener = connect(t, Client, { port, protocol: 2 });
    const invalidated = new Set<string>();
    listener.on('message', (_, key) => invalidated.add(`${key}`));
    const id = await listener.client('ID');
    await listener.subscribe('__redis__:invalidate');
    const client = connect(t, Client, { port });
    await client.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id, 'OPTIN');
    // The routes are due within this many reads.
    await pause(2 * URGENT_REFRESH_MS);
    const keys = KEYS.slice(0, 2 * REFRESH_COMMANDS).map((key) => `cached${tag}${key}`);
    for (const key of keys) await Promise.all([client.call('CLIENT', 'CACHING', 'YES'), client.get(key)]);
    for (const key of keys) await sendCommand(port, 'SET', key, 'new');
    const missing = () => keys.filter((key) => !invalidated.has(key));
    await waitUntil('all keys are invalidated', READY_MS, async () => missing().length === 0 || `not ${missing()}`);
    t.pass();
  });

  test(`${version}: CLIENT CACHING may be sent before the client is ready`, async (t) => {
    const listener = connect(t, Client, { port, protocol: 2 });
    const id = await listener.client('ID');
    await listener.subscribe('__redis__:invalidate');
    const client = connect(t, Client, { port, enableReadyCheck: false });
    const key = `early-cached${tag}`;
    await once(client, 'connect');
    await Promise.all([
      client.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id, 'OPTIN'),
      client.call('CLIENT', 'CACHING', 'YES'),
      client.get(key),
    ]);
    const invalidation = once(listener, 'message', { signal: AbortSignal.timeout(READY_MS) });
    await sendCommand(port, 'SET', key, 'new');
    t.is(`${(await invalidation)[1]}`, key);
  });

  test(`${version}: no push runs without the write before it while the home is closing`, async (t) => {
    const [job, queue] = [await keyAt(port, `job${tag}-`), await keyAt(port, `queue${tag}-`)];
    const remote = await keyAt(ports[1], `remote${tag}-`);
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, { ...options, autoResendUnfulfilledCommands: false });
    await untilDirect(client, ports);
    proxies[0].stall();
    const first = client.set(remote, 1);
    void Promise.allSettled([client.set(job, 1), client.rpush(queue, job)]);
    // The push waits only for the link, which replies after ioredis has stopped writing to the home.
    client.disconnect(true);
    await first;
    const ready = once(client, 'ready');
    client.stream.destroy();
    await ready;
    t.deepEqual([await client.get(job), await client.llen(queue)], [null, 0]);
  });
}

test('links keep the process alive while the home is closed, but not after stream.unref()', async (t) => {
  // One of the two links is closed when its node becomes the home.
  const targets = await Promise.all(ports.slice(1).map(async (each) => [each, await keyAt(each, 'alive')]));
  const script = `
    const { Redis } = require('./dist/helper/ioredis.cjs');
    const client = new Redis(${port}, '127.0.0.1');
    setTimeout(() => process.exit(1), ${READY_MS / 2}).unref();
    (async () => {
      for (const [port, key] of ${JSON.stringify(targets)}) {
        const admin = new (require('ioredis'))(port, '127.0.0.1');
        while (!(await admin.client('LIST')).includes('cmd=strlen')) await client.strlen(key);
        if (port === ${ports[2]}) await admin.client('PAUSE', 1000, 'WRITE');
        await admin.quit();
      }
      const written = client.set('${targets[1][1]}', 1);
      client.stream.destroy();
      console.log(await written, await client.get('${targets[1][1]}'));
      client.stream.unref();
    })();`;
  t.like(await runProgram(process.execPath, ['-e', script]), { code: 0, output: 'OK 1\n' });
});

test('ioredis 6: the error of an aborted command hides its password', async (t) => {
  const key = await keyAt(ports[1], 'hidden');
  const { proxies, options } = await proxiesFor(t, ports);
  const client = connect(t, VERSIONS[1][1], { ...options, autoResendUnfulfilledCommands: false });
  await untilDirect(client, ports);
  const home = await keyAt(port, 'hidden');
  for (const proxy of proxies) proxy.stall();
  const earlier = Promise.allSettled([client.get(home), client.get(key)]);
  const aborted = t.throwsAsync(client.acl('SETUSER', 'hidden', '>secret'));
  client.stream.destroy();
  await once(client, 'close');
  for (const proxy of proxies) proxy.resume();
  t.like(await aborted, { name: 'AbortError', command: { args: ['SETUSER', 'hidden', '[REDACTED]'] } });
  await earlier;
});

test('ioredis 6: all keys reply in the protocol that HELLO has chosen', async (t) => {
  const client = connect(t, VERSIONS[1][1], { port, protocol: 2 });
  await untilDirect(client, ports);
  await Promise.all(KEYS.map((key) => client.zadd(`z${key}`, 1, 'a')));
  await client.hello(3);
  // The client then requests the routes again.
  await pause(2 * URGENT_REFRESH_MS);
  await directShare(client, ports);
  const replies = await Promise.all(KEYS.map((key) => client.call('ZRANGE', `z${key}`, 0, -1, 'WITHSCORES')));
  t.deepEqual([...new Set(replies.map((reply) => JSON.stringify(reply)))], ['[["a","1"]]']);
});

test('ioredis 6: a pop that blockingTimeout has ended does not take a later push', async (t) => {
  const key = await keyAt(ports[1], 'abandoned');
  const client = connect(t, VERSIONS[1][1], { port, blockingTimeout: 50 });
  await untilDirect(client, ports);
  t.is(await client.blpop(key, 0), null);
  const pushed = client.rpush(key, 'later');
  await Promise.race([pushed, pause(500)]);
  await sendCommand(port, 'RPUSH', key, 'other');
  await pushed;
  t.deepEqual(await client.lrange(key, 0, -1), ['later']);
});

test('ioredis 6: a write follows a read without BLOCK that blockingTimeout has ended', async (t) => {
  const [fast, slow] = await Promise.all(ports.slice(1).map((each) => keyAt(each, 'unblocked')));
  const { proxies, options } = await proxiesFor(t, ports);
  const client = connect(t, VERSIONS[1][1], { ...options, blockingTimeout: 50 });
  await client.xgroup('CREATE', slow, 'group', '$', 'MKSTREAM');
  await untilDirect(client, ports);
  proxies[2].stall();
  t.is(await client.xreadgroup('GROUP', 'group', 'consumer', 'STREAMS', slow, '>'), null);
  const added = client.multi().set(fast, 1).xadd(slow, '*', 'f', 'v').exec();
  await Promise.race([added, pause(500)]);
  proxies[2].resume();
  await added;
  t.regex(JSON.stringify(await client.xreadgroup('GROUP', 'group', 'consumer', 'STREAMS', slow, '>')), /"f","v"/);
});

test('ioredis 6: an empty reply to XREAD causes no search of the commands in flight', async (t) => {
  const key = await keyAt(port, 'empty');
  for (const options of [{}, { blockingTimeout: READY_MS }]) {
    const client = connect(t, VERSIONS[1][1], { port, ...options });
    await untilDirect(client, ports);
    const { commandQueue } = client;
    const { toArray } = commandQueue;
    let searches = 0;
    commandQueue.toArray = () => {
      searches++;
      return toArray.call(commandQueue);
    };
    const replies = await Promise.all(KEYS.map(() => client.xread('STREAMS', key, '0')));
    t.deepEqual([...new Set(replies)], [null]);
    t.is(searches, 0);
  }
});
