/**
 * One run of the feed: clients write documents during faults, while each node's indexes are compared with its rows. At
 * the end, they are compared with what clients read.
 */
import { VERSION_MAX } from '../../../../cluster/wire/versions.js';
import type { Machine } from '../../world/machine.js';
import { Prng } from '../../world/prng.js';
import { Client, type Command } from '../client.js';
import { type Configuration, describeConfiguration, drawConfiguration } from '../configuration.js';
import { ServerCluster } from '../server-cluster.js';
import { Stage } from '../stage.js';
import { observeIndex } from './final-check.js';
import { indexErrors, indexesOn } from './inspect.js';
import { DEFINITIONS, KEYS, randomWrite, SHORT_TTL_MS_MAX } from './writes.js';

const MS = 1000;
const RUN_US_MAX = 300_000 * MS;
const VERIFY_CHANCE = 0.004;
const WRITERS = 3;
const SKEW_MS = 3000;
/** With the small cache, most rows must be fetched from the store. */
const CACHE_BYTES = { small: 2 ** 14, large: 2 ** 26 };
const PARTITION_MS = 4000;

/** Each resolves when it is over. */
const EVENTS: Record<string, (stage: Stage, victim: Machine) => Promise<unknown>> = {
  nothing: (stage) => stage.sleep(500 * MS),
  async crash(stage, victim) {
    victim.crash('process');
    await stage.sleep(stage.random.pick([20, 1500]) * MS);
    victim.start();
  },
  async restart(stage, victim) {
    await stage.cluster.stop(victim);
    victim.start();
  },
  /** Both sides have leaders, so writes conflict. */
  async partition(stage) {
    const { cluster, machines } = stage.cluster.small;
    const side = machines.filter(() => stage.random.chance(0.5));
    const pairs = side.flatMap((one) => machines.flatMap((other) => (side.includes(other) ? [] : [[one, other]])));
    for (const [one, other] of pairs) {
      cluster.network.drop(one.host, other.host, RUN_US_MAX);
      cluster.network.drop(other.host, one.host, RUN_US_MAX);
    }
    await stage.sleep(PARTITION_MS * MS);
    cluster.network.heal();
    for (const [one, other] of pairs) cluster.network.reset(one.host, other.host);
  },
  async join(stage) {
    if (stage.configuration.isElastic !== true) return;
    const joiner = stage.cluster.add();
    joiner.start();
    await stage.until(() => stage.cluster.serverOn(joiner) !== undefined);
    const nodes = () => stage.cluster.small.machines.map(({ node }) => node);
    await stage.sleep(1000 * MS);
    await stage.until(() => nodes().every((node) => node?.transfers().length === 0), 20_000 * MS);
  },
  async clock(stage, victim) {
    victim.skewMs += SKEW_MS;
    await stage.sleep(700 * MS);
    victim.skewMs -= SKEW_MS;
  },
  flush: (stage) => send(stage, [['FLUSHDB'], ...DEFINITIONS]),
  swap: (stage) => send(stage, [['SWAPDB', 0, 1]]),
  async recreate(stage) {
    await send(stage, [['FT.DROPINDEX', 'hashes']]);
    await stage.sleep(100 * MS);
    await send(stage, DEFINITIONS);
  },
  async memoryLimit(stage, victim) {
    await send(stage, [['CONFIG', 'SET', 'search-maxmemory', 1]], victim);
    await stage.sleep(400 * MS);
    await send(stage, [['CONFIG', 'SET', 'search-maxmemory', 0]], victim);
  },
};

function drawFeedConfiguration(random: Prng): Configuration {
  const drawn = drawConfiguration(random, random.pick([1, 2, 3, 3, 3, 4, 5]));
  const n = Math.min(3, drawn.nodes);
  return {
    ...drawn,
    keyspace: { ...drawn.keyspace, n, r: Math.min(2, n), w: random.pick([1, Math.min(2, n)]) },
    unreplicatedPrefixes: random.chance(0.3) ? ['d:one:'] : [],
    ...(drawn.nodes >= 3 && random.chance(0.3) && { strictPrefix: 's:' }),
    origins: drawn.nodes,
    isElastic: random.chance(0.4),
    protocolVersionMax: VERSION_MAX,
    smallElementsMax: random.pick([2, 4, 8]),
    backgroundRate: 50_000,
  };
}

