import { networkInterfaces } from 'node:os';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { RawConnection } from '../commands/raw-connection.js';
import { RedisProcess } from '../commands/redis-process.js';
import { requestOf, wordsOf } from '../commands/request.js';
import { runProgram, TestCluster } from './processes.js';

test.serial('redis-cli logs in with --user and --pass, with -a, and by REDISCLI_AUTH', async (t) => {
  const alice = ['--user', 'alice', 'on', '>wonderland', '~cart:*', '+@write'];
  const cluster = await TestCluster.start({ nodeCount: 1, args: alice });
  t.teardown(() => cluster.close());
  const { port } = cluster.node(0);
  await sendCommand(port, 'CONFIG', 'SET', 'requirepass', 'sesame');
  const words = ['-p', port, '--no-auth-warning'];
  const asAlice = await runProgram('redis-cli', [...words, '--user', 'alice', '--pass', 'wonderland', 'ACL', 'WHOAMI']);
  t.regex(asAlice.output, /NOPERM User alice has no permissions to run the 'acl\|whoami' command/);
  const cart = await runProgram('redis-cli', [
    ...words,
    '--user',
    'alice',
    '--pass',
    'wonderland',
    'SET',
    'cart:9',
    'x',
  ]);
  t.is(cart.output.trim(), 'OK');
  t.is((await runProgram('redis-cli', [...words, '-a', 'sesame', 'ACL', 'WHOAMI'])).output.trim(), 'default');
  t.regex((await runProgram('redis-cli', [...words, 'GET', 'cart:9'])).output, /NOAUTH/);
});

test.serial('protected mode rejects a non-loopback client with the same error as Redis', async (t) => {
  const outside = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .find(({ family, internal }) => family === 'IPv4' && !internal)?.address;
  // If the machine has only a loopback address, no rejection can be provoked.
  const host = outside ?? '127.0.0.1';
  const redis = await RedisProcess.start(['--bind', '*']);
  t.teardown(() => redis.stop());
  const open = await TestCluster.start({ nodeCount: 1, args: ['--bind', '*', '--announce-host', '127.0.0.1'] });
  t.teardown(() => open.close());
  const greeting = async (port: number): Promise<string> => {
    const client = await RawConnection.open(port, host);
    const { bytes } =
      outside === undefined ? await client.exchange(Buffer.alloc(0)) : await client.exchangeLast(Buffer.alloc(0));
    client.close();
    return bytes;
  };
  t.is(await greeting(open.node(0).port), await greeting(redis.port));
  await sendCommand(open.node(0).port, 'CONFIG', 'SET', 'protected-mode', 'no');
  const client = await RawConnection.open(open.node(0).port, host);
  t.is((await client.exchange(requestOf(wordsOf('PING')))).bytes, '+PONG\r\n');
  client.close();
});
