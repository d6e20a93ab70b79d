/** Two linked single nodes, as an operator and ioredis see them. */
import { once } from 'node:events';
import test, { type ExecutionContext } from 'ava';
import { infoField } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { connect } from '../migration/follow-fixtures.js';
import { READY_MS } from '../processes.js';
import { cartwheel, type Site, startSite, untilLink, untilLogged } from './site-fixtures.js';

const READ_ONLY = { message: /READONLY jobs: is written at site fra/ };

test('two nodes are linked, share their writes, respect a home, and part when one is lost', async (t) => {
  const [fra, nyc] = await Promise.all([startSite(t, 'fra'), startSite(t, 'nyc')]);
  const [a, b] = [connect(t, fra.port), connect(t, nyc.port)];
  await a.set('jobs:lock', 'held');
  const added = await cartwheel(nyc, 'link', 'add', `127.0.0.1:${fra.linkPort}`);
  t.regex(added.output, /^fra {2}16 partitions, 1 key\nnyc {2}16 partitions, empty\nlinked/, added.errorOutput);
  await untilLink(nyc, /^live/);
  await Promise.all([a, b].map((each) => each.pipeline().incr('visits').call('DYNAMO', 'WAITSITES', 1, 0).exec()));
  for (const each of [a, b]) t.deepEqual(await each.mget('visits', 'jobs:lock'), ['2', 'held']);

  await checkChannels(t, fra, nyc);
  await checkHomes(t, fra, nyc);
  await checkRefusals(t, fra, nyc);
  await checkWaits(t, nyc);

  await fra.node.kill();
  await untilLogged(nyc, /link to a site is up.*link to a site is down/s);
  const down = await cartwheel(nyc, 'link', 'status');
  t.regex(`${down.code} ${down.output}`, /^2 SITE.*\nfra +down/);
  const refused = await cartwheel(nyc, 'link', 'remove', 'fra');
  t.regex(`${refused.code} ${refused.errorOutput}`, /^1 .*fra is unreachable/);
  t.is(await b.call('DYNAMO', 'LINK', 'REMOVE', 'fra', 'LOST'), 'OK');
  t.is(await b.config('SET', 'maxmemory-policy', 'allkeys-lru'), 'OK');
});

async function checkChannels(t: ExecutionContext, fra: Site, nyc: Site): Promise<void> {
  const [publisher, subscriber] = [connect(t, fra.port), connect(t, nyc.port)];
  await publisher.config('SET', 'link-channels', 'news.*');
  await subscriber.subscribe('local', 'news.eu');
  const first = once(subscriber, 'message');
  for (const channel of ['local', 'news.eu']) await publisher.publish(channel, 'hello');
  t.deepEqual(await first, ['news.eu', 'hello']);
}

