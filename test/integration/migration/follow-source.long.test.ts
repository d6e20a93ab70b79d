/**
 * `cartwheel follow` and `REPLICAOF` with a source that is a replica, is full, stalls, dies, fails over or requires
 * TLS.
 */
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { TestAuthority } from '../certificates.js';
import { READY_MS, TestCluster } from '../processes.js';
import { connectEmptied, FollowRun, startProxy, startSource, untilCaughtUp, untilInfo } from './follow-fixtures.js';

const PASSWORD = 'p@ss:w/o#r%d';

let authority: TestAuthority;
let identity: { readonly cert: string; readonly key: string };
let cluster: TestCluster;
let port: number;

test.before(async () => {
  authority = await TestAuthority.make();
  identity = await authority.issue('both');
  const tls = ['--tls-client-cert-file', identity.cert, '--tls-client-key-file', identity.key];
  const args = ['--replicaof-tls', 'yes', '--tls-ca-cert-file', authority.ca, ...tls];
  cluster = await TestCluster.start({ nodeCount: 1, args });
  port = cluster.node(0).port;
});

test.after.always(async () => {
  await cluster.close();
  authority.close();
});

test.serial(
  'a replica source is copied into the right database, and is reported out of sync when it loses its master',
  async (t) => {
    const ours = await connectEmptied(t, port);
    const master = await startSource(t);
    const replica = await startSource(t, ['--replicaof', '127.0.0.1', `${master.port}`]);
    await untilInfo(replica.client, /master_link_status:up/);
    await Promise.all([master.client.select(5), ours.select(5)]);
    await master.client.set('before', 'copied');
    await master.client.wait(1, 0);
    const run = new FollowRun(t, replica.url, port);
    await run.until(/nothing behind/);
    await master.client.set('after', 'streamed');
    await untilCaughtUp(ours, master.client);
    t.deepEqual(await ours.mget('before', 'after'), ['copied', 'streamed']);

    await master.process.stop();
    await run.until(/not in sync: .* is a replica whose link to its master is down/);
    await untilInfo(ours, /master_link_status:down.*master_link_problem:.*is a replica/s);
    t.is(await run.end('SIGTERM'), 1);
  },
);

test.serial('keys are read again from a source at maxmemory, and its evictions are copied', async (t) => {
  const ours = await connectEmptied(t, port);
  const { client: theirs, url } = await startSource(t);
  await theirs.set('evicted', 'soon', 'EX', 1000);
  const killed = new FollowRun(t, url, port);
  await killed.until(/nothing behind/);
  await untilInfo(ours, /master_link_status:up/);
  await killed.end('SIGKILL');
  await theirs.incr('count');
  await theirs.config('SET', 'maxmemory-policy', 'volatile-ttl', 'maxmemory', '1');
  await t.throwsAsync(theirs.set('more', 'data'), { message: /^OOM/ });

  const run = new FollowRun(t, url, port);
  await run.until(/nothing behind/);
  t.is(await run.end(), 0, run.output);
  t.regex(run.output, /keys read again: 2/);
  t.deepEqual(await ours.mget('count', 'evicted'), ['1', null]);
});

test.serial('a stalled source is not in sync, and Ctrl-C waits for what it wrote meanwhile', async (t) => {
  const ours = await connectEmptied(t, port);
  const source = await startSource(t);
  const proxy = await startProxy(t, source.port);
  const run = new FollowRun(t, proxy.url, port);
  await run.until(/nothing behind/);
  proxy.stall();
  await run.until(/not in sync: .* has not answered for \d+ s/);
  await untilInfo(ours, /master_link_status:down/);
  await source.client.set('last', 'write');
  const ended = run.end();
  proxy.resume();
  t.is(await ended, 0, run.output);
  t.is(await ours.get('last'), 'write');
});

test.serial('Ctrl-C after the source has died lets clients write, and fails', async (t) => {
  const ours = await connectEmptied(t, port);
  const source = await startSource(t);
  const run = new FollowRun(t, source.url, port);
  await run.until(/nothing behind/);
  await source.process.stop();
  t.is(await run.end(), 1);
  t.regex(run.output, /the copy may not be complete/);
  t.is(await ours.set('key', 'value'), 'OK');
});

test.serial('a failover is followed without a full copy, and writes that it loses are removed', async (t) => {
  const ours = await connectEmptied(t, port);
  const first = await startSource(t);
  const second = await startSource(t, [
    '--replicaof',
    '127.0.0.1',
    `${first.port}`,
    '--repl-ping-replica-period',
    '3600',
  ]);
  await first.client.config('SET', 'repl-ping-replica-period', '3600');
  await untilInfo(second.client, /master_link_status:up/);
  const proxy = await startProxy(t, first.port);
  const killed = new FollowRun(t, proxy.url, port);
  await killed.until(/nothing behind/);
  await first.client.incr('count');
  await first.client.wait(2, 0);
  await second.client.replicaof('NO', 'ONE');
  proxy.targetPort = second.port;
  proxy.cut();
  await second.client.incr('count');
  await untilCaughtUp(ours, second.client);
  t.is(await ours.get('count'), '2');
  t.regex(await second.client.info('stats'), /^sync_full:0\r$/m);

  // `follow` applies a write after its last saved offset, and the next master never receives that write.
  await first.client.replicaof('127.0.0.1', second.port);
  await untilInfo(first.client, /master_link_status:up/);
  await first.client.replicaof('NO', 'ONE');
  await second.client.set('lost', 'in the failover');
  await waitUntil('the write is copied', READY_MS, async () => (await ours.exists('lost')) === 1 || 'missing');
  await killed.end('SIGKILL');
  proxy.targetPort = first.port;
  const run = new FollowRun(t, proxy.url, port);
  await run.until(/nothing behind/);
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await ours.mget('count', 'lost'), ['2', null]);
});

test.serial(
  'follow and REPLICAOF connect to a source with a private CA, a client certificate and special characters in the password',
  async (t) => {
    const ours = await connectEmptied(t, port);
    const [tlsPort] = await freePorts(1);
    const files = [
      '--tls-cert-file',
      identity.cert,
      '--tls-key-file',
      identity.key,
      '--tls-ca-cert-file',
      authority.ca,
    ];
    const { client: theirs } = await startSource(t, ['--tls-port', `${tlsPort}`, ...files]);
    await theirs.set('key', 'first');
    await theirs.config('SET', 'requirepass', PASSWORD);
    const url = `rediss://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${tlsPort}`;
    const options = ['--source-cacert', authority.ca, '--source-cert', identity.cert, '--source-key', identity.key];
    const run = new FollowRun(t, url, port, options);
    await run.until(/nothing behind/);
    t.is(await run.end(), 0, run.output);
    t.is(await ours.get('key'), 'first');

    await theirs.set('key', 'second');
    await ours.call('REPLICAOF', '127.0.0.1', tlsPort, 'REPLACE');
    await untilInfo(ours, /master_link_status:down.*master_link_problem:.*NOAUTH/s);
    await ours.config('SET', 'masterauth', PASSWORD);
    await untilInfo(ours, /master_link_status:up/);
    t.is(await ours.get('key'), 'second');
  },
);
