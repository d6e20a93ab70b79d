/** `cartwheel follow`: copies a running Redis into a running cluster, and takes what is written there until the apps have moved. */
import { complain } from '../complain.js';
import { NodeClient } from '../dump-files/node-client.js';
import { countText } from '../status/amounts.js';
import { ErrorAtAddress, messageOf, type NodeAddress } from '../status/connection-options.js';
import { Copying } from './copying.js';
import { TakenOver } from './fault.js';
import { FOLLOW_USAGE, type FollowOptions, readFollowOptions } from './follow-options.js';
import { INSIDE } from './follower-process.js';
import type { FollowedSource, FollowNote } from './following.js';
import { followInside } from './inside.js';
import { SourceNodes } from './source-nodes.js';
import { StateLine } from './state-line.js';

const EXIT_AT_ONCE = 130;

/** Returns the exit code: 0 if the copy is whole. */
export async function runFollow(argv: readonly string[]): Promise<number> {
  if (argv[0] === INSIDE) return followInside();
  const options = readFollowOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(FOLLOW_USAGE);
    else complain('cartwheel follow', `${options}\n\n${FOLLOW_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  try {
    return await follow(options);
  } catch (error) {
    complain('cartwheel follow', messageOf(error));
    return 1;
  }
}

async function follow({ source, address, mode }: FollowOptions): Promise<number> {
  // First: if that fails, nothing changes here.
  const nodes = await SourceNodes.of(source).catch((error: unknown) => {
    throw new ErrorAtAddress(error);
  });
  const client = await NodeClient.open(address);
  const ask = async (...words: readonly string[]): Promise<string> => {
    const reply = await client.ask(...words);
    if (reply instanceof Error) throw reply;
    return String(reply);
  };
  const stateHere = async () =>
    JSON.parse(await ask('DYNAMO', 'FOLLOW')) as { source?: FollowedSource; note?: FollowNote };
  const wasFree = (await stateHere()).source === undefined;
  const id = await ask('DYNAMO', 'FOLLOW', 'BEGIN', source.host, `${source.port}`, ...(mode ? [mode] : []));
  const state = await stateHere();
  client.close();
  const open = (): Promise<NodeClient> => NodeClient.open(address);
  const onAnew = (reason: string): void => complain('cartwheel follow', reason);
  const copying = new Copying({
    open,
    source,
    nodes,
    id,
    merges: state.source?.merges === true,
    note: state.note,
    onAnew,
  });
  let isOver = false;
  const stopBy = (signal: NodeJS.Signals, ends: boolean): void => {
    process.on(signal, () => {
      if (isOver) process.exit(EXIT_AT_ONCE);
      isOver = ends;
      if (ends) copying.finish();
      else copying.stop();
    });
  };
  stopBy('SIGINT', true);
  stopBy('SIGTERM', false);
  const line = new StateLine(process.stderr, copying);
  try {
    await copying.run();
  } catch (error) {
    if (!(error instanceof TakenOver)) {
      // A source may take no replicas, or not this user.
      if (wasFree && !copying.hasBegun) await endAt(address);
      throw new ErrorAtAddress(error);
    }
    process.stdout.write('the cluster was told to follow nobody any more, or somebody else\n');
  } finally {
    line.end();
  }
  if (isOver) {
    await endAt(address);
    process.stdout.write('the cluster follows nobody any more: clients can write\n');
  }
  return tellResult(copying);
}

async function endAt(address: NodeAddress): Promise<void> {
  const client = await NodeClient.open(address);
  const reply = await client.ask('REPLICAOF', 'NO', 'ONE');
  client.close();
  if (reply instanceof Error) throw reply;
}

function tellResult({ target, followers, doubt }: Copying): number {
  const print = (text: string, count: number): void => {
    if (count > 0) process.stdout.write(`${text}: ${countText(count)}\n`);
  };
  print('keys copied', target.total('written'));
  print(
    'commands repeated',
    followers.reduce((sum, { replay }) => sum + (replay?.count ?? 0), 0),
  );
  print(
    'keys read anew',
    followers.reduce((sum, { replay }) => sum + (replay?.keysRead ?? 0), 0),
  );
  print('values of modules left out', target.total('ofModules'));
  print('keys refused', target.total('refused'));
  for (const { replay } of followers) {
    for (const [name, count] of replay?.unknown ?? []) print(`commands unknown here: ${name}`, count);
    for (const example of replay?.examples ?? []) complain('cartwheel follow', example);
  }
  for (const example of target.examples) complain('cartwheel follow', example);
  if (doubt !== undefined) complain('cartwheel follow', doubt);
  return doubt === undefined && target.total('refused') === 0 ? 0 : 1;
}
