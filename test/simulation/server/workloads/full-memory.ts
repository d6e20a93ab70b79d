/** On nodes with memory storage and `noeviction`, space that can be reclaimed delays a write but never refuses it. */
import type { Client, Command } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const LIMIT_BYTES = 200_000;
const FILLED_SHARE = 0.7;
const VALUE = '.'.repeat(1_500);
const TTL_MS = 300;
const SCRIPT = 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))';

type Writer = (client: Client, command: Command) => Promise<unknown>;

export const WRITERS: readonly Writer[] = [
  (client, command) => client.call(...command),
  (client, command) => client.multi([command]),
  (client, [name, key, ...args]) => client.call('EVAL', SCRIPT, 1, key, name, ...args),
];

/** How to add item `at` under a name, and the ways to remove `count` items. */
interface Shape {
  readonly add: (name: string, at: number) => Command;
  readonly removals: (name: string, count: number) => Command[][];
}

const each = (count: number, command: (at: number) => Command): Command[] =>
  Array.from({ length: count }, (_, at) => command(at));
const wholeKey = (name: string): Command[][] => [
  [['DEL', name]],
  [['UNLINK', name]],
  [['PEXPIRE', name, TTL_MS]],
  [['SET', name, 'v']],
  [['FLUSHDB']],
];

export const SHAPES: readonly Shape[] = [
  {
    add: (name, at) => ['SET', `${name}:${at}${VALUE}`, 'v'],
    removals: (name, count) => [
      [['FLUSHALL']],
      each(count, (at) => ['DEL', `${name}:${at}${VALUE}`]),
      each(count, (at) => ['PEXPIRE', `${name}:${at}${VALUE}`, TTL_MS]),
    ],
  },
  {
    add: (name, at) => ['SET', `${name}:${at}`, VALUE],
    removals: (name, count) => [[['FLUSHDB', 'ASYNC']], each(count, (at) => ['PEXPIRE', `${name}:${at}`, TTL_MS])],
  },
  { add: (name, at) => ['SADD', name, `${at}${VALUE}`], removals: wholeKey },
  {
    add: (name, at) => ['HSET', name, at, VALUE],
    removals: (name, count) => [...wholeKey(name), each(count, (at) => ['HPEXPIRE', name, TTL_MS, 'FIELDS', 1, at])],
  },
  { add: (name) => ['RPUSH', name, VALUE], removals: (name) => [...wholeKey(name), [['LTRIM', name, 0, 0]]] },
  { add: (name) => ['XADD', name, '*', 'f', VALUE], removals: (name) => [[['XTRIM', name, 'MAXLEN', 0]]] },
  {
    add: (name, at) => ['ZADD', name, at, `${at}${VALUE}`],
    removals: (name) => [[['ZREMRANGEBYRANK', name, 0, -2]]],
  },
];

/** Makes the simulated disks count as memory. */
export async function limitMemory(stage: Stage): Promise<void> {
  for (const machine of stage.cluster.small.machines) {
    const memory = { bytes: 0, dataBytesMax: LIMIT_BYTES, roomBytes: Number.POSITIVE_INFINITY };
    Object.assign(machine.incarnation?.store?.diskSpace ?? {}, { memory });
  }
  // A node without a limit looks for one, and for tombstones to reap, only every few seconds.
  await stage.sleep(11_000_000);
}

/** Fills most of the memory, removes that data, and at once writes as much again. The stage reports any error. */
export async function refill(
  stage: Stage,
  client: Client,
  shape: Shape,
  removal: number,
  write: Writer,
): Promise<void> {
  const share = (): number =>
    Math.max(...stage.cluster.small.machines.map(({ node }) => node?.replica.space.bytes ?? 0)) / LIMIT_BYTES;
  const [old, next] = [stage.unique('{tag}old'), stage.unique('{tag}new')];
  let count = 0;
  while (share() < FILLED_SHARE) await client.call(...shape.add(old, count++));
  const removals = shape.removals(old, count);
  const commands = removals[removal % removals.length];
  await client.pipeline(commands);
  if (`${commands[0][0]}`.endsWith('PEXPIRE')) await stage.sleep(1_000 * (TTL_MS + 1));
  for (let at = 0; at < count; at++) await write(client, shape.add(next, at));
  await client.call('FLUSHALL');
  await stage.until(() => share() < 0.1);
}

export function fullMemory(stage: Stage): Workload {
  const { random } = stage;
  return {
    async prepare(client) {
      await limitMemory(stage);
      await refill(stage, client, random.pick(SHAPES), random.below(60), random.pick(WRITERS));
    },
    step: (client) => client.call('PING'),
  };
}
