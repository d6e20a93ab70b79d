/**
 * Tests what operators see when nodes die, stall and recover. Deadlines are generous; unit tests cover detection times.
 */
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { type LogLine, logLines } from './log-lines.js';
import { DEFAULT_PEER_TIMEOUT, TestCluster } from './processes.js';
import { redisCli } from './redis-cli.js';

const DETECTION_MS = 120_000;

let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start({ args: DEFAULT_PEER_TIMEOUT });
});
test.after.always(() => cluster?.close());

const VERSIONS = ['VERSIONS', 'cart:42'];

/** Waits until the first node's reply to `DYNAMO <words>` matches `expected`. */
async function waitForReply(what: string, expected: RegExp, words: readonly string[]): Promise<void> {
  await waitUntil(what, DETECTION_MS, async () => {
    const reply = JSON.stringify(await redisCli(cluster.node(0).port, '-3', 'DYNAMO', ...words));
    return expected.test(reply) || reply;
  });
}

/** Returns the flags and link state of node `observed` in the CLUSTER NODES reply of node `observer`. */
async function peerState(observer: number, observed: number): Promise<string> {
  const text = String(await sendCommand(cluster.node(observer).port, 'CLUSTER', 'NODES'));
  const line = text.split('\n').find((candidate) => candidate.includes(`:${cluster.node(observed).port}@`));
  const [, , flags, , , , , link] = line?.split(' ') ?? [];
  return `${flags} ${link}`;
}

async function waitForPeerState(observer: number, observed: number, expected: string): Promise<void> {
  await waitUntil(`node ${observer} sees ${observed} as ${expected}`, DETECTION_MS, async () => {
    const found = await peerState(observer, observed);
    return found === expected || found;
  });
}

/** Returns the log lines of node `observer` about the reachability of node `observed`. */
function changes(observer: number, observed: number): LogLine[] {
  const { args } = cluster.node(observed).start;
  const peerPort = args[args.indexOf('--peer-port') + 1];
  return logLines(cluster.node(observer).start.logPath).filter(
    ({ msg, peer }) => peer === `127.0.0.1:${peerPort}` && / reachable$/.test(String(msg)),
  );
}

const UP = 'master connected';
const DOWN = 'master,fail? disconnected';

test.serial('peers report a killed node as failing, and as healthy after it restarts', async (t) => {
  const before = changes(0, 2).length;
  await cluster.node(2).kill();
  for (const observer of [0, 1]) await waitForPeerState(observer, 2, DOWN);
  const logged = () => changes(0, 2).slice(before);
  await waitUntil('the failure is logged', DETECTION_MS, () => logged().length > 0 || 'not yet');
  t.regex(String(logged()[0]?.reason), /./);
  await cluster.revive(2);
  for (const observer of [0, 1]) await waitForPeerState(observer, 2, UP);
  await waitUntil('the recovery is logged', DETECTION_MS, () => logged().length > 1 || 'not yet');
  // Ignore later changes, because links may flap on a slow machine.
  t.deepEqual(
    logged()
      .slice(0, 2)
      .map(({ msg }) => msg),
    ['the peer is not reachable', 'the peer is reachable'],
  );
});

test.serial('a stalled node shows up in all cluster status commands', async (t) => {
  const { port } = cluster.node(0);
  t.is(await sendCommand(port, 'SET', 'cart:42', 'milk'), 'OK');
  cluster.node(1).signal('SIGSTOP');
  await waitForPeerState(0, 1, DOWN);
  await waitForPeerState(2, 1, DOWN);
  const lastReason = () => changes(0, 1).at(-1)?.reason;
  await waitUntil(
    'the reason is logged',
    DETECTION_MS,
    () => lastReason() === 'silent for 1000 ms' || String(lastReason()),
  );

  t.regex(
    String(await sendCommand(port, 'INFO', 'peers')),
    new RegExp(`port=${cluster.node(1).port},zone=,state=unreachable`),
  );
  t.regex(String(await sendCommand(port, 'CLUSTER', 'INFO')), /^cluster_state:ok/);
  await waitForReply('both others hold the key', /"equal":true,"unreachable":\["[0-9a-f]{40}"\]/, VERSIONS);
  const owners = JSON.stringify(await redisCli(port, '-3', 'DYNAMO', 'OWNERS', 'cart:42'));
  t.is(owners.match(/"reachable":true/g)?.length, 2);

  t.is(await sendCommand(port, 'SET', 'cart:42', 'milk,eggs'), 'OK');
  const hint = `"address":"127.0.0.1:${cluster.node(1).port}","reachable":false,"hints":1`;
  await waitUntil('there is a hint', DETECTION_MS, async () => {
    const hinted = await Promise.all(
      [0, 2].map((index) => redisCli(cluster.node(index).port, '-3', 'DYNAMO', 'HINTS')),
    );
    return JSON.stringify(hinted).includes(hint) || JSON.stringify(hinted);
  });

  cluster.node(2).signal('SIGSTOP');
  await waitForPeerState(0, 2, DOWN);
  t.regex(
    String(await sendCommand(port, 'CLUSTER', 'INFO')),
    /^cluster_state:fail\r\n(?:.*\r\n){2}cluster_slots_pfail:16384\r\n/,
  );

  for (const stopped of [1, 2]) cluster.node(stopped).signal('SIGCONT');
  for (const stopped of [1, 2]) await waitForPeerState(0, stopped, UP);
  await waitForReply('all replicas hold the key', /"equal":true,"unreachable":\[\]/, VERSIONS);
  await waitForReply('no hints are pending', /"hints":0/, ['HINTS']);
  const [, partition] = /"partition":(\d+)/.exec(owners) ?? [];
  await waitUntil('the key is compared with both other nodes', DETECTION_MS, async () => {
    const reply = JSON.stringify(await redisCli(port, '-3', 'DYNAMO', 'SYNC', partition ?? ''));
    return reply.match(/"failed":0,"fault":null/g)?.length === 2 || reply;
  });
});

test.serial('a longer peer-timeout-ms delays failure detection, and can differ between nodes', async (t) => {
  await cluster.restart(0, ['--peer-timeout-ms', '3000']);
  await waitForPeerState(2, 1, UP);
  cluster.node(1).signal('SIGSTOP');
  for (const [observer, ms] of [
    [2, 1000],
    [0, 3000],
  ] as const) {
    await waitUntil(`node ${observer} marks the stalled node down`, DETECTION_MS, () => {
      const reason = changes(observer, 1).at(-1)?.reason;
      return reason === `silent for ${ms} ms` || String(reason);
    });
  }
  t.true(Number(changes(0, 1).at(-1)?.silentMs) >= 3000);
  cluster.node(1).signal('SIGCONT');
  for (const observer of [0, 2]) await waitForPeerState(observer, 1, UP);
});
