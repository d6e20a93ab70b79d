/** Tests client TLS: stock clients work, and clients without a valid certificate are rejected. */
import { readFileSync } from 'node:fs';
import anyTest, { type TestFn } from 'ava';
import { Cluster, Redis } from 'ioredis';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { type CertificateFiles, clientTlsOptions, TestAuthority, tlsArgs } from './certificates.js';
import { runProgram, TestCluster } from './processes.js';
import { tryPing } from './tls-client.js';

const PASSPHRASE = 'the passphrase of this test';
const LOGGED_MS = 60_000;

interface Context {
  authority: TestAuthority;
  readonly cluster: TestCluster;
  readonly tlsPorts: readonly number[];
  readonly client: CertificateFiles;
}

const test = anyTest as TestFn<Context>;

test.before(async (t) => {
  const authority = await TestAuthority.make();
  t.context.authority = authority;
  const node = await authority.issue('node', { passphrase: PASSPHRASE, days: 20 });
  const client = await authority.issue('client');
  const tlsPorts = await freePorts(3);
  const cluster = await TestCluster.start({
    args: ['--tls-cluster', 'yes', '--tls-key-file-pass', PASSPHRASE],
    argsOf: (index) => tlsArgs(tlsPorts[index] ?? 0, authority, node),
  });
  Object.assign(t.context, { cluster, tlsPorts, client });
});

test.after.always(async (t) => {
  await t.context.cluster?.close();
  t.context.authority?.close();
});

test('CLUSTER commands report TLS ports to TLS clients and plaintext ports to others', async (t) => {
  const { cluster, tlsPorts } = t.context;
  const [port = 0] = tlsPorts;
  const tls = clientTlsOptions(t.context.authority, t.context.client);
  const redis = new Redis({ port, host: '127.0.0.1', tls, protocol: 2 });
  t.teardown(() => redis.disconnect());
  // One line for each value of the reply.
  const overTls = async (name: string, ...args: string[]): Promise<string> =>
    [await redis.call(name, args)].flat(Number.POSITIVE_INFINITY).join('\n');
  await waitUntil('all TLS ports have been announced', LOGGED_MS, async () => {
    const members = await overTls('INFO', 'members');
    return tlsPorts.every((known) => members.includes(`tls_port=${known}`)) || members;
  });
  const slots = await overTls('CLUSTER', 'SLOTS');
  const nodes = await overTls('CLUSTER', 'NODES');
  const shards = (await overTls('CLUSTER', 'SHARDS')).split('\n');
  const plainSlots = JSON.stringify(await sendCommand(cluster.ports[0] ?? 0, 'CLUSTER', 'SLOTS'));
  for (const [index, tlsPort] of tlsPorts.entries()) {
    const plain = cluster.ports[index] ?? 0;
    t.true(slots.includes(`\n${tlsPort}\n`) && !slots.includes(`\n${plain}\n`));
    t.true(nodes.includes(`:${tlsPort}@`) && !nodes.includes(`:${plain}@`));
    t.true(plainSlots.includes(`,${plain},`) && !plainSlots.includes(`,${tlsPort},`));
    t.is(shards[shards.indexOf(`${plain}`) - 1], 'port');
    t.is(shards[shards.indexOf(`${tlsPort}`) - 1], 'tls-port');
  }
});

test('ioredis and its Cluster work over TLS', async (t) => {
  const { authority, client, tlsPorts } = t.context;
  const tls = clientTlsOptions(authority, client);
  const [port = 0] = tlsPorts;
  const redis = new Redis({ port, host: '127.0.0.1', tls });
  t.teardown(() => redis.disconnect());
  t.is(await redis.set('ioredis', 'bread'), 'OK');
  t.is(await redis.get('ioredis'), 'bread');
  const largeValue = 'x'.repeat(1_000_000);
  t.is(await redis.set('large', largeValue), 'OK');
  t.is(await redis.get('large'), largeValue);
  const all = new Cluster([{ port, host: '127.0.0.1' }], { redisOptions: { tls } });
  t.teardown(() => all.disconnect());
  const keys = Array.from({ length: 200 }, (_, index) => `cluster:${index}`);
  await Promise.all(keys.map((key) => all.set(key, key)));
  t.deepEqual(await Promise.all(keys.map((key) => all.get(key))), keys);
  t.deepEqual(
    all
      .nodes('all')
      .map(({ options }) => options.port)
      .toSorted(),
    [...tlsPorts].toSorted(),
  );
});

