/** Release 0.3.0 stored configured users in another form, which must not count as an edit of the configuration. */
import test, { type ExecutionContext } from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { bulks, LiveServer, type RawClient } from '../live-server.js';

const ALICE = 'alice on nopass ~a:* +set +get';
const STORED_BY_RELEASE = new Map([
  ['default', Buffer.from('on nopass ~* &* +@all')],
  ['alice', Buffer.from('on nopass ~a:* resetchannels -@all +get +set')],
]);

/** Deletes alice and restricts the default user at runtime, then restarts with `user` in the configuration. */
async function upgradeWith(t: ExecutionContext, user: string): Promise<RawClient> {
  const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };
  const before = await LiveServer.start({ user: ALICE }, undefined, new MemoryStore(new NodeTimers(), { disk }));
  before.server.node.configuredUsers.written(STORED_BY_RELEASE);
  await (await before.connect()).ask('ACL DELUSER alice\r\nACL SETUSER default -get');
  await before.stop();
  const after = await LiveServer.start({ user }, undefined, new MemoryStore(new NodeTimers(), { disk }));
  t.teardown(() => after.stop());
  return after.connect();
}

test.serial('an upgrade with an unchanged configuration keeps the changes made by ACL commands', async (t) => {
  const client = await upgradeWith(t, ALICE);
  t.is(await client.ask('ACL USERS'), bulks('default'));
  t.regex(await client.ask('GET k'), /^-NOPERM/);
});

test.serial('an upgrade applies only the users that were edited in the configuration', async (t) => {
  for (const rule of ['+del', '~b:*', '>secret', '(+get ~c)']) {
    const client = await upgradeWith(t, `${ALICE} ${rule}`);
    t.is(await client.ask('ACL USERS'), bulks('alice', 'default'), rule);
    t.regex(await client.ask('GET k'), /^-NOPERM/);
  }
});
