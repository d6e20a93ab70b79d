/** ACL user changes across node downtime and restarts. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { READY_MS, TestCluster } from './processes.js';

const ALICE = ['--user', 'alice', 'on', '>wonderland', '+@all', '~*'];
const AS_ALICE = ['AUTH', 'alice', 'wonderland'];

test('a user deleted while a node was down is rejected from the first reply of that node, and after restarts', async (t) => {
  const cluster = await TestCluster.start({ args: ALICE });
  t.teardown(() => cluster.close());
  const [first, , downPort] = cluster.ports;
  t.is(await sendCommand(downPort ?? 0, ...AS_ALICE), 'OK');
  await cluster.node(2).kill();
  t.is(await sendCommand(first ?? 0, 'ACL', 'DELUSER', 'alice'), 1);
  const node = cluster.node(2);
  void node.launch();
  // Check the node's first reply, without waiting for it to connect to its peers.
  await node.ready(0, READY_MS);
  await t.throwsAsync(sendCommand(node.port, ...AS_ALICE), { message: /WRONGPASS/ });
  await cluster.restart(0, []);
  for (const port of cluster.ports) await t.throwsAsync(sendCommand(port, ...AS_ALICE), { message: /WRONGPASS/ });
});

test('a restart applies a new or edited ACL file, but an unchanged file does not undo later changes', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const file = join(cluster.dir, 'users.acl');
  const open = 'user default on nopass +@all ~* &*\n';
  const [port = 0] = cluster.ports;
  writeFileSync(file, `${open}user alice on >wonderland\n`);
  await cluster.restart(0, ['--aclfile', file]);
  t.is(await sendCommand(port, ...AS_ALICE), 'OK');
  t.is(await sendCommand(port, 'ACL', 'SETUSER', 'bob', 'on', '>builder'), 'OK');
  t.is(await sendCommand(port, 'ACL', 'SAVE'), 'OK');
  t.is(await sendCommand(port, 'ACL', 'DELUSER', 'alice', 'bob'), 2);
  await cluster.restart(0, []);
  t.deepEqual(await sendCommand(port, 'ACL', 'USERS'), ['default']);
  writeFileSync(file, `${open}user alice on >rabbit\n`);
  await cluster.restart(0, []);
  t.deepEqual(await sendCommand(port, 'ACL', 'USERS'), ['alice', 'default']);
  t.is(await sendCommand(port, 'AUTH', 'alice', 'rabbit'), 'OK');
});