test('clients with a missing, untrusted or expired certificate or an old TLS version are rejected, counted and logged', async (t) => {
  const { authority, cluster, tlsPorts } = t.context;
  const [port = 0] = tlsPorts;
  const [plainPort = 0] = cluster.ports;
  const foreignCa = await TestAuthority.make();
  t.teardown(() => foreignCa.close());
  const { ca } = clientTlsOptions(authority);
  const untrusted = { ...clientTlsOptions(foreignCa, await foreignCa.issue('stranger')), ca };
  const expired = clientTlsOptions(authority, await authority.issue('expired', { days: -1 }));
  const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' } as const;
  const before = Number(await infoField(plainPort, 'tls', 'tls_handshakes_failed'));

  t.is(await tryPing(port, clientTlsOptions(authority, t.context.client)), '+PONG');
  t.not(await tryPing(port, { ca }), '+PONG');
  t.not(await tryPing(port, untrusted), '+PONG');
  t.not(await tryPing(port, expired), '+PONG');
  t.regex(await tryPing(port, { ...clientTlsOptions(authority, t.context.client), ...old }), /PROTOCOL|ECONNRESET/);
  await t.throwsAsync(sendCommand(port, 'PING'), undefined, 'without TLS');

  const log = cluster.node(0).start.logPath;
  for (const reason of [
    'presented no certificate',
    'from an untrusted CA',
    'has expired',
    'no common TLS version',
    'does not use TLS',
  ]) {
    await waitUntil(
      `the log says: ${reason}`,
      LOGGED_MS,
      () => readFileSync(log, 'utf8').includes(reason) || 'not yet',
    );
  }
  await waitUntil('all failed handshakes are counted', LOGGED_MS, async () => {
    const failed = Number(await infoField(plainPort, 'tls', 'tls_handshakes_failed'));
    return failed >= before + 5 || `${failed - before} counted`;
  });
  t.is(await sendCommand(plainPort, 'PING'), 'PONG');
});

test('tls-auth-clients optional rejects only invalid certificates, and tls-auth-clients no accepts any client', async (t) => {
  const { authority, cluster, tlsPorts } = t.context;
  const port = tlsPorts[1] ?? 0;
  const plainPort = cluster.ports[1] ?? 0;
  const { ca } = clientTlsOptions(authority);
  const expired = clientTlsOptions(authority, await authority.issue('ended', { days: -1 }));
  t.is(await sendCommand(plainPort, 'CONFIG', 'SET', 'tls-auth-clients', 'optional'), 'OK');
  t.is(await tryPing(port, { ca }), '+PONG');
  t.not(await tryPing(port, expired), '+PONG');
  t.is(await sendCommand(plainPort, 'CONFIG', 'SET', 'tls-auth-clients', 'no'), 'OK');
  t.is(await tryPing(port, { ca }), '+PONG');
  t.is(await tryPing(port, expired), '+PONG');
  t.is(await sendCommand(plainPort, 'CONFIG', 'SET', 'tls-auth-clients', 'yes'), 'OK');
  t.not(await tryPing(port, { ca }), '+PONG');
});

test('cartwheel status queries all nodes over TLS', async (t) => {
  const { authority, client, tlsPorts } = t.context;
  const words = ['-p', tlsPorts[0] ?? 0, '--tls', '--cacert', authority.ca, '--cert', client.cert, '--key', client.key];
  await waitUntil('all nodes answer', LOGGED_MS, async () => {
    const { code, output, errorOutput } = await runProgram('node', [NODE_PROGRAM, 'status', ...words, '--json']);
    if (code !== 0) return errorOutput;
    const { nodes } = JSON.parse(output) as { nodes: { answered: boolean; tlsPort: number }[] };
    const reported = nodes.map(({ tlsPort }) => tlsPort).toSorted();
    return (nodes.every(({ answered }) => answered) && reported.join() === tlsPorts.toSorted().join()) || output;
  });
  t.pass();
});

test('passphrases and private keys are never shown or logged, and an upcoming certificate expiry is reported', async (t) => {
  const { cluster } = t.context;
  const [port = 0] = cluster.ports;
  const shownOptions = (await sendCommand(port, 'CONFIG', 'GET', 'tls-*')) as string[];
  t.is(shownOptions[shownOptions.indexOf('tls-key-file-pass') + 1], '********');
  const everything = [JSON.stringify(shownOptions), String(await sendCommand(port, 'INFO', 'everything'))];
  const log = readFileSync(cluster.node(0).start.logPath, 'utf8');
  for (const text of [...everything, log]) t.false(text.includes(PASSPHRASE) || text.includes('PRIVATE KEY'));
  t.is(await infoField(port, 'tls', 'tls_certificate_days_left'), '19');
  t.regex(log, /"daysLeft":19,"msg":"the TLS certificate of this node expires soon"/);
});