async function checkHomes(t: ExecutionContext, fra: Site, nyc: Site): Promise<void> {
  const [a, b, worker, queued] = [fra, nyc, nyc, nyc].map(({ port }) => connect(t, port));
  const blocked = t.throwsAsync(worker.blpop('jobs:mail', 0), { message: /^READONLY jobs: / });
  await untilBlocked(nyc, 1);
  await Promise.all([queued.multi({ pipeline: false }), queued.set('free', 1), queued.set('jobs:x', 1)]);
  t.is(await b.call('DYNAMO', 'LINK', 'HOME', 'jobs:', 'fra'), 'OK');
  await a.pipeline().rpush('jobs:mail', 1).pfadd('jobs:seen', 1).call('DYNAMO', 'WAITSITES', 1, 0).exec();
  await blocked;
  await t.throwsAsync(queued.exec(), { message: /^EXECABORT.*READONLY/ });
  for (const [name, ...args] of [
    'SET jobs:lock mine NX',
    'BLPOP free jobs:empty 0',
    'XREADGROUP GROUP g c STREAMS jobs:stream >',
    'XGROUP DESTROY jobs:stream g',
    'DEL jobs:missing',
    'MSET free 1 jobs:x 1',
    'SORT missing STORE jobs:sorted',
    'LMOVE missing jobs:mail LEFT LEFT',
  ].map((line) => line.split(' '))) {
    await t.throwsAsync(b.call(name, ...args), READ_ONLY, name);
    await t.throwsAsync(b.eval('return redis.call(unpack(ARGV))', 0, name, ...args), READ_ONLY, name);
    await t.throwsAsync(
      b
        .multi()
        .set('free', 1)
        .call(name, ...args)
        .exec(),
      { message: /^EXECABORT/ },
      name,
    );
  }
  t.is(await b.exists('free'), 0);
  t.is(await b.copy('jobs:lock', 'copied'), 1);
  t.is(await b.sort('jobs:mail', 'STORE', 'sorted'), 1);
  t.is(await b.zunionstore('union', 1, 'jobs:missing'), 0);
  t.is(await b.pfcount('jobs:seen'), 1);
  t.is(await b.eval("return redis.call('GET', KEYS[1])", 1, 'jobs:lock'), 'held');
  t.like(await cartwheel(nyc, 'link', 'home', 'jobs:', '--clear'), { code: 0, errorOutput: '' });
  t.is(await b.lpop('jobs:mail'), '1');
}

async function checkRefusals(t: ExecutionContext, fra: Site, nyc: Site): Promise<void> {
  const client = connect(t, nyc.port);
  const refuses = (line: string, message: RegExp): Promise<unknown> => {
    const [name, ...args] = line.split(' ');
    return t.throwsAsync(client.call(name, ...args), { message }, line);
  };
  await refuses('CONFIG SET maxmemory-policy allkeys-lru', /cannot evict/);
  await refuses(`REPLICAOF 127.0.0.1 ${fra.port} REPLACE`, /cannot replicate from Redis/);
  await refuses('DYNAMO FILL 1 key value 0', /has links/);
  await refuses('DYNAMO LINK ADD 127.0.0.1', /host:port/);
  await refuses('DYNAMO LINK HOME jobs:', /wrong number/);
  await refuses('DYNAMO LINK HOME jobs: sin', /no site named sin/);
  await refuses('DYNAMO LINK HOME lock:* fra', /not a pattern/);
  await refuses('DYNAMO LINK REMOVE fra FORCE', /syntax/);
  await refuses('DYNAMO WAITSITES 1 -1', /negative/);
  await client.acl('SETUSER', 'app', 'on', '>secret', '+@all', '-@admin');
  await client.auth('app', 'secret');
  await refuses('DYNAMO LINK REMOVE fra LOST', /^NOPERM/);
  t.is(await client.call('DYNAMO', 'WAITSITES', 1, 0), 1);
}

/** There is only one other site, so a wait for two never succeeds. */
async function checkWaits(t: ExecutionContext, site: Site): Promise<void> {
  const [client, waiter] = [connect(t, site.port), connect(t, site.port)];
  t.deepEqual(await client.multi().call('DYNAMO', 'WAITSITES', 2, 0).exec(), [[null, 0]]);
  t.is(await client.eval("return redis.call('DYNAMO', 'WAITSITES', 2, 0)", 0), 0);
  t.true(Number(await client.call('DYNAMO', 'WAITSITES', 2, 20)) < 2);
  const id = await waiter.client('ID');
  for (const end of [() => client.client('UNBLOCK', id, 'ERROR'), () => waiter.disconnect()]) {
    const ended = t.throwsAsync(waiter.call('DYNAMO', 'WAITSITES', 2, 0), { message: /^UNBLOCKED|closed/ });
    await untilBlocked(site, 1);
    await Promise.all([end(), ended, untilBlocked(site, 0)]);
  }
}

function untilBlocked({ port }: Site, count: number): Promise<void> {
  return waitUntil(`${count} clients are blocked`, READY_MS, async () => {
    const blocked = await infoField(port, 'clients', 'blocked_clients');
    return Number(blocked) === count || blocked;
  });
}