/** Returns the violations. */
export async function simulateFeed(seed: number, print?: (line: string) => void): Promise<string[]> {
  const random = new Prng(seed);
  const configuration = drawFeedConfiguration(random);
  const cluster = new ServerCluster(configuration, random.fork(), print);
  const stage = new Stage(cluster, configuration, random.fork(), [], true);
  const { machines, scheduler, trace, violations } = cluster.small;
  const memoryBytesMax = random.pick(Object.values(CACHE_BYTES));
  trace.line('run', `cache ${memoryBytesMax}, ${describeConfiguration(configuration)}`);
  for (const machine of machines) {
    machine.options = { ...machine.options, memoryBytesMax };
    machine.start();
  }
  let isOver = false;
  void play(stage)
    .catch((error) => stage.report(error instanceof Error ? error.message : `${error}`))
    .finally(() => {
      isOver = true;
    });
  await scheduler.run(RUN_US_MAX, () => {
    if (random.chance(VERIFY_CHANCE))
      for (const error of indexErrors(stage, random.pick(cluster.small.machines))) stage.report(error);
    return isOver || violations.length > 0;
  });
  return isOver || violations.length > 0 ? violations : ['the run has not ended'];
}

async function play(stage: Stage): Promise<void> {
  const { cluster, random } = stage;
  await stage.until(() => cluster.isHealthy);
  let isWriting = true;
  const keys = stage.someOf(KEYS).concat(random.pick(KEYS), random.pick(KEYS));
  const writers = Array.from({ length: WRITERS }, async () => {
    while (isWriting) {
      await send(stage, Array.from({ length: random.between(1, 4) }, () => randomWrite(random, keys)).flat());
      await stage.sleep(random.below(random.pick([5, 300]) * MS));
    }
  });
  await stage.sleep(random.below(200 * MS));
  await send(stage, DEFINITIONS);
  for (let left = random.between(1, 3); left > 0; left--) {
    const [name, event] = random.pick(Object.entries(EVENTS));
    cluster.small.trace.line('run', name);
    await event(stage, random.pick(cluster.small.machines));
    await stage.until(() => cluster.small.machines.every((machine) => cluster.serverOn(machine) !== undefined));
    await stage.sleep(random.below(random.pick([1, 500]) * MS));
  }
  // Without later writes, the conflicts are still there at the end.
  const partition = random.chance(0.5) ? EVENTS.partition(stage, cluster.small.machines[0]) : undefined;
  if (partition !== undefined) await stage.sleep((PARTITION_MS - 100) * MS);
  isWriting = false;
  await partition;
  await Promise.all(writers);
  await checkAtRest(stage);
}

async function checkAtRest(stage: Stage): Promise<void> {
  const { cluster } = stage;
  const { machines } = cluster.small;
  await stage.until(() => cluster.isHealthy);
  await stage.sleep((SHORT_TTL_MS_MAX + SKEW_MS) * MS);
  await send(stage, DEFINITIONS);
  await cluster.repair();
  const client = connect(stage, stage.random.pick(machines));
  if (client === undefined) throw new Error('a node has not returned');
  await stage.until(() => machines.every((machine) => indexesOn(stage, machine).statistics().building === 0));
  const checks = [await observeIndex(stage, 'hashes'), await observeIndex(stage, 'json')];
  for (const { node } of machines) node?.replica.setMemoryLimit(CACHE_BYTES.large);
  for (const check of checks) await check(client);
  for (const error of machines.flatMap((machine) => indexErrors(stage, machine))) stage.report(error);
}

/** Any reply is acceptable. */
function connect({ cluster }: Stage, machine: Machine): Client | undefined {
  const server = cluster.serverOn(machine);
  const { scheduler, trace } = cluster.small;
  return (
    server &&
    new Client(scheduler, server, ({ command, raw }) =>
      trace.line(machine.host, `${command.slice(0, 9).join(' ')}: ${`${raw}`.slice(0, 80)}`),
    )
  );
}

async function send(stage: Stage, commands: readonly Command[], machine?: Machine): Promise<void> {
  const client = connect(stage, machine ?? stage.random.pick(stage.cluster.small.machines));
  await client?.pipeline(commands);
  client?.close();
}
