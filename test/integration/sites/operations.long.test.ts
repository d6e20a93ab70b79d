/** Restarts, growth, backups and `npm start` with linked sites. */
import { join } from 'node:path';
import test from 'ava';
import { PEER_PORT_OFFSET } from '../../../scripts/harness/processes/local-nodes.js';
import { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { freePortRange } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { LINK_PORT_OFFSET, SITE_PORT_STEP } from '../../../scripts/setup/local-sites.js';
import { launchLocalCluster } from '../launch.js';
import { connect } from '../migration/follow-fixtures.js';
import { READY_MS, TestCluster, temporaryDir } from '../processes.js';
import { addLink, cartwheel, launchNode, startSite, untilLink } from './site-fixtures.js';

const KEYS = Array.from({ length: 100 }, (_, at) => `key:${at}`);
const WAIT = ['DYNAMO', 'WAITSITES', '1', '0'] as const;

test.serial(
  'a node without link options joins a linked site, relays its writes, respects homes and evicts nothing',
  async (t) => {
    const fra = await startSite(t, 'fra');
    const cluster = await TestCluster.start({
      nodeCount: 2,
      args: ['--partitions', '32', '--transfer-settle-ms', '1s'],
      argsOf: () => ['--site-name', 'nyc', '--link-secret-file', fra.secretFile],
    });
    t.teardown(() => cluster.close());
    await addLink(cluster.node(0), fra.linkPort);
    await untilLink(fra, /^live/);
    await sendCommand(fra.port, 'DYNAMO', 'LINK', 'HOME', 'jobs:', 'fra');
    const joined = await cluster.join(['--maxmemory', '8mb', '--maxmemory-policy', 'allkeys-lru']);
    await untilLink(joined, /^live/);
    await waitUntil('the node has its partitions', READY_MS, async () => {
      const { code, output } = await cartwheel(joined, 'status');
      return code === 0 || output;
    });
    const clients = [connect(t, joined.port), connect(t, fra.port)];
    await t.throwsAsync(clients[0].lpop('jobs:mail'), { message: /^READONLY/ });
    await Promise.all(clients.flatMap((client) => [...KEYS.map((key) => client.incr(key)), client.call(...WAIT)]));
    for (const client of clients) t.deepEqual(new Set(await client.mget(KEYS)), new Set(['2']));
    t.regex((await cartwheel(joined, 'link', 'home', 'jobs:', 'nyc')).output, /written at site nyc/);
    t.is(await clients[0].lpush('jobs:mail', 'x'), 1);
    // Any CONFIG SET applies the eviction options again.
    await clients[0].config('SET', 'timeout', 0);
    for (const key of KEYS) await clients[0].set(key, Buffer.alloc(200_000));
    await clients[0].call(...WAIT);
    t.is(await clients[1].exists(KEYS), KEYS.length);
  },
);

test.serial(
  'a killed site cannot return with eviction, catches up without it, and learns of its removal',
  async (t) => {
    const [fra, nyc] = await Promise.all([
      startSite(t, 'fra', ['--maxmemory-policy', 'allkeys-lru']),
      startSite(t, 'nyc'),
    ]);
    const client = connect(t, fra.port);
    await addLink(nyc, fra.linkPort);
    await t.throwsAsync(client.config('SET', 'maxmemory', '10mb'), { message: /cannot evict/ });
    await client
      .pipeline()
      .set('deleted', 1)
      .call(...WAIT)
      .exec();
    await sendCommand(nyc.port, 'INCR', 'visits');
    await nyc.node.kill();
    await client.pipeline().del('deleted').incr('visits').exec();

    const { start } = nyc.node;
    const evicting = new NodeProcess({
      ...start,
      args: [...start.args, '--maxmemory', '10mb', '--maxmemory-policy', 'allkeys-lru'],
    });
    t.teardown(() => evicting.kill());
    await t.throwsAsync(launchNode(evicting), { message: /exit code 1.*a site with links cannot evict/s });
    await launchNode(nyc.node);
    await Promise.all([client.call(...WAIT), sendCommand(nyc.port, ...WAIT)]);
    for (const { port } of [fra, nyc]) t.deepEqual(await sendCommand(port, 'MGET', 'deleted', 'visits'), [null, '2']);

    t.is((await cartwheel(fra, 'link', 'remove', 'nyc')).output, 'removed; nyc runs on alone\n');
    await waitUntil('nyc knows', READY_MS, async () => {
      const { code, output } = await cartwheel(nyc, 'link', 'status');
      return (code === 2 && output.includes('fra has removed this site')) || output;
    });
    t.regex((await cartwheel(nyc, 'link', 'add', `127.0.0.1:${fra.linkPort}`)).errorOutput, /have data/);
    t.like(await cartwheel(nyc, 'link', 'add', `127.0.0.1:${fra.linkPort}`, '--merge'), { code: 0, errorOutput: '' });
    await untilLink(nyc, /^live/);
  },
);

test.serial('a restore reaches all sites and reports keys with another home, and follow is refused', async (t) => {
  const [fra, nyc] = await Promise.all([startSite(t, 'fra'), startSite(t, 'nyc')]);
  const [a, b] = [connect(t, fra.port), connect(t, nyc.port)];
  const file = join(nyc.dir, 'backup.rdb');
  await Promise.all([...KEYS.map((key) => a.set(key, key)), a.rpush('list', 1, 2), a.rpush('jobs:mail', 1)]);
  await addLink(nyc, fra.linkPort);
  await untilLink(nyc, /^live/);
  await a.call('DYNAMO', 'LINK', 'HOME', 'jobs:', 'fra');
  t.is((await cartwheel(nyc, 'backup', file)).code, 0);
  await a.flushall();
  const partial = await cartwheel(nyc, 'restore', file);
  t.regex(`${partial.code} ${partial.output}${partial.errorOutput}`, /^1 .*jobs:mail.*READONLY/s);
  await b.call(...WAIT);
  t.deepEqual(await a.mget(KEYS), KEYS);
  t.is((await cartwheel(fra, 'restore', file)).code, 0);
  await a.call(...WAIT);
  const follow = await cartwheel(nyc, 'follow', `redis://127.0.0.1:${fra.port}`, '--replace');
  t.regex(`${follow.code} ${follow.errorOutput}`, /^1 .*a site with links cannot replicate/s);
  t.deepEqual([await b.llen('list'), await b.llen('jobs:mail')], [2, 1]);
});

test.serial('strict keys with different homes are saved by one backup at each home', async (t) => {
  const strict = ['--keyspace', 'fra: strict=yes', '--keyspace', 'nyc: strict=yes'];
  const [fra, nyc, spare] = await Promise.all(['fra', 'nyc', 'spare'].map((name) => startSite(t, name, strict)));
  const keys = ['plain', 'fra:1', 'nyc:1'];
  for (const key of keys) await sendCommand(fra.port, 'SET', key, key);
  await addLink(nyc, fra.linkPort);
  await Promise.all([untilLink(fra, /^live/), untilLink(nyc, /^live/)]);
  t.is((await cartwheel(fra, 'link', 'home', 'nyc:', 'nyc')).code, 0);
  for (const [other, site] of Object.entries({ nyc: fra, fra: nyc })) {
    const file = join(site.dir, 'backup.rdb');
    const { code, output, errorOutput } = await cartwheel(site, 'backup', file);
    t.is(code, 1);
    t.regex(errorOutput, new RegExp(`"${other}:1": this strict key is left out: .* site ${other}`));
    t.regex(output, /^strict keys left out .*: 1\n.*keys written: 2\n$/s);
    t.like(await cartwheel(spare, 'restore', file), { code: 0, errorOutput: '' });
  }
  for (const key of keys) t.is(await sendCommand(spare.port, 'GET', key), key);
});

test.serial('npm start links two sites, and they are still linked at the next start', async (t) => {
  const offsets = [PEER_PORT_OFFSET, LINK_PORT_OFFSET].flatMap((offset) => [offset, offset + SITE_PORT_STEP]);
  const port = await freePortRange(2, SITE_PORT_STEP, ...offsets);
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  for (const count of ['1', '2']) {
    const { child, ended, printed } = launchLocalCluster(t, [
      '--sites',
      2,
      '--nodes',
      2,
      '--base-port',
      port,
      '--dir',
      dir,
    ]);
    await waitUntil('the sites start', READY_MS, () => printed().includes('2 sites are linked') || printed());
    await connect(t, port)
      .pipeline()
      .incr('visits')
      .call(...WAIT)
      .exec();
    t.is(await sendCommand(port + SITE_PORT_STEP + 1, 'GET', 'visits'), count);
    child.kill('SIGINT');
    t.is(await ended, 0, printed());
  }
});

test.serial('a backup of a site that is still being filled exits with 1', async (t) => {
  const [fra, nyc] = await Promise.all([
    startSite(t, 'fra', ['--background-rate-min', '1', '--background-rate-max', '1']),
    startSite(t, 'nyc'),
  ]);
  const client = connect(t, fra.port);
  await client.mset(Array.from({ length: 40_000 }, (_, at) => at));
  // Seeding is throttled only while there are clients.
  const load = setInterval(() => void client.set('key', 1).catch(() => undefined), 5);
  t.teardown(() => clearInterval(load));
  await addLink(nyc, fra.linkPort);
  const { code, errorOutput } = await cartwheel(nyc, 'backup', join(nyc.dir, 'backup.rdb'));
  t.regex(`${code} ${errorOutput}`, /^1 .*may not have received all keys of site fra/);
});

test.serial(
  'link errors explain how to replace a lost site, and the status warns about its unassigned homes',
  async (t) => {
    const [fra, lost, nyc] = await Promise.all(['fra', 'nyc', 'nyc'].map((name) => startSite(t, name)));
    const link = (site: typeof fra, text: string) => sendCommand(site.port, 'DYNAMO', 'LINK', ...text.split(' '));
    await addLink(lost, fra.linkPort);
    await link(fra, 'HOME jobs: nyc');
    lost.node.signal('SIGSTOP');
    await t.throwsAsync(link(fra, 'HOME jobs: fra'), { message: /site nyc.*nothing has changed/ });
    await lost.node.kill();
    await t.throwsAsync(addLink(nyc, fra.linkPort), { message: /link remove nyc --lost/ });
    await t.throwsAsync(link(fra, 'REMOVE fra'), { message: /fra is this site/ });
    await t.throwsAsync(link(fra, 'REMOVE nyc'), { message: /--lost/ });
    await link(fra, 'REMOVE nyc LOST');
    await addLink(nyc, fra.linkPort);
    await untilLink(nyc, /^live/);
    const { code, output } = await cartwheel(nyc, 'link', 'status');
    t.regex(`${code} ${output}`, /^2 .*nyc \(removed\).*jobs: is read-only here/s);
    await link(nyc, 'HOME jobs: nyc');
    t.is(await sendCommand(nyc.port, 'LPUSH', 'jobs:mail', 'x'), 1);
  },
);
