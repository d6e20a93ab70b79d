/** `cartwheel verify` with sources that change, fail, refuse, or need TLS. */
import test, { type ExecutionContext } from 'ava';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { LiveServer } from '../../unit/server/commands/live-server.js';
import { TestAuthority } from '../certificates.js';
import { READY_MS, runProgram } from '../processes.js';
import { runVerify, send } from './verify-run.js';

const PASSWORD = 'p@ss:w/o#r%d';
/** The ACL permissions documented in server/docs/verify.md. */
const RIGHTS = '~* +@read +info +ping +select +function|list +cluster|nodes +cluster|slots +cluster|myid';

let redis: RedisProcess;
let node: LiveServer;

test.before(async () => {
  [redis, node] = await Promise.all([RedisProcess.start(['--repl-diskless-sync-delay', '0']), LiveServer.start()]);
});

test.beforeEach(async () => {
  await Promise.all([redis, node].map(({ port }) => send(port, 'FLUSHALL', 'FUNCTION FLUSH', 'SET key 0')));
});

test.after.always(() => Promise.all([redis.stop(), node.stop()]));

async function startRedis(t: ExecutionContext, ...options: string[]): Promise<RedisProcess> {
  const started = await RedisProcess.start(options);
  t.teardown(() => started.stop());
  return started;
}

/** A proxy for the source that calls `act` before it forwards a request with this command. */
async function proxyWith(t: ExecutionContext, command: string, act: (proxy: FaultyProxy) => void): Promise<number> {
  const proxy = await FaultyProxy.start(redis.port);
  t.teardown(() => proxy.close());
  proxy.onRequest = (chunk) => chunk.includes(`\r\n${command}\r\n`) && act(proxy);
  return proxy.port;
}

/** Holds back the current request until `work` has finished. */
function holdDuring(proxy: FaultyProxy, work: Promise<unknown>): void {
  proxy.stall();
  void work.then(() => proxy.resume());
}

function untilReplyMatches(port: number, command: string, pattern: RegExp): Promise<void> {
  return waitUntil(`${command} says ${pattern}`, READY_MS, async () => {
    const reply = String(await send(port, command));
    return pattern.test(reply) || reply;
  });
}

test.serial('a key that is equal at the second check is not a difference', async (t) => {
  let reads = 0;
  const port = await proxyWith(t, 'GET', (proxy) =>
    holdDuring(proxy, send(redis.port, `SET key ${++reads === 1 ? 'ahead' : 0}`)),
  );
  const { isSame, output } = await runVerify(port, node.port);
  t.true(isSame);
  t.regex(output, /^equal when checked again: 1$/m);
});

test.serial('a key that expires while it is read is not a difference', async (t) => {
  await send(redis.port, 'SADD brief a');
  await send(node.port, 'SADD brief a');
  const port = await proxyWith(t, 'SSCAN', (proxy) => {
    holdDuring(proxy, Promise.all([redis, node].map((server) => send(server.port, 'PEXPIREAT brief 1'))));
  });
  const { isSame, output } = await runVerify(port, node.port);
  t.true(isSame);
  t.regex(output, /^equal when checked again: 1$/m);
});

test.serial('a key that keeps changing is unverified', async (t) => {
  const port = await proxyWith(t, 'GET', (proxy) => holdDuring(proxy, send(redis.port, 'INCR key')));
  t.like(await runVerify(port, node.port), {
    isSame: false,
    findings: ['unverified: db 0 "key": it keeps changing (last seen: value: "5" at the source, "0" in the cluster)'],
  });
});

test.serial('a source that stalls or dies fails the comparison', async (t) => {
  const silent = await proxyWith(t, 'PING', (proxy) => proxy.stall());
  await t.throwsAsync(runVerify(silent, node.port, '--timeout-ms=100'), { message: /has not \w+ for 0.1 s/ });
  const stalling = await proxyWith(t, 'GET', (proxy) => proxy.stall());
  await t.throwsAsync(runVerify(stalling, node.port, '--timeout-ms=500'), { message: /has not \w+ for 0.5 s/ });
  const dying = await proxyWith(t, 'GET', (proxy) => proxy.cut());
  await t.throwsAsync(runVerify(dying, node.port), { message: /closed the connection|ECONNRESET/ });
});

test.serial('the documented rights are enough, and a refusal fails the comparison', async (t) => {
  const url = `redis://ann:pw@127.0.0.1:${redis.port}`;
  await send(redis.port, `ACL SETUSER ann reset on >pw ${RIGHTS}`);
  await send(node.port, `ACL SETUSER ann reset on >pw ${RIGHTS}`);
  t.true((await runVerify(url, node.port, '--user=ann', '--pass=pw')).isSame);
  for (const denied of ['-scan', '-get', '-pexpiretime', '-exists', '-function|list', '-select', 'resetkeys ~other']) {
    await send(redis.port, `ACL SETUSER ann reset on >pw ${RIGHTS} ${denied}`);
    await t.throwsAsync(runVerify(url, node.port), { message: /refused .*NOPERM/ }, denied);
  }
});

test.serial('no reply is used after a refused SELECT', async (t) => {
  await send(redis.port, `ACL SETUSER ann reset on >pw ${RIGHTS}`);
  const port = await proxyWith(t, 'FUNCTION', (proxy) =>
    holdDuring(proxy, send(redis.port, 'ACL SETUSER ann -select')),
  );
  await t.throwsAsync(runVerify(`redis://ann:pw@127.0.0.1:${port}`, node.port), { message: /refused SELECT: NOPERM/ });
});

