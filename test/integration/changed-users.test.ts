/** Changes of users, while nodes are away and start again. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { READY_MS, TestCluster } from './processes.js';

const ALICE = ['--user', 'alice', 'on', '>wonderland', '+@all', '~*'];
const AS_ALICE = ['AUTH', 'alice', 'wonderland'];

test('whoever was deleted while a node was away is out there too, from its first answer on, and after restarts', async (t) => {
  const cluster = await TestCluster.start({ args: ALICE });
  t.teardown(() => cluster.close());
  const [first, , away] = cluster.ports;
  t.is(await sendCommand(away ?? 0, ...AS_ALICE), 'OK');
  await cluster.node(2).kill();
  t.is(await sendCommand(first ?? 0, 'ACL', 'DELUSER', 'alice'), 1);
  const node = cluster.node(2);
  void node.launch();
  // The first answer that it gives, before anybody has waited for its links.
  await node.ready(0, READY_MS);
  await t.throwsAsync(sendCommand(node.port, ...AS_ALICE), { message: /WRONGPASS/ });
  await cluster.restart(0, []);
  for (const port of cluster.ports) await t.throwsAsync(sendCommand(port, ...AS_ALICE), { message: /WRONGPASS/ });
});

test('a file that was written or edited counts from then on, and a restart with an old one undoes nothing', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const file = join(cluster.folder, 'users.acl');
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
