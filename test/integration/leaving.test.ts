/** What must not go wrong when operators ask for two things at once, or for the wrong one. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { TestCluster } from './processes.js';

const WORKED_MS = 180_000;
const KEYS = 300;

test.serial(
  'of the two last nodes that are told to leave at once one stays, with all the data, and says why',
  async (t) => {
    const cluster = await TestCluster.start({ nodeCount: 2, args: ['--transfer-settle-ms', '2000'] });
    t.teardown(() => cluster.close());
    const [first, second] = [cluster.node(0), cluster.node(1)];
    for (let k = 0; k < KEYS; k++) await sendCommand(first.port, 'SET', `k${k}`, `v${k}`);
    const ends = [first, second].map((node) => node.ended().then((end) => ({ node, end })));
    const answers = await Promise.allSettled([first, second].map(({ port }) => sendCommand(port, 'DYNAMO', 'LEAVE')));
    t.true(answers.some(({ status }) => status === 'fulfilled'));
    const { node: left, end } = await Promise.race(ends);
    t.deepEqual(end, { code: 0, signal: null }, left.logTail());
    const stays = left === first ? second : first;
    await waitUntil(
      'the other is a member',
      WORKED_MS,
      async () => (await infoField(stays.port, 'membership', 'membership_state')) === 'member' || 'not yet',
    );
    for (let k = 0; k < KEYS; k++) t.is(await sendCommand(stays.port, 'GET', `k${k}`), `v${k}`);
    t.is(await sendCommand(stays.port, 'SET', 'after', 'v'), 'OK');
    const refused = answers.find((answer) => answer.status === 'rejected');
    // It may hear that the other leaves before it is asked itself: then it refuses.
    if (refused !== undefined) t.regex(String(refused.reason), /the last member can not leave/);
    else t.regex(readFileSync(stays.start.logPath, 'utf8'), /"audit":true,.*"what":"leave undone"/);
  },
);
