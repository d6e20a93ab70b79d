import { createServer } from 'node:net';
import test from 'ava';
import { freePorts, listenError } from '../../../../../scripts/harness/processes/ports.js';
import { countConnected, sendCommand } from '../../../../../scripts/harness/processes/send-command.js';

const NODES = [
  'a 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-99',
  'b 127.0.0.1:7002@17002 master - 0 0 1 connected 100-199',
  'c 127.0.0.1:7003@17003 master,fail - 0 0 1 connected 200-299',
  'd 127.0.0.1:7004@17004 master - 0 0 1 disconnected 300-399',
  '',
].join('\n');

test('countConnected counts the peers that are connected and not failing', (t) => {
  t.is(countConnected(NODES), 1);
  t.is(countConnected(''), 0);
});

test('free ports are different and can be listened on', async (t) => {
  const ports = await freePorts(5);
  t.is(new Set(ports).size, 5);
  t.deepEqual(await Promise.all(ports.map(listenError)), [undefined, undefined, undefined, undefined, undefined]);
});

test('listenError reports a port that is in use', async (t) => {
  const [port = 0] = await freePorts(1);
  const server = createServer().listen(port, '127.0.0.1');
  t.teardown(() => server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  t.is(await listenError(port), 'EADDRINUSE');
});

test('sendCommand rejects if the connection is refused or closed without a reply', async (t) => {
  const [open = 0, closed = 0] = await freePorts(2);
  const server = createServer((socket) => socket.end()).listen(open, '127.0.0.1');
  t.teardown(() => server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  await t.throwsAsync(sendCommand(open, 'PING'));
  await t.throwsAsync(sendCommand(closed, 'PING'), { message: /ECONNREFUSED/ });
});
