import test from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { longTest } from '../long-test.js';
import { dirOf, READY_MS, runProgram, TestCluster } from './processes.js';

const status = (port: number, ...args: string[]) =>
  runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, 'status', '-p', port, ...args]);

function waitForExitCode(expected: number, port: number, ...args: string[]): Promise<void> {
  return waitUntil(`status ${args} exits with ${expected}`, READY_MS, async () => {
    const { code, output, errorOutput } = await status(port, ...args);
    return code === expected || output + errorOutput;
  });
}

test.serial('the probe, status, the console and the metrics all report a node that refills', async (t) => {
  const consolePorts = await freePorts(3);
  const cluster = await TestCluster.start({
    // The long delay holds the refill back until the node restarts with a short one.
    args: ['--partitions', '8', '--transfer-settle-ms', '1h'],
    argsOf: (index) => ['--console-port', `${consolePorts[index]}`],
  });
  t.teardown(() => cluster.close());
  const [port, , emptiedPort] = cluster.ports;
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${consolePorts[2]}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  await waitForExitCode(0, port, '--can-stop');

  await cluster.node(2).kill();
  await t.throwsAsync(sendCommand(port, 'DYNAMO', 'CANSTOP'), { message: /^UNSAFE / });
  removeDir(dirOf(cluster.node(2)));
  await cluster.revive(2);
  const progress = 'this node has received 0 of 8 partitions';
  await waitUntil('the node refills', READY_MS, async () => {
    const line = await get('/readyz');
    t.regex(line, /^503/);
    return line === `503 refilling: ${progress}\n` || line;
  });
  const faults = [
    `127.0.0.1:${emptiedPort} is refilling (${progress})`,
    `8 of 8 partitions lack a complete copy on 127.0.0.1:${emptiedPort}`,
  ];
  await waitUntil('the console reports the refill', READY_MS, async () => {
    const reported = JSON.parse(`${await sendCommand(port, 'DYNAMO', 'STATUS')}`).faults.join();
    return reported === faults.join() || reported;
  });
  const { code, output } = await status(port, '--json');
  const report = JSON.parse(output);
  t.deepEqual([code, report.faults, report.partitionsUnderReplicated], [2, faults, 8]);
  t.true(report.nodes.find((node: { port: number }) => node.port === emptiedPort).catchesUp);
  const metrics = await get('/metrics');
  for (const line of ['ready 0', 'refilling 1', 'partitions_under_replicated 8', 'partitions_lost_total 0']) {
    t.true(metrics.includes(`\ncartwheel_${line}\n`), line);
  }
  const refusal = await status(port, '--can-stop');
  t.is(refusal.code, 2);
  t.regex(refusal.output, new RegExp(`cannot stop: 8 of 8 partitions .* wait for .*127.0.0.1:${emptiedPort}`));

  await waitForExitCode(0, emptiedPort, '--can-stop');
  await cluster.restart(2, ['--transfer-settle-ms', '1000']);
  await waitForExitCode(0, port, '--can-stop');
  await waitForExitCode(0, port);
  t.regex(await get('/readyz'), /^200 ready/);
});

test.serial('--can-stop exits with 3 if there is no copy to spare, and with 1 if it gets no verdict', async (t) => {
  const cluster = await TestCluster.start({ nodeCount: 1 });
  t.teardown(() => cluster.close());
  const [port] = cluster.ports;
  const { code, output } = await status(port, '--can-stop', '--json');
  t.deepEqual([code, JSON.parse(output).canStop], [3, false]);
  await sendCommand(port, 'ACL', 'SETUSER', 'default', '-@admin');
  const refused = await status(port, '--can-stop');
  t.is(refused.code, 1);
  t.regex(refused.errorOutput, /NOPERM .*dynamo\|canstop/);
});

longTest('no key is lost if every disk is replaced under load as soon as the last node is ready', async (t) => {
  const main = new URL('../../scripts/bench/main.js', import.meta.url).pathname;
  const args = [main, 'refill', '--keys', 20_000, '--rate', 200];
  const { code, output, errorOutput } = await runProgram(process.execPath, args);
  t.is(code, 0, output + errorOutput);
  t.regex(output, /^0 of \d+ keys lost, 0 wrong reads/m);
});
