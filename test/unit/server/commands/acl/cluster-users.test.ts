/** ACL user changes are replicated to all nodes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { bulk, LiveServer, type RawClient } from '../live-server.js';

const OK = '+OK\r\n';
const REFUSED = /^-WRONGPASS/;
const ALICE = 'alice on >wonderland ~* &* +@all';

async function clusterOf(t: ExecutionContext, given: Readonly<Record<string, unknown>> = {}): Promise<LiveServer[]> {
  const cluster = await LiveServer.startCluster(3, { user: ALICE, ...given });
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  return cluster;
}

function clientsOf(cluster: readonly LiveServer[]): Promise<RawClient[]> {
  return Promise.all(cluster.map((live) => live.connect()));
}

function sendToAll(clients: readonly RawClient[], line: string): Promise<string[]> {
  return Promise.all(clients.map((client) => client.ask(line)));
}

test.serial('a user deleted on one node is disconnected and rejected on all nodes', async (t) => {
  const cluster = await clusterOf(t);
  const clients = await clientsOf(cluster);
  const logins = await clientsOf(cluster);
  for (const reply of await sendToAll(logins, 'AUTH alice wonderland')) t.is(reply, OK);
  t.is(await clients[0]?.ask('ACL DELUSER alice'), ':1\r\n');
  for (const login of logins) await login.ended();
  for (const reply of await sendToAll(clients, 'AUTH alice wonderland')) t.regex(reply, REFUSED);
});

test.serial('a user who deletes itself gets the reply and is then disconnected from all nodes', async (t) => {
  const cluster = await clusterOf(t);
  const [self, other] = await clientsOf(cluster);
  for (const client of [self, other]) t.is(await client?.ask('AUTH alice wonderland'), OK);
  t.is(await self?.askLast('ACL DELUSER alice'), ':1\r\n');
  await other?.ended();
  t.pass();
});

test.serial('ACL rules and passwords replicate to all nodes, passwords only as hashes', async (t) => {
  const cluster = await clusterOf(t);
  const clients = await clientsOf(cluster);
  t.is(await clients[1]?.ask('ACL SETUSER bob on >builder ~b:* +echo +get (%R~c:* +get) +select|0'), OK);
  t.is(await clients[2]?.ask('ACL SETUSER bob +set'), OK);
  t.is(await clients[0]?.ask('CONFIG SET requirepass sesame'), OK);
  const [first, ...others] = await sendToAll(clients, 'ACL LIST');
  t.regex(first ?? '', /user bob on .*\+echo \+get \+select\|0 \+set/);
  t.notRegex(first ?? '', /builder|sesame/);
  for (const other of others) t.is(other, first);
  const fresh = await clientsOf(cluster);
  for (const reply of await sendToAll(fresh, 'AUTH sesame')) t.is(reply, OK);
  for (const reply of await sendToAll(fresh, 'AUTH bob builder')) t.is(reply, OK);
  for (const { server } of cluster) {
    const kept = [...server.node.users.state.versions.values()].map(({ text }) => text?.toString()).join();
    t.notRegex(kept, /builder|sesame/);
  }
});

test.serial('ACL LOAD gives all nodes the users of one file', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-users-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const file = join(dir, 'users.acl');
  writeFileSync(file, `user default on nopass ~* &* +@all\nuser ${ALICE}\n`);
  const cluster = await clusterOf(t, { user: '', aclfile: file });
  const clients = await clientsOf(cluster);
  const login = await cluster[2]?.connect();
  t.is(await login?.ask('AUTH alice wonderland'), OK);
  t.is(await clients[1]?.ask('ACL LOAD'), OK);
  t.is(await login?.ask('ACL WHOAMI'), bulk('alice'), 'a user that is still in the file stays connected');
  t.is(await clients[0]?.ask('ACL SETUSER bob on'), OK);
  writeFileSync(file, 'user default on nopass ~* &* +@all\nuser carol on >c\n');
  t.is(await clients[1]?.ask('ACL LOAD'), OK);
  await login?.ended();
  for (const reply of await sendToAll(clients, 'ACL USERS')) t.is(reply, `*2\r\n${bulk('carol')}${bulk('default')}`);
});

test.serial('with cluster-users no, ACL changes stay local', async (t) => {
  const cluster = await clusterOf(t, { clusterUsers: false });
  const clients = await clientsOf(cluster);
  t.is(await clients[0]?.ask('ACL DELUSER alice'), ':1\r\n');
  const [first, ...others] = await sendToAll(clients, 'AUTH alice wonderland');
  t.regex(first ?? '', REFUSED);
  t.deepEqual(others, [OK, OK]);
});
