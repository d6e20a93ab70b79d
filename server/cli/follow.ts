/** `cartwheel follow`: copies a running Redis into a running cluster, and keeps the copy current until the cut-over. */
import { tmpdir } from 'node:os';
import { ErrorAtAddress, messageOf } from '../client/connection-options.js';
import type { NodeClient } from '../client/node-client.js';
import { INSIDE } from '../commands/replication/follower-process.js';
import { Copying } from '../migration/from-redis/copying.js';
import { TakenOver } from '../migration/from-redis/fault.js';
import { readFollowState, reportFailure } from '../migration/from-redis/follow-state.js';
import { SourceNodes } from '../migration/from-redis/source-nodes.js';
import { TargetNodes } from '../migration/from-redis/target-nodes.js';
import { mayEvict } from '../migration/import-export/missing-keys.js';
import { refuseOtherServer } from '../migration/import-export/other-server.js';
import { countText } from '../monitoring/status/amounts.js';
import { complain } from '../process/complain.js';
import { FOLLOW_USAGE, type FollowOptions, readFollowOptions } from './follow-options.js';
import { StateLine } from './follow-progress.js';
import { followInside } from './inside.js';
import { StopSignals } from './stop-signals.js';

const STILL_READ_ONLY =
  'the cluster stays read-only. Run follow again to continue the copy, or send REPLICAOF NO ONE to a node to end it and allow writes';

const EVICTS_LATER =
  'the cluster has an eviction policy, and evicts what exceeds maxmemory after the cut-over. Before it, compare data_bytes with maxmemory in INFO memory';

/** Whether this run has made the cluster follow, and has not ended that. */
interface ClusterState {
  isReadOnly: boolean;
}

/** Returns the exit code: 0 if the copy is complete and current. */
export async function runFollow(argv: readonly string[]): Promise<number> {
  if (argv[0] === INSIDE) return followInside();
  const options = readFollowOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(FOLLOW_USAGE);
    else warn(`${options}\n\n${FOLLOW_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  const left: ClusterState = { isReadOnly: false };
  const code = await follow(options, left).catch((error: unknown) => {
    warn(messageOf(error));
    return 1;
  });
  return explained(code, left);
}

function explained(code: number, { isReadOnly }: ClusterState): number {
  if (isReadOnly) warn(STILL_READ_ONLY);
  return code;
}

function warn(message: string): void {
  complain('cartwheel follow', message);
}

async function follow({ source, address, mode }: FollowOptions, left: ClusterState): Promise<number> {
  // The source is checked first, so that a wrong address changes nothing in the cluster.
  const nodes = await SourceNodes.of(source, warn).catch((error: unknown) => {
    throw new ErrorAtAddress(error);
  });
  const cluster = new TargetNodes(address);
  const { wasFree, id, state } = await withNode(cluster, async (client) => {
    const before = await readFollowState(client).catch(async (error: unknown) => {
      if (client.isOpen) await refuseOtherServer(client, address);
      throw error;
    });
    const reply = await client.ask('DYNAMO', 'FOLLOW', 'BEGIN', source.host, `${source.port}`, ...(mode ? [mode] : []));
    if (reply instanceof Error) throw reply;
    left.isReadOnly = true;
    if (await mayEvict(client)) warn(EVICTS_LATER);
    return { wasFree: before.source === undefined, id: String(reply), state: await readFollowState(client) };
  });
  const copying = new Copying({ open: () => cluster.open(), source, nodes, id, state, directory: tmpdir(), warn });
  const line = new StateLine(process.stderr, copying);
  const interrupt = (message: string): void => {
    line.clear();
    warn(message);
  };
  new StopSignals(copying, interrupt, (code) => process.exit(explained(code, left))).listen();
  try {
    await copying.run().finally(() => line.end());
  } catch (error) {
    for (const refusal of copying.target.refused.lines()) warn(refusal);
    if (error instanceof TakenOver) {
      left.isReadOnly = false;
      throw new Error('the copy was ended by REPLICAOF NO ONE or by another copy, and is not confirmed as complete');
    }
    // A source may refuse replicas, or this user.
    const ending =
      wasFree && !copying.hasBegun
        ? endFollowing(cluster, copying, left)
        : withNode(cluster, (client) => reportFailure(client, id, messageOf(error)));
    await ending.catch((other: unknown) => warn(messageOf(other)));
    throw new ErrorAtAddress(error);
  }
  const code = printResult(copying);
  if (copying.isFinishing) {
    await endFollowing(cluster, copying, left);
    process.stdout.write('the cluster has stopped following: clients can write\n');
  }
  return code;
}

async function withNode<T>(cluster: TargetNodes, work: (client: NodeClient) => Promise<T>): Promise<T> {
  const client = await cluster.open();
  return work(client).finally(() => client.close());
}

async function endFollowing(cluster: TargetNodes, { target }: Copying, left: ClusterState): Promise<void> {
  const reply = await withNode(cluster, (client) => client.ask('REPLICAOF', 'NO', 'ONE'));
  if (reply instanceof Error) throw reply;
  left.isReadOnly = false;
  target.own?.remove();
}

/** Returns the exit code. */
function printResult({ target, followers, doubt }: Copying): number {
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
  if (doubt !== undefined) warn(doubt);
  return doubt === undefined && target.refused.size === 0 ? 0 : 1;
}
