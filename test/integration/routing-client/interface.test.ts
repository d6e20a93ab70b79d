/** `cartwheel/ioredis` behaves as ioredis's plain client. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import anyTest, { type TestFn } from 'ava';
import { Redis } from 'ioredis';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { URGENT_REFRESH_MS } from '../../../server/client/ioredis/limits.js';
import { clientTlsOptions, TestAuthority, tlsArgs } from '../certificates.js';
import { READY_MS, TestCluster } from '../processes.js';
import { connect, directShare, KEYS, keyAt, proxiesFor, untilDirect, VERSIONS } from './clients.js';

const test = (anyTest as TestFn).serial;
const authority = await TestAuthority.make();
const [certificate, tlsPorts] = await Promise.all([authority.issue('node'), freePorts(3)]);
const cluster = await TestCluster.start({
  args: ['--keyspace', 'two: n=2 r=1 w=2', '--keyspace', 'weak: r=1 w=1'],
  argsOf: (index) => tlsArgs(tlsPorts[index], authority, certificate),
});
const { ports } = cluster;
const [port] = ports;

anyTest.after.always(async () => {
  await cluster.close();
  authority.close();
});

for (const [version, Client] of VERSIONS) {
  const tag = `v${version.at(-1)}`;

  test(`${version}: commands go to their leaders, whatever places the keys`, async (t) => {
    t.true((await directShare(connect(t, Redis, { port }), ports)) < 0.8, 'a plain client needs forwarding');
    for (const keyPrefix of ['', 'é', '{tag}', '{other}', 'bull:mail:', 'bull:news:', 'two:', Buffer.from([0xff])])
      await untilDirect(connect(t, Client, { port, keyPrefix: keyPrefix as string }), ports);
    const copy = connect(t, Client, { port, enableAutoPipelining: true, lazyConnect: true }).duplicate({ db: 2 });
    t.teardown(() => copy.disconnect());
    await untilDirect(copy, ports);
    await untilDirect(connect(t, Client, { port: tlsPorts[0], tls: clientTlsOptions(authority, certificate) }), ports);
  });

  test(`${version}: pipelines, transactions, scripts, databases and scans work across nodes`, async (t) => {
    const client = connect(t, Client, { port });
    const other = connect(t, Redis, { port, db: 3 });
    const keys = await Promise.all(ports.map((each) => keyAt(each, `mix${tag}-`)));
    const [a, b, c] = keys;
    await untilDirect(client, ports);
    const selected = await client.pipeline().set(b, 'zero').select(3).flushdb().get(b).exec();
    t.deepEqual(selected?.at(-1), [null, null]);
    await untilDirect(client, ports);
    await client.del(KEYS);
    const commands = [
      ['set', a, 1],
      ['hset', b, { f: 1 }],
      ['incr', b],
      ['multi'],
      ['incr', c],
      ['hgetall', b],
      ['exec'],
    ];
    const replies = await client.pipeline(commands).exec();
    t.regex(`${replies?.[2][0]}`, /WRONGTYPE/);
    t.deepEqual(replies?.at(-1), [null, [1, { f: '1' }]]);
    t.deepEqual(await other.mget(a, c), ['1', '1']);
    t.deepEqual((await client.scanStream().toArray()).flat().sort(), keys.toSorted());

    await client.watch(c);
    await other.incr(c);
    t.is(await client.multi().incr(c).exec(), null);
    const inline = [client.multi({ pipeline: false }), client.incr(c), client.incr(a), client.exec()];
    t.deepEqual(await Promise.all(inline), [
      'OK',
      'QUEUED',
      'QUEUED',
      [
        [null, 3],
        [null, 2],
      ],
    ]);
    t.deepEqual(await Promise.all([client.set(c, 'x'), client.wait(2, 0)]), ['OK', 2]);
    t.regex(
      `${await sendCommand(ports[2], 'INFO', 'commandstats')}`,
      /cmdstat_wait:/,
      'WAIT reaches the connection that wrote',
    );
    client.defineCommand('incr', { numberOfKeys: 1, lua: "return redis.call('incr', KEYS[1])" });
    await untilDirect(client, ports);
    const last = [client.set(b, 'last'), client.del(c), client.quit()];
    t.deepEqual(await Promise.all(last), ['OK', 1, 'OK']);
    await t.throwsAsync(client.get(b), { message: 'Connection is closed.' });
  });

  test(`${version}: a client opens no link unless it may use one, and needs it`, async (t) => {
    const { proxies, options } = await proxiesFor(t, ports);
    await sendCommand(port, 'ACL', 'SETUSER', `late${tag}`, 'on', 'nopass', '~*', '+@all');
    const brief = connect(t, Client, options);
    await Promise.all(KEYS.slice(0, 5).map((key) => brief.get(key)));
    const setups = [
      ['DYNAMO', 'ORDER', 'FULL'],
      ['CLIENT', 'TRACKING', 'ON'],
      ['AUTH', `late${tag}`, 'any'],
    ];
    for (const [name, ...args] of setups) {
      const client = connect(t, Client, options);
      await client.call(name, args);
      for (let round = 0; round < 5; round++) await directShare(client, ports);
    }
    const weak = connect(t, Client, { ...options, keyPrefix: 'weak:' });
    for (let round = 0; round < 5; round++) await directShare(weak, ports);
    t.deepEqual(
      proxies.map(({ sourcePorts }) => sourcePorts.size),
      [5, 0, 0],
    );
  });

  test(`${version}: a script stays at home if its undeclared keys may have weak quorums`, async (t) => {
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    const key = await keyAt(ports[1], `declared${tag}-`);
    let linked = '';
    proxies[1].onRequest = (chunk) => {
      linked += chunk;
    };
    // The client learns about both scripts at once.
    const scripts = ["return redis.call('set', ARGV[1], 1)", "return redis.call('set', KEYS[1], 1)"];
    const runBoth = async () => {
      for (const script of scripts) await client.eval(script, 1, key, `weak:undeclared${tag}`);
    };
    await waitUntil('a script uses a link', READY_MS, () => runBoth().then(() => linked.includes('KEYS') || 'not yet'));
    await runBoth();
    t.notRegex(linked, /ARGV/);
  });

  test(`${version}: a restricted user gets the routes, and one who is denied them asks once`, async (t) => {
    const rules = ['on', '>secret', '~counter*', '+@all', '-@dangerous', '+info'];
    await sendCommand(port, 'ACL', 'SETUSER', `app${tag}`, ...rules);
    await sendCommand(port, 'ACL', 'SETUSER', `denied${tag}`, ...rules, '-dynamo');
    await sendCommand(port, 'ACL', 'LOG', 'RESET');
    await untilDirect(connect(t, Client, { port, username: `app${tag}`, password: 'secret' }), ports);
    for (let count = 0; count < 3; count++) {
      const options = { port, username: `denied${tag}`, password: 'secret', reconnectOnError: () => t.fail() };
      t.true((await directShare(connect(t, Client, options), ports)) < 0.8);
    }
    const log = (await sendCommand(port, 'ACL', 'LOG')) as unknown[][];
    t.deepEqual(
      log.map((entry) => entry[1]),
      [1],
    );
  });

  test(`${version}: an address that is silent, closed or of another node costs only a hop`, async (t) => {
    const { proxies, options } = await proxiesFor(t, ports);
    proxies[1].stall();
    proxies[2].targetPort = ports[1];
    let sentToWrongNode = '';
    proxies[2].onRequest = (chunk) => {
      sentToWrongNode += chunk;
    };
    const client = connect(t, Client, options);
    await waitUntil('the link is tried again', READY_MS, async () => {
      await directShare(client, ports);
      return proxies[2].sourcePorts.size > 1 || 'not yet';
    });
    t.notRegex(sentToWrongNode, /incr/);
    await proxies[2].close();
    t.true((await directShare(client, ports)) < 0.8);
  });

  test(`${version}: a write on a broken link is not repeated, nor is a read that would see it`, async (t) => {
    const key = await keyAt(ports[1], `lost${tag}-`);
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    const observer = connect(t, Redis, { port });
    await untilDirect(client, ports);
    proxies[1].dropReplies();
    const sent = Promise.allSettled([client.get(key), client.incr(key), client.get(key)]);
    await waitUntil('the write has run', READY_MS, async () => (await observer.get(key)) === '1' || 'not yet');
    proxies[1].cut();
    const outcomes = (await sent).map((each) => (each.status === 'fulfilled' ? each.value : each.reason.message));
    t.deepEqual(
      outcomes.map((text) => `${text}`.split(' ')[0]),
      ['INDOUBT', 'INDOUBT', '1'],
    );
  });

  test(`${version}: no part of a partly answered pipeline is repeated when the home closes`, async (t) => {
    const key = await keyAt(port, `partly${tag}-`);
    const client = connect(t, Client, { port });
    await untilDirect(client, ports);
    const id = await client.client('ID');
    // The client now requests the routes in the middle of the pipeline.
    await pause(2 * URGENT_REFRESH_MS);
    const replies = client.pipeline([['incr', key], ['blpop', 'never', 0], ...KEYS.map(() => ['incr', key])]).exec();
    const isBlocked = async () => (await infoField(port, 'clients', 'blocked_clients')) === '1' || 'not yet';
    await waitUntil('the pop is blocked', READY_MS, isBlocked);
    await sendCommand(port, 'CLIENT', 'KILL', 'ID', `${id}`);
    t.deepEqual(new Set((await replies)?.slice(1).map(([error]) => error?.name)), new Set(['AbortError']));
  });

  test(`${version}: no push runs without the write before it that a closed home has dropped`, async (t) => {
    const [job, queue] = [await keyAt(port, `job${tag}-`), await keyAt(ports[1], `queue${tag}-`)];
    const isPaused = async () => (await infoField(port, 'clients', 'blocked_clients')) === '1' || 'not yet';
    for (const options of [undefined, { autoResendUnfulfilledCommands: false }, { maxRetriesPerRequest: 0 }]) {
      const client = connect(t, Client, { port, ...options });
      const id = await client.client('ID');
      await untilDirect(client, ports);
      await sendCommand(port, 'CLIENT', 'PAUSE', `${READY_MS}`, 'WRITE');
      if (options === undefined) void client.pipeline().ping().set(job, 1).rpush(queue, job).exec();
      else void Promise.allSettled([client.set(job, 1), client.rpush(queue, job)]);
      await waitUntil('the write is paused', READY_MS, isPaused);
      const ready = once(client, 'ready');
      await sendCommand(port, 'CLIENT', 'KILL', 'ID', `${id}`);
      await sendCommand(port, 'CLIENT', 'UNPAUSE');
      await ready;
      t.deepEqual([await client.get(job), await client.llen(queue)], [null, 0]);
    }
  });

  test(`${version}: a SELECT or QUIT that waits when the home closes takes effect`, async (t) => {
    const keys = await Promise.all(ports.slice(0, 2).map((each) => keyAt(each, `state${tag}-`)));
    const interrupt = async (last: 'select' | 'quit') => {
      const { proxies, options } = await proxiesFor(t, ports);
      const client = connect(t, Client, { ...options, maxRetriesPerRequest: last === 'select' ? 0 : 20 });
      await untilDirect(client, ports);
      for (const proxy of proxies) proxy.stall();
      const sent = [...keys.map((key) => client.incr(key)), last === 'select' ? client.select(9) : client.quit()];
      const settled = Promise.allSettled(sent);
      client.stream.destroy();
      await once(client, 'close');
      for (const proxy of proxies) proxy.resume();
      return { client, settled };
    };
    const selecting = await interrupt('select');
    await selecting.settled;
    t.regex(await selecting.client.client('INFO'), / db=9 /);
    const quitting = await interrupt('quit');
    t.is(quitting.client.status, 'end');
    await quitting.settled;
  });

  test(`${version}: an earlier transaction does not end a later WATCH`, async (t) => {
    const [watched, counter] = [await keyAt(port, `guard${tag}-`), await keyAt(port, `count${tag}-`)];
    const remote = await keyAt(ports[1], `remote${tag}-`);
    const client = connect(t, Client, { port });
    await untilDirect(client, ports);
    // The transaction waits for the write on the link.
    await Promise.all([client.set(remote, 1), client.multi().incr(counter).exec(), client.watch(watched)]);
    await sendCommand(port, 'SET', watched, 'changed');
    t.is(await client.multi().set(watched, 'stale').exec(), null);
  });

  test(`${version}: commands use the selected database after SWAPDB`, async (t) => {
    const [one, other] = tag === 'v5' ? [5, 6] : [7, 8];
    const key = await keyAt(ports[1], 'swapped');
    const client = connect(t, Client, { port, db: one });
    await untilDirect(client, ports);
    await client.swapdb(one, other);
    await client.select(other);
    await untilDirect(client, ports);
    await client.set(key, 'here');
    t.is(await connect(t, Redis, { port, db: other }).get(key), 'here');
  });

  test(`${version}: a buffer may be reused once the call has returned`, async (t) => {
    const client = connect(t, Client, { port, keyPrefix: `buffer${tag}-` });
    await untilDirect(client, ports);
    const buffer = Buffer.alloc(1);
    // Each push waits for the increments before it.
    const send = (key: string, at: number) => [client.incr(key), client.rpush(`list${at}`, buffer.fill(at))];
    await Promise.all(KEYS.flatMap(send));
    const stored = await Promise.all(KEYS.map((_, at) => client.lpopBuffer(`list${at}`)));
    t.deepEqual(
      stored.map((value) => value?.[0]),
      [...KEYS.keys()],
    );
  });

  test(`${version}: the commands before disconnect() run, and those after it do not`, async (t) => {
    const client = new Client(port, '127.0.0.1', { keyPrefix: `last${tag}-`, disconnectTimeout: READY_MS });
    await untilDirect(client, ports);
    const ended = once(client, 'end');
    const sent = [...KEYS.map((key) => client.set(key, 1)), client.del(KEYS[0]), client.publish('done', 'x')];
    client.disconnect();
    await t.throwsAsync(client.del(KEYS[1]), { message: 'Connection is closed.' });
    t.deepEqual((await Promise.all(sent)).slice(-3), ['OK', 1, 0]);
    await ended;
  });

  test(`${version}: no timer or socket outlives quit(), even after a transaction was interrupted`, async (t) => {
    const key = await keyAt(ports[1], `quit${tag}-`);
    const timers = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
    const links = async () => `${await sendCommand(ports[1], 'CLIENT', 'LIST')}`.match(/cmd=(incr|exec)/g) ?? [];
    const before = timers();
    const client = new Client(port, '127.0.0.1', { commandTimeout: 2 * READY_MS });
    await untilDirect(client, ports);
    await sendCommand(ports[1], 'CLIENT', 'PAUSE', `${READY_MS}`, 'WRITE');
    const transaction = client.multi().get(key).incr(key).exec();
    const isPaused = async () => (await infoField(ports[1], 'clients', 'blocked_clients')) === '1' || 'not yet';
    await waitUntil('the increment is paused', READY_MS, isPaused);
    await sendCommand(ports[1], 'CLIENT', 'KILL', 'TYPE', 'normal');
    await sendCommand(ports[1], 'CLIENT', 'UNPAUSE');
    t.deepEqual(await transaction, [
      [null, null],
      [null, 1],
    ]);
    await untilDirect(client, ports);
    await client.quit();
    await waitUntil(
      'all has ended',
      READY_MS,
      async () => (timers() <= before && (await links()).length === 0) || 'no',
    );
  });

  test(`${version}: a script's error is never taken for a timeout or a closing notice`, async (t) => {
    const client = connect(t, Client, { port });
    const key = await keyAt(ports[1], `relay${tag}-`);
    const script = "redis.call('incr', KEYS[1]) return {err = ARGV[1]}";
    for (let count = 0; count < 20; count++) {
      await untilDirect(client, ports);
      const message = count % 2 === 0 ? 'Command timed out' : 'CLOSING no further command';
      await t.throwsAsync(client.eval(script, 1, key, message), { message });
    }
    t.is(await client.get(key), '20');
  });

  anyTest(`${version}: a silent home never turns a transaction into an empty or unwatched one`, async (t) => {
    const key = await keyAt(port, `watched${tag}-`);
    const start = async () => {
      const { proxies, options } = await proxiesFor(t, ports);
      const client = connect(t, Client, options);
      await waitUntil('both links carry commands', READY_MS, async () => {
        await Promise.all(KEYS.map((each) => client.get(each)));
        return proxies.every(({ forwardedBytes }) => forwardedBytes > 10_000) || 'not yet';
      });
      await client.watch(key);
      proxies[0].stall();
      return { client, home: proxies[0] };
    };
    const [reader, writer] = [await start(), await start()];
    const read = reader.client.get(key);
    await t.throwsAsync(writer.client.multi().set(key, 'lost').exec(), { message: /^INDOUBT/ });
    await writer.client.set(key, 'changed');
    reader.home.resume();
    await read;
    t.is(await reader.client.multi().set(key, 'stale').exec(), null);
  });

  for (const [at, name] of ['home', 'link'].entries()) {
    anyTest(`${version}: if a ${name} falls silent, reads move on and no write is repeated`, async (t) => {
      const key = await keyAt(ports[at], `silent${tag}-`);
      const { proxies, options } = await proxiesFor(t, ports);
      const client = connect(t, Client, options);
      await waitUntil('both links carry commands', READY_MS, async () => {
        await Promise.all(KEYS.map((each) => client.get(each)));
        return proxies.every(({ forwardedBytes }) => forwardedBytes > 10_000) || 'not yet';
      });
      proxies[at].stall();
      const [write, read] = [client.incr(key), client.get(key)];
      await t.throwsAsync(write, { message: /^INDOUBT/ });
      t.is(await read, null);
      t.is(await client.incr(key), 1);
    });
  }

  anyTest(`${version}: a write survives a short silence of its link`, async (t) => {
    const key = await keyAt(ports[1], `slow${tag}-`);
    const { proxies, options } = await proxiesFor(t, ports);
    const client = connect(t, Client, options);
    await waitUntil('the link carries commands', READY_MS, async () => {
      await Promise.all(KEYS.map((each) => client.get(each)));
      return proxies[1].forwardedBytes > 10_000 || 'not yet';
    });
    proxies[1].stall();
    const write = client.incr(key);
    await waitUntil('the node is probed', READY_MS, async () => proxies[1].sourcePorts.size > 1 || 'not yet');
    proxies[1].resume();
    t.is(await write, 1);
  });

  test(`${version}: another server gets only the commands of a plain client`, async (t) => {
    let received = '';
    const server = createServer((socket) =>
      socket.on('data', (chunk) => {
        received += chunk;
        for (const [, name] of `${chunk}`.matchAll(/\*\d+\r\n\$\d+\r\n(\w+)/g))
          socket.write(name === 'info' ? '$19\r\nredis_version:8.0.0\r\n' : '+OK\r\n');
      }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void server.close());
    const client = connect(t, Client, { port: (server.address() as AddressInfo).port });
    for (const key of KEYS) await client.get(key);
    t.notRegex(received, /dynamo/i);
  });
}
