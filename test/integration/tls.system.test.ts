import test from 'ava';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { TestAuthority, tlsArgs } from './certificates.js';
import { runProgram, TestCluster } from './processes.js';

test('redis-cli reads through one node what it wrote through another, over TLS and without', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const [node, client] = await Promise.all([authority.issue('node'), authority.issue('client')]);
  const tlsPorts = await freePorts(3);
  const cluster = await TestCluster.start({
    args: ['--tls-cluster', 'yes'],
    argsOf: (index) => tlsArgs(tlsPorts[index], authority, node),
  });
  t.teardown(() => cluster.close());
  const tls = ['--tls', '--cacert', authority.ca, '--cert', client.cert, '--key', client.key];
  t.is((await runProgram('redis-cli', ['-p', tlsPorts[0], ...tls, 'SET', 'cli', 'milk'])).output, 'OK\n');
  t.is((await runProgram('redis-cli', ['-p', tlsPorts[1], ...tls, 'GET', 'cli'])).output, 'milk\n');
  t.is(await sendCommand(cluster.node(2).port, 'GET', 'cli'), 'milk');
});
