/** Concurrent `DYNAMO LEAVE` commands must not remove the last member. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from './processes.js';

const TIMEOUT_MS = 180_000;
const KEYS = 300;

test.serial('if the last two nodes leave concurrently, one stays, keeps all data and reports why', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 2, args: ['--transfer-settle-ms', '2000'] });
  t.teardown(() => cluster.close());
  const [first, second] = [cluster.node(0), cluster.node(1)];
  for (let k = 0; k < KEYS; k++) await sendCommand(first.port, 'SET', `k${k}`, `v${k}`);
  const ends = [first, second].map((node) => node.ended().then((end) => ({ node, end })));
  const replies = await Promise.allSettled([first, second].map(({ port }) => sendCommand(port, 'DYNAMO', 'LEAVE')));
  t.true(replies.some(({ status }) => status === 'fulfilled'));
  const { node: left, end } = await Promise.race(ends);
  t.deepEqual(end, { code: 0, signal: null }, left.logTail());
  const stays = left === first ? second : first;
  await waitUntil(
    'the remaining node is a member',
    TIMEOUT_MS,
    async () => (await infoField(stays.port, 'membership', 'membership_state')) === 'member' || 'not yet',
  );
  for (let k = 0; k < KEYS; k++) t.is(await sendCommand(stays.port, 'GET', `k${k}`), `v${k}`);
  t.is(await sendCommand(stays.port, 'SET', 'after', 'v'), 'OK');
  const refused = replies.find((reply) => reply.status === 'rejected');
  // A node rejects the command if it already knows that the other is leaving. Otherwise it cancels its own leave
  // later.
  if (refused !== undefined) t.regex(String(refused.reason), /the last member can not leave/);
  else t.regex(readFileSync(stays.start.logPath, 'utf8'), /"audit":true,.*"what":"leave undone"/);
});
