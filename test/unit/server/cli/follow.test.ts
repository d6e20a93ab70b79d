import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { runFollow } from '../../../../server/cli/follow.js';
import { messageOf, RemoteServerError } from '../../../../server/client/connection-options.js';
import { SourceNodes } from '../../../../server/migration/from-redis/source-nodes.js';
import { sourceTlsFiles } from '../../../../server/migration/from-redis/source-tls.js';
import { LiveServer } from '../commands/live-server.js';
import { captureStderr } from './capture-stderr.js';

const WRONG_PASSWORD = '-WRONGPASS invalid username-password pair or user is disabled.\r\n';

const NO_PERMISSION = "-NOPERM User default has no permissions to run the 'psync' command\r\n";

test.serial('a source that refuses the login, or closes the link, changes nothing in the cluster', async (t) => {
  const node = await LiveServer.start();
  t.teardown(() => node.stop());
  const client = await node.connect();
  const stderr = captureStderr(t);
  for (const reply of [WRONG_PASSWORD, undefined]) {
    const source = await startFakeSource(t, reply);
    t.is(await runFollow([`redis://:wrong@127.0.0.1:${source}`, '-p', `${node.port}`, '--replace']), 1);
    t.is(await client.ask('SET key after'), '+OK\r\n');
  }
  t.regex(stderr[0], /WRONGPASS .* Give the password in the address: redis:/);
  t.regex(stderr[1], /has closed the connection\n$/);
});

test.serial('a source that rejects PSYNC leaves the cluster unchanged', async (t) => {
  const node = await LiveServer.start();
  t.teardown(() => node.stop());
  const client = await node.connect();
  await client.ask('SET key value');
  const stderr = captureStderr(t);
  const received: string[] = [];
  const source = await startFakeSource(t, '+OK\r\n', received);
  const handlers = process.listeners('SIGINT');
  t.is(await runFollow([`redis://127.0.0.1:${source}`, '-p', `${node.port}`, '--replace']), 1);
  t.deepEqual(process.listeners('SIGINT'), handlers, 'a finished run ignores later signals');
  t.regex(stderr.join(''), /NOPERM/);
  t.is(await client.ask('APPEND key s'), ':6\r\n');
  // Valkey 9 sends hashes with field TTLs only to replicas that announce version 9.
  t.regex(received.join(''), /REPLCONF\r\n\$7\r\nversion\r\n\$5\r\n9\..*PSYNC/s);
});

test.serial('follow suggests --replace if the cluster is not empty', async (t) => {
  const node = await LiveServer.start();
  t.teardown(() => node.stop());
  await (await node.connect()).ask('SET key value');
  const stderr = captureStderr(t);
  const source = await startFakeSource(t, '+OK\r\n');
  t.is(await runFollow([`redis://127.0.0.1:${source}`, '-p', `${node.port}`]), 1);
  t.regex(stderr[0], /this cluster has keys: --replace deletes them/);
});

test.serial('using TLS on a plaintext port prints a hint, even if the port never responds', async (t) => {
  const stderr = captureStderr(t);
  t.is(await runFollow([`rediss://127.0.0.1:${await startFakeSource(t, undefined)}`]), 1);
  t.regex(stderr[0], /is that a TLS port/);
  const silent = { host: '127.0.0.1', port: await startFakeSource(t, ''), credentials: undefined, tls: {} };
  const problem = await new Promise<string>((resolve, reject) => SourceNodes.of(silent, resolve).catch(reject));
  t.regex(problem, /does not answer .*is that a TLS port/);
});

test('tls-replication does not turn on TLS for REPLICAOF, and replicaof-tls does', async (t) => {
  const node = await LiveServer.start();
  t.teardown(() => node.stop());
  const { config } = node.server;
  t.is(sourceTlsFiles({ ...config, foreign: { 'tls-replication': 'yes' } }), undefined);
  t.not(sourceTlsFiles({ ...config, replicaofTls: true }), undefined);
});

test('errors suggest CLI options only for a server that was specified by options', (t) => {
  const unreachable = new Error("127.0.0.1:1 can't be reached: no");
  t.is(messageOf(unreachable), `${unreachable.message} (use -p for another port)`);
  t.is(messageOf(new RemoteServerError(unreachable)), unreachable.message);
  t.regex(messageOf(new Error('NOAUTH')), /REDISCLI_AUTH/);
});

/**
 * Starts a server that rejects `PSYNC` and sends `reply` to all other commands, and returns its port. If `reply` is
 * undefined, the server closes every connection.
 */
async function startFakeSource(
  t: ExecutionContext,
  reply: string | undefined,
  received: string[] = [],
): Promise<number> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    if (reply === undefined) socket.end();
    else {
      socket.setEncoding('latin1').on('data', (text: string) => {
        received.push(text);
        for (const [command] of text.matchAll(/^\*[^*]+/gm))
          socket.write(command.includes('PSYNC') ? NO_PERMISSION : reply);
      });
    }
    socket.on('error', () => undefined);
  });
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

test.serial('a new follow connection closes only the connection that it replaces', async (t) => {
  const node = await LiveServer.start();
  t.teardown(() => node.stop());
  const [lost, other, replacing] = await Promise.all([node.connect(), node.connect(), node.connect()]);
  await lost.ask(`DYNAMO FOLLOW BEGIN 127.0.0.1 ${await startFakeSource(t, undefined)}`);
  const { id } = node.server.following;
  await lost.ask(`DYNAMO FOLLOW AS ${id} commands`);
  await other.ask(`DYNAMO FOLLOW AS ${id} values`);
  await replacing.ask(`DYNAMO FOLLOW AS ${id} commands`);
  t.is([...node.server.clients].filter(({ isClosed }) => !isClosed).length, 2);
  t.deepEqual([await other.ask('SET a 1'), await replacing.ask('SET b 1')], ['+OK\r\n', '+OK\r\n']);
});
