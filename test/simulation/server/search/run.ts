/** One run that checks searches against the pure evaluator, while clients write and the cluster suffers. */
import { VERSION_MAX } from '../../../../cluster/wire/versions.js';
import type { Server } from '../../../../server/commands/server.js';
import { newSearchPaths } from '../../../../server/search/coordination/counters.js';
import { JOB_IDLE_MS, type SearchThresholds } from '../../../../server/search/coordination/limits.js';
import { strictProblems } from '../../strict/strict.js';
import { Prng } from '../../world/prng.js';
import { WideArea } from '../../world/wide-area.js';
import type { Reply } from '../client.js';
import { type Configuration, drawConfiguration } from '../configuration.js';
import { indexErrors } from '../feed/inspect.js';
import { isCausedByFault, replyViolation } from '../reply-checker.js';
import { type RunOptions, runWorkloads, type ServerResult } from '../run-workloads.js';
import { ServerCluster } from '../server-cluster.js';
import { Stage } from '../stage.js';
import { defined, SearchChecker } from './checker.js';
import { SearchClients } from './clients.js';
import { FAULT_EVENTS, HEALTHY_EVENTS, MEMBERSHIP_EVENTS, REPLICATION_US, rowsOf, type SearchEvent } from './events.js';
import { Model } from './model.js';
import { drawSchema, PREFIX } from './random-requests.js';
import { linkSecondSite } from './two-sites.js';

const STRICT_PREFIX = `${PREFIX}s:`;
const SECOND_PREFIX = `${PREFIX}c:`;
const SMALL_THRESHOLDS: Readonly<Record<keyof SearchThresholds, readonly number[]>> = {
  listedEntriesMax: [1, 2],
  rangesPerRoundMax: [1, 3],
  differencesBeforeSurvey: [0, 2],
  differingKeysMax: [2, 6],
  spareHitsMax: [0, 1],
  pieceBytes: [100, 400],
  spreadCostMin: [0],
  listedKeys: [1, 5],
};
/** The kinds of run, each as often as its weight. */
const KINDS: readonly string[] = [
  'join',
  'leave',
  'site',
  ...new Array(10).fill('fault'),
  ...new Array(12).fill('healthy'),
];

function drawSettings(random: Prng, kind: string): Configuration {
  const drawn = drawConfiguration(random, kind === 'leave' ? random.between(4, 5) : undefined);
  const { keyspace, nodes } = drawn;
  const overlapping = (n: number, r: number, w: number) => ({
    n,
    w,
    r: random.chance(0.9) ? Math.max(r, n - w + 1) : r,
  });
  const second = random.pick(['none', 'none', 'none', 'none', 'strict', 'other']);
  const n = random.between(1, Math.min(nodes, 5));
  const other = { ...keyspace, prefix: SECOND_PREFIX, ...overlapping(n, 1, (n >> 1) + 1) };
  return {
    ...drawn,
    keyspace: { ...keyspace, ...overlapping(keyspace.n, keyspace.r, keyspace.w) },
    ...(second === 'other' && { cacheKeyspace: other }),
    ...(second === 'strict' && kind !== 'site' && { strictPrefix: STRICT_PREFIX }),
    isElastic: kind in MEMBERSHIP_EVENTS,
    origins: nodes,
    // A cluster starts sooner with a high rate. With a low one, a node that returns lacks writes for longer.
    backgroundRate: kind === 'fault' ? drawn.backgroundRate : 50_000,
    partitionCount: Math.min(drawn.partitionCount, 16),
    slowChance: random.pick([0, 0.1, 0.3]),
    protocolVersionMax: VERSION_MAX,
    hasRestrictedUser: false,
  };
}

/** Some keys share a partition, and some are not indexed. */
function drawKeys(random: Prng, { strictPrefix, cacheKeyspace }: Configuration): string[] {
  const special = [strictPrefix ?? cacheKeyspace?.prefix ?? PREFIX];
  const prefixes = [PREFIX, PREFIX, PREFIX, `${PREFIX}{tag}`, `${PREFIX}{tag}`, ...special, ...special];
  const count = random.pick([6, 12, 12, 30]);
  return Array.from({ length: count }, (_, at) => `${at === 2 ? 'other:' : random.pick(prefixes)}${at}`);
}

/** Whether a search needs no fallback while one node is down. */
function sparesNode(configuration: Configuration): boolean {
  const { nodes, strictPrefix } = configuration;
  return rowsOf(configuration).every(({ n, r, w }) => n > r && w > 1) && (strictPrefix === undefined || nodes > 2);
}

