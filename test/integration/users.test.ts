/** Tests ACL users and passwords on a cluster with stock clients. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { RawConnection } from '../commands/raw-connection.js';
import { requestOf, wordsOf } from '../commands/request.js';
import { longTest } from '../long-test.js';
import { READY_MS, runProgram, TestCluster } from './processes.js';

const STATUS = [...nodeFlags(), NODE_PROGRAM, 'status'];
const ALICE = { username: 'alice', password: 'wonderland' };
const SECRETS = ['wonderland', 'sesame', 'simsim'];
const NO_KEY_PERMISSION = /NOPERM No permissions to access a key/;

let cluster: TestCluster;

test.before(async () => {
  const rules = ['on', '>wonderland', '~cart:*', '+@read', '+@write', '+@connection', '+cluster', '+command', '+info'];
  cluster = await TestCluster.start({ args: ['--user', ALICE.username, ...rules, '--login-delay-max-ms', '400'] });
  await sendCommand(cluster.node(0).port, 'CONFIG', 'SET', 'requirepass', 'sesame');
});
test.after.always(() => cluster?.close());

test.serial('a client gets NOAUTH until it authenticates', async (t) => {
  const client = await RawConnection.open(cluster.node(0).port);
  t.teardown(() => client.close());
  const send = async (line: string): Promise<string> => (await client.exchange(requestOf(wordsOf(line)))).bytes;
  for (const line of ['GET cart:1', 'PING', 'INFO', 'CONFIG GET requirepass', 'DYNAMO TRANSFERS', 'ACL LIST']) {
    t.is(await send(line), '-NOAUTH Authentication required.\r\n');
  }
  t.is(await send('AUTH simsim'), '-WRONGPASS invalid username-password pair or user is disabled.\r\n');
  t.is(await send('AUTH sesame'), '+OK\r\n');
  t.is(await send('CONFIG GET requirepass'), '*2\r\n$11\r\nrequirepass\r\n$8\r\n********\r\n');
});

test.serial('ioredis authenticates as a user, standalone and as Cluster, and is restricted by its ACL', async (t) => {
  const clients: (Redis | Cluster)[] = [
    new Redis(cluster.node(0).port, '127.0.0.1', ALICE),
    new Redis(cluster.node(1).port, '127.0.0.1', { ...ALICE, protocol: 2 }),
    new Cluster(
      cluster.ports.map((port) => ({ host: '127.0.0.1', port })),
      { redisOptions: ALICE },
    ),
  ];
  for (const [index, client] of clients.entries()) {
    t.teardown(() => client.disconnect());
    await client.set(`cart:${index}`, 'milk');
    t.is(await client.get(`cart:${index}`), 'milk');
    await t.throwsAsync(client.set('other', 'x'), { message: NO_KEY_PERMISSION });
    await t.throwsAsync(client.config('GET', '*'), { message: /NOPERM .* 'config\|get' command/ });
  }
});

test.serial('ioredis gets WRONGPASS for a wrong password', async (t) => {
  const client = new Redis(cluster.node(0).port, '127.0.0.1', { password: 'simsim', retryStrategy: () => null });
  t.teardown(() => client.disconnect());
  const error = await new Promise<Error>((resolve) => client.once('error', resolve));
  t.regex(error.message, /WRONGPASS/);
});

longTest('cartwheel status authenticates with all nodes', async (t) => {
  const { port } = cluster.node(0);
  const words = [...STATUS, '--port', port, '--json'];
  await waitUntil('all nodes answer', READY_MS, async () => {
    const { code, output, errorOutput } = await runProgram(process.execPath, [...words, '--pass', 'sesame']);
    if (code !== 0) return errorOutput;
    return (JSON.parse(output) as { nodes: { answered: boolean }[] }).nodes.every(({ answered }) => answered) || output;
  });
  t.pass();
  const refused = await runProgram(process.execPath, words);
  t.is(refused.code, 1);
  const hint = /NOAUTH Authentication required\. Give the password .* REDISCLI_AUTH, or by --pass/;
  t.regex(refused.errorOutput, hint);
  t.regex((JSON.parse(refused.output) as { error: string }).error, hint);
  const wrong = await runProgram(process.execPath, [...STATUS, '--port', port, '--pass', 'simsim']);
  t.deepEqual([wrong.code, wrong.output], [1, '']);
  t.regex(wrong.errorOutput, /WRONGPASS .* Give the password/);
});

test.serial(
  'repeated login failures are increasingly delayed without affecting other connections, and no password is logged',
  async (t) => {
    const { port, start } = cluster.node(1);
    const failing = await RawConnection.open(port);
    const authenticated = await RawConnection.open(port);
    t.teardown(() => failing.close());
    t.teardown(() => authenticated.close());
    await authenticated.exchange(requestOf(wordsOf('AUTH sesame')));
    const denied = async (): Promise<number> => {
      const { bytes } = await authenticated.exchange(requestOf(wordsOf('INFO stats')));
      return Number(/acl_access_denied_auth:(\d+)/.exec(bytes)?.[1]);
    };
    const startMs = performance.now();
    const attempts = failing.exchange(
      Buffer.concat(Array.from({ length: 12 }, () => requestOf(wordsOf('AUTH simsim')))),
    );
    await waitUntil('some logins have failed', READY_MS, async () => (await denied()) >= 5 || `${await denied()}`);
    const { bytes } = await attempts;
    t.is(bytes.split('-WRONGPASS').length - 1, 12);
    // The first four failures are not delayed. Later ones wait 50, 100, 200 and 400 ms, unless the failure count decays
    // in the meantime.
    t.true(performance.now() - startMs >= 700);
    t.is(await denied(), 12);
    const log = readFileSync(start.logPath, 'utf8');
    t.regex(log, /"audit":true,"who":"default","from":"127\.0\.0\.1:\d+","what":"login failed"/);
    await authenticated.exchange(requestOf(wordsOf('ACL SETUSER bob >simsim')));
    t.regex(readFileSync(start.logPath, 'utf8'), /"audit":true,"who":"default",.*"what":"user set","user":"bob"/);
    await authenticated.exchange(requestOf(wordsOf('CONFIG SET requirepass sesame timeout 0')));
    t.regex(
      readFileSync(start.logPath, 'utf8'),
      /"audit":true,"who":"default","from":"127\.0\.0\.1:\d+","what":"options set","options":"timeout 0, requirepass \*{8}"/,
    );
    for (const node of cluster.nodes) {
      const text = readFileSync(node.start.logPath, 'utf8');
      for (const secret of SECRETS) t.false(text.includes(secret));
    }
  },
);