test.serial('a replica is compared only while it has a link to its master', async (t) => {
  const link = await FaultyProxy.start(redis.port);
  const replica = await startRedis(t, '--replicaof', '127.0.0.1', `${link.port}`);
  await untilReplyMatches(replica.port, 'INFO replication', /master_link_status:up/);
  t.true((await runVerify(replica.port, node.port)).isSame);
  await link.close();
  await untilReplyMatches(replica.port, 'INFO replication', /master_link_status:down/);
  await t.throwsAsync(runVerify(replica.port, node.port), { message: /replica without a link/ });
});

test.serial('a source without PEXPIRETIME and FUNCTION, as before Redis 7.0, is compared by PTTL', async (t) => {
  const old = await startRedis(t, ...['PEXPIRETIME', 'FUNCTION'].flatMap((name) => ['--rename-command', name, '']));
  await send(old.port, 'SET key 0', 'SET same v PXAT 4102444800000', 'SET later v PXAT 4102444800000');
  await send(node.port, 'SET same v PXAT 4102444800000', 'SET later v PXAT 4102448400000');
  t.regex((await runVerify(old.port, node.port)).findings.join('\n'), /^different: db 0 "later": expiry: [^\n]*$/);
});

test.serial('all masters of a Redis Cluster are compared, unless slots are being moved', async (t) => {
  const buses = await freePorts(2);
  const [first, second] = await Promise.all(
    buses.map(async (bus) => (await startRedis(t, '--cluster-enabled', 'yes', '--cluster-port', `${bus}`)).port),
  );
  await send(second, 'CLUSTER ADDSLOTSRANGE 8001 16383');
  await send(first, 'CLUSTER ADDSLOTSRANGE 0 8000', `CLUSTER MEET 127.0.0.1 ${second} ${buses[1]}`);
  for (const port of [first, second]) await untilReplyMatches(port, 'CLUSTER INFO', /cluster_state:ok/);
  // The slot of b is 3300. Those of a and key are above 8000.
  await send(first, 'MSET {b}same v {b}missing v');
  await send(second, 'SET key 0', 'SET {a}changed v');
  await send(node.port, 'MSET {b}same v {a}changed w {a}extra v', 'SELECT 1', 'SET high v');
  t.deepEqual((await runVerify(first, node.port)).findings, [
    'different: db 0 "{a}changed": value: "v" at the source, "w" in the cluster',
    'different: db 0 "{a}extra": only in the cluster',
    'different: db 0 "{b}missing": missing in the cluster',
    'different: db 1 "high": only in the cluster: the source has no database 1',
  ]);

  const [id] = await send(second, 'CLUSTER MYID');
  const proxy = await FaultyProxy.start(node.port);
  t.teardown(() => proxy.close());
  proxy.onRequest = (chunk) => {
    if (chunk.includes('FUNCTION')) holdDuring(proxy, send(first, `CLUSTER SETSLOT 1 MIGRATING ${id}`));
  };
  await t.throwsAsync(runVerify(first, proxy.port), { message: /slots .* moved during the comparison/ });
  await t.throwsAsync(runVerify(second, node.port), { message: /slots .* are being moved/ });
});

test.serial(
  'verify works with a private CA, a client certificate and special characters in the password',
  async (t) => {
    const authority = await TestAuthority.make();
    t.teardown(() => authority.close());
    const [server, client] = [await authority.issue('server'), await authority.issue('client')];
    const [tlsPort] = await freePorts(1);
    const files = ['--tls-cert-file', server.cert, '--tls-key-file', server.key, '--tls-ca-cert-file', authority.ca];
    const secure = await startRedis(t, '--tls-port', `${tlsPort}`, ...files);
    await send(secure.port, 'SET key 0', ['CONFIG', 'SET', 'requirepass', PASSWORD]);
    const url = (password: string): string => `rediss://:${password}@127.0.0.1:${tlsPort}`;
    const ca = ['--source-cacert', authority.ca];
    const certificate = ['--source-cert', client.cert, '--source-key', client.key];
    const command = (password: string, ...flags: string[]) =>
      runProgram(process.execPath, [NODE_PROGRAM, 'verify', url(password), '-p', node.port, ...flags]);

    const same = await command(PASSWORD, ...ca, ...certificate);
    t.like(same, { code: 0, output: 'keys compared: 1\nresult: no differences\n' });
    t.regex(same.errorOutput, /source keys/);
    await send(node.port, 'SET key 1');
    const different = await command(encodeURIComponent(PASSWORD), ...ca, ...certificate, '--recheck-delay-ms=0');
    t.is(different.code, 1);
    t.regex(
      different.output,
      /^different: db 0 "key": value.*\nkeys compared: 1\nresult: 1 different, 0 unverified\n$/,
    );
    const refused = await command(`${PASSWORD}x`, ...ca, ...certificate);
    t.like(refused, { code: 2, output: '' });
    t.regex(refused.errorOutput, /^cartwheel verify: [^\n]*WRONGPASS[^\n]*\n$/);
    t.false(refused.errorOutput.includes('w/o#r'));

    const run = (...flags: string[]) => runVerify(url(PASSWORD), node.port, ...flags);
    await t.throwsAsync(run(...certificate), { message: /self.signed certificate|unable to verify/ });
    await t.throwsAsync(run(...ca), { message: /certificate required|closed the connection|ECONNRESET|EPIPE/ });
    await t.throwsAsync(run(...ca, ...certificate, '--source-sni=other.test'), { message: /does not match/ });
    t.is((await run(...certificate, '--source-insecure')).findings.length, 1);
  },
);
