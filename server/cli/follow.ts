/** `cartwheel follow`: copies a running Redis into a running cluster, and keeps the copy current until the cut-over. */

import { tmpdir } from 'node:os';
import { messageOf, RemoteServerError } from '../client/connection-options.js';
import type { NodeClient } from '../client/node-client.js';
import { INSIDE } from '../commands/replication/follower-process.js';
import { TakenOver } from '../migration/from-redis/errors.js';
import { FollowRun } from '../migration/from-redis/follow-run.js';
import { readFollowState, reportFailure } from '../migration/from-redis/follow-state.js';
import { SourceNodes } from '../migration/from-redis/source-nodes.js';
import { TargetNodes } from '../migration/from-redis/target-nodes.js';
import { SKIP_ADVICE } from '../migration/import-export/left-behind.js';
import { mayEvict } from '../migration/import-export/missing-keys.js';
import { refuseOtherServer } from '../migration/import-export/other-server.js';
import { countText } from '../monitoring/status/format.js';
import { printError } from '../process/print-error.js';
import { FOLLOW_USAGE, type FollowOptions, readFollowOptions } from './follow-options.js';
import { StateLine } from './follow-progress.js';
import { runReplicaofChild } from './replicaof-child.js';
import { StopSignals } from './stop-signals.js';

const STILL_READ_ONLY =
  'the cluster stays read-only. Run follow again to continue the copy, or send REPLICAOF NO ONE to a node to end it and allow writes';

const EVICTS_LATER =
  'the cluster has an eviction policy, and evicts what exceeds maxmemory after the cut-over. Before it, compare data_bytes with maxmemory in INFO memory';

/** Tracks whether this run has put the cluster into read-only follow mode and not yet taken it out. */
interface ClusterState {
  isReadOnly: boolean;
}

/** A copy that the cluster has agreed to receive. */
interface Copy {
  readonly cluster: TargetNodes;
  readonly replication: FollowRun;
  readonly line: StateLine;
  readonly id: string;
  readonly wasWritable: boolean;
}

/** Returns the exit code: 0 if the copy is complete and current. */
export async function runFollow(argv: readonly string[]): Promise<number> {
  if (argv[0] === INSIDE) return runReplicaofChild();
  const options = readFollowOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(FOLLOW_USAGE);
    else warn(`${options}\n\n${FOLLOW_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  const clusterState: ClusterState = { isReadOnly: false };
  const code = await follow(options, clusterState).catch((error: unknown) => {
    warn(messageOf(error));
    return 1;
  });
  return warnIfReadOnly(code, clusterState);
}

function warnIfReadOnly(code: number, { isReadOnly }: ClusterState): number {
  if (isReadOnly) warn(STILL_READ_ONLY);
  return code;
}

function warn(message: string): void {
  printError('cartwheel follow', message);
}

async function follow(options: FollowOptions, clusterState: ClusterState): Promise<number> {
  const { source, address, mode, skipsModules } = options;
  // The source is checked first, so that a wrong address changes nothing in the cluster.
  const nodes = await SourceNodes.of(source, warn).catch((error: unknown) => {
    throw new RemoteServerError(error);
  });
  const cluster = new TargetNodes(address);
  const { wasWritable, id, state } = await withNode(cluster, async (client) => {
    const before = await readFollowState(client).catch(async (error: unknown) => {
      if (client.isOpen) await refuseOtherServer(client, address);
      throw error;
    });
    const reply = await client.call(
      'DYNAMO',
      'FOLLOW',
      'BEGIN',
      source.host,
      `${source.port}`,
      ...(mode ? [mode] : []),
    );
    if (reply instanceof Error) throw reply;
    clusterState.isReadOnly = true;
    if (await mayEvict(client)) warn(EVICTS_LATER);
    return { wasWritable: before.source === undefined, id: String(reply), state: await readFollowState(client) };
  });
  const replication = new FollowRun({
    open: () => cluster.open(),
    source,
    nodes,
    id,
    state,
    directory: tmpdir(),
    skipsModules,
    warn,
  });
  const line = new StateLine(process.stderr, replication);
  const interrupt = (message: string): void => {
    line.clear();
    warn(message);
  };
  const signals = new StopSignals(replication, interrupt, (code) => process.exit(warnIfReadOnly(code, clusterState)));
  return signals.during(() => copy({ cluster, replication, line, id, wasWritable }, clusterState));
}

async function copy(
  { cluster, replication, line, id, wasWritable }: Copy,
  clusterState: ClusterState,
): Promise<number> {
  try {
    await replication.run().finally(() => line.end());
  } catch (error) {
    for (const refusal of replication.target.refused.lines()) warn(refusal);
    if (error instanceof TakenOver) {
      clusterState.isReadOnly = false;
      throw new Error('the copy was ended by REPLICAOF NO ONE or by another copy, and is not confirmed as complete');
    }
    // If copying never began, e.g. because the source rejected replication or this user, make the cluster writable
    // again.
    const ending =
      wasWritable && !replication.hasBegun
        ? endFollowing(cluster, replication, clusterState)
        : withNode(cluster, (client) => reportFailure(client, id, messageOf(error)));
    await ending.catch((other: unknown) => warn(messageOf(other)));
    throw new RemoteServerError(error);
  }
  const code = printResult(replication);
  if (replication.isFinishing) {
    await endFollowing(cluster, replication, clusterState);
    process.stdout.write('the cluster has stopped following: clients can write\n');
  }
  return code;
}

async function withNode<T>(cluster: TargetNodes, work: (client: NodeClient) => Promise<T>): Promise<T> {
  const client = await cluster.open();
  return work(client).finally(() => client.close());
}

async function endFollowing(cluster: TargetNodes, { target }: FollowRun, clusterState: ClusterState): Promise<void> {
  const reply = await withNode(cluster, (client) => client.call('REPLICAOF', 'NO', 'ONE'));
  if (reply instanceof Error) throw reply;
  clusterState.isReadOnly = false;
  target.own?.remove();
}

/** Prints the summary and returns the exit code. */
function printResult({ target, followers, incompleteReason }: FollowRun): number {
  const print = (text: string, count: number): void => {
    if (count > 0) process.stdout.write(`${text}: ${countText(count)}\n`);
  };
  const replays = followers.flatMap(({ replay }) => replay ?? []);
  print('keys copied', target.keysWritten);
  print(
    'commands repeated',
    replays.reduce((sum, { count }) => sum + count, 0),
  );
  print(
    'keys read again',
    replays.reduce((sum, { keysRead }) => sum + keysRead, 0),
  );
  print('keys refused', target.refused.size);
  for (const { unknown } of replays)
    for (const [name, count] of unknown) print(`commands unknown here: ${name}`, count);
  for (const refusal of target.refused.lines()) warn(refusal);
  if (incompleteReason !== undefined) warn(incompleteReason);
  const { descriptions } = target.leftBehind;
  for (const description of descriptions) process.stdout.write(`left behind: ${description}\n`);
  const failsForModules = descriptions.length > 0 && !target.skipsModules;
  if (failsForModules) warn(SKIP_ADVICE);
  return incompleteReason === undefined && target.refused.size === 0 && !failsForModules ? 0 : 1;
}