function errorViolation(stage: Stage, reply: Reply): string | undefined {
  const faults = stage.faultsSince(reply.sentUs);
  const mayFail = stage.excuses !== undefined || (faults.length > 0 && !sparesNode(stage.configuration));
  return mayFail && isCausedByFault(reply) ? undefined : replyViolation(reply, faults, stage.configuration);
}

async function finalViolations(stage: Stage): Promise<string[]> {
  const { cluster } = stage;
  const servers = cluster.small.machines.flatMap((machine) => cluster.serverOn(machine) ?? []);
  const isIdle = (): boolean => servers.every(({ server }) => server.search.coordinator.inProgress === 0);
  await stage.until(isIdle, 2_000 * JOB_IDLE_MS);
  const errors = servers.flatMap(({ machine }) => indexErrors(stage, machine));
  return isIdle() ? errors : ['leak: a search or a step has not ended', ...errors];
}

export async function simulateSearch({ seed, print }: RunOptions): Promise<ServerResult> {
  const random = new Prng(seed);
  const kind = random.pick(KINDS);
  const network = kind === 'site' ? new WideArea(seed, print).network : undefined;
  const configuration = { ...drawSettings(random, kind), ...(network && { site: { name: 'a', network } }) };
  const events: SearchEvent[] = [random.pick(HEALTHY_EVENTS)];
  if (kind === 'join' || kind === 'leave') events.push(MEMBERSHIP_EVENTS[kind]);
  if (kind === 'fault') events.splice(random.below(2), 0, random.pick(FAULT_EVENTS));
  if (kind === 'healthy') events.push(random.pick(HEALTHY_EVENTS));
  const smallShare = random.pick([0, 0.5, 1]);
  const small = Object.entries(SMALL_THRESHOLDS).filter(() => random.chance(smallShare));
  const thresholds = Object.fromEntries(small.map(([name, values]) => [name, random.pick(values)]));
  const servers: Server[] = [];
  const onServer = (server: Server): void => {
    servers.push(server);
    Object.assign(server.search.coordinator.thresholds, thresholds);
  };
  const schema = defined(drawSchema(random, random.pick(['hash', 'hash', 'json'])));
  const names = [...events.map(({ name }) => name), ...(network ? ['second site'] : [])];
  const title = `${names.join(', ')}; ${JSON.stringify(thresholds)}; ${schema.args.join(' ')}`;
  const paths: Record<string, number> = { ...newSearchPaths(), refill: 0 };

  const play = async (stage: Stage): Promise<void> => {
    const { cluster } = stage;
    const model = new Model(drawKeys(random, configuration), () => stage.nowUs, configuration.clockReadUs ? 12 : 3);
    const checker = new SearchChecker(model, schema);
    const clientsOn = (site: Stage) => new SearchClients(site, model, checker, (reply) => errorViolation(site, reply));
    const clients = clientsOn(stage);
    const isFresh = rowsOf(configuration).every(({ n, r, w }) => r + w > n);
    const run = async (event: SearchEvent): Promise<void> => {
      if (configuration.strictPrefix) await stage.until(() => strictProblems(cluster.small).length === 0);
      cluster.small.trace.line('run', `${event.name} begins`);
      if (!isFresh) model.disorder(0);
      await event(clients);
      if (!model.isOrdered || model.keys.some((key) => !model.isFree(key))) await stage.sleep(REPLICATION_US);
      model.reorder();
      await clients.settle();
      await clients.search(cluster.small.machines, 2);
    };
    const load = async (): Promise<void> => {
      const steps = [() => clients.create(stage.origins), () => clients.load()];
      for (const step of random.chance(0.5) ? steps : steps.reverse()) await step();
      await clients.search(stage.origins, 1);
    };
    for (const event of [load, ...events]) await run(event);
    const stages = [stage];
    if (network !== undefined) {
      const remote = { ...configuration, site: { name: 'b', network } };
      network.setDistance('a', 'b', random.pick([1_000, 20_000]));
      stages.push(new Stage(new ServerCluster(remote, random.fork(), print, onServer), remote, random.fork(), []));
      await linkSecondSite(clients, clientsOn(stages[1]));
    }
    const found = [...checker.violations(), ...(await Promise.all(stages.map(finalViolations))).flat()];
    for (const violation of found) stage.report(violation);
    Object.assign(paths, checker.paths);
  };

  const plan = { random, configuration, faults: [], workloads: [], title, print, onServer };
  const result = await runWorkloads({ ...plan, verifiesOnlyAtEnd: true }, play);
  for (const { coordinator } of servers.map(({ search }) => search)) {
    for (const [name, count] of Object.entries(coordinator.paths)) paths[name] += count;
    paths.refill += coordinator.counters.refills;
  }
  return { ...result, paths };
}
