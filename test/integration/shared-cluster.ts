/**
 * One three-node cluster for all tests of a process that need no special options. Each test finds it empty, with all
 * nodes up.
 */
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { runOneAtATime } from '../one-at-a-time.js';
import { TestCluster } from './processes.js';

export const cluster = await TestCluster.start();

runOneAtATime();

test.serial.beforeEach(async () => {
  for (const [index, node] of cluster.nodes.entries()) if (node.pid === undefined) await cluster.revive(index);
  await sendCommand(cluster.node(0).port, 'FLUSHALL');
});

test.after.always(() => cluster.close());
