/**
 * One run that checks that a healthy cluster behaves as one Redis. Links have uneven delays, and stall all the time.
 */
import { VERSION_MAX } from '../../../../cluster/wire/versions.js';
import type { SimulationOptions } from '../../random/simulation.js';
import { Prng } from '../../world/prng.js';
import { type Configuration, drawConfiguration } from '../configuration.js';
import { type Burst, drawFaults, injectFault, stallLink } from '../faults.js';
import { type CreateWorkload, runWorkloads, type ServerResult } from '../run-workloads.js';
import type { Stage } from '../stage.js';
import { blockedClients } from '../workloads/blocked-clients.js';
import { caching } from '../workloads/caching.js';
import { contextWrites } from '../workloads/context-writes.js';
import { EVENT_CLASSES } from '../workloads/expiry-events.js';
import { failFocusAtWork } from '../workloads/failing-leaders.js';
import { heldKeys } from '../workloads/held-keys.js';
import { fullOrder, histories, polledKeys } from '../workloads/histories.js';
import { locks } from '../workloads/locks.js';
import { messages } from '../workloads/messages.js';
import { ownWrites } from '../workloads/own-writes.js';
import { patchedHashes } from '../workloads/patched-hashes.js';
import { readChains, withFiveReplicas } from '../workloads/read-chains.js';
import { consumerGroups, workerPools } from '../workloads/worker-pools.js';
import { claimPrefix } from './claim.js';
import { convertDuring, drawPlacement } from './conversion.js';
import { joinDuring } from './join.js';
import { changeShare, withCacheKeyspace } from './share.js';
import { drawSoloRun, faultsOf, SOLO_RUNS } from './solo-runs.js';

/** Each workload with its weight. `--workload` takes the name of its function. */
const WEIGHTS: readonly (readonly [CreateWorkload, number])[] = [
  [histories, 7],
  [polledKeys, 2],
  [fullOrder, 2],
  [workerPools, 1],
  [consumerGroups, 1],
  [locks, 1],
  [contextWrites, 1],
  [caching, 1],
  [messages, 2],
  [readChains, 2],
  [patchedHashes, 2],
  [ownWrites, 2],
  [heldKeys, 1],
];
const WORKLOADS = WEIGHTS.flatMap(([create, weight]) => Array.from({ length: weight }, () => create));
export const ORDER_WORKLOADS = new Map(
  [...WORKLOADS, ...SOLO_RUNS.map(({ create }) => create)].map((create) => [create.name, create]),
);

/** What happens in the middle of a run. A join or a fault makes it several times as expensive. */
const DRAWN_EVENTS = ['nothing', 'join', 'fault', 'claim', 'share'];
export const ORDER_EVENTS = [...DRAWN_EVENTS, 'conversion'];
const EVENTS = [
  ...DRAWN_EVENTS,
  'claim',
  'claim',
  'fault',
  'share',
  'share',
  ...Array.from({ length: 17 }, () => 'nothing'),
];
const NODE_COUNTS = [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 5, 5, 5, 6, 7];
const DISTANCES_US = [0, 0, 500, 3_000];

export function simulateOrder({
  seed,
  print,
  orderWorkload,
  orderEvent,
}: Pick<SimulationOptions, 'seed' | 'print' | 'orderWorkload' | 'orderEvent'>): Promise<ServerResult> {
  const random = new Prng(seed);
  const drawnEvent = random.pick(EVENTS);
  const solo = drawSoloRun(seed, orderWorkload);
  const placement = drawPlacement(seed);
  const converts = orderEvent === undefined ? placement.converts && solo === undefined : orderEvent === 'conversion';
  const besidesConversion = converts ? random.pick(solo ? ['nothing'] : ['nothing', 'fault', 'fault']) : undefined;
  const event = besidesConversion ?? orderEvent ?? (solo?.faults?.length ? 'fault' : drawnEvent);
  const scheme = converts ? 'scattered' : placement.scheme;
  const quorums = {
    ...drawOverlappingQuorums(random, converts ? NODE_COUNTS.filter((count) => count > 3) : NODE_COUNTS),
    scheme,
  };
  const overlapping = { ...quorums, ...solo?.settings?.(quorums), isElastic: event === 'join' || converts };
  const drawnFaults = drawFaults(random, overlapping, event === 'fault' ? 1 : 0);
  const faults = faultsOf(solo, drawnFaults, random);
  const drawn = [...new Set([random.pick(WORKLOADS), random.pick(WORKLOADS)])];
  const chosen = solo?.create ?? ORDER_WORKLOADS.get(orderWorkload ?? '');
  const workloads = (chosen ? [chosen] : drawn).map((create) =>
    suitedTo(converts && event === 'nothing' ? 'conversion' : event, create),
  );
  const replicated = workloads.includes(readChains) ? withFiveReplicas(overlapping) : overlapping;
  const configuration = event === 'share' ? withCacheKeyspace(random, replicated) : replicated;
  return runWorkloads({ random, configuration, faults, workloads, print }, async (stage, burst) => {
    stage.movesLeaders = converts || (event !== 'nothing' && event !== 'fault');
    if (random.chance(0.5)) spreadMachines(stage);
    if (random.chance(0.15)) await enableEvents(stage);
    if (solo && faults.length > 0) return failFocusAtWork(stage, faults[0], burst);
    const stalledBurst: Burst = (machines) => withStalls(stage, burst(machines));
    await Promise.all([stalledBurst(), event === 'claim' && claimPrefix(stage)]);
    if (event === 'join') await joinDuring(stage, stalledBurst);
    if (event === 'share') await changeShare(stage, stalledBurst);
    const injectFaults = async (): Promise<void> => {
      for (const kind of faults) await injectFault(stage, kind, burst);
    };
    await (converts ? convertDuring(stage, faults.length > 0 ? burst : stalledBurst, injectFaults) : injectFaults());
    if (converts || event === 'join' || event === 'fault' || random.chance(0.25)) await stalledBurst();
  });
}

/** Pools assume that nothing fails, and the bound on waiting that no leader changes. */
function suitedTo(event: string, create: CreateWorkload): CreateWorkload {
  if (event === 'fault' && [workerPools, consumerGroups].includes(create)) return blockedClients;
  return event !== 'nothing' && create === heldKeys ? locks : create;
}

function drawOverlappingQuorums(random: Prng, nodeCounts: readonly number[]): Configuration {
  const drawn = drawConfiguration(random, random.pick(nodeCounts));
  const { n, r, w } = drawn.keyspace;
  return {
    ...drawn,
    keyspace: { ...drawn.keyspace, r: Math.max(r, n - w + 1) },
    slowChance: random.pick([0, 0.1, 0.2, 0.3]),
    // A cluster starts sooner with these two.
    backgroundRate: 50_000,
    partitionCount: Math.min(drawn.partitionCount, 16),
    origins: drawn.nodes,
    protocolVersionMax: VERSION_MAX,
    hasRestrictedUser: random.chance(0.5),
    stallUsMax: random.pick([0, 0, 4_000, 10_000, 20_000]),
  };
}

/** Commands take other paths while keyspace events are on. */
async function enableEvents(stage: Stage): Promise<void> {
  for (const machine of stage.origins) {
    const client = await stage.connect([machine]);
    await client.call('CONFIG', 'SET', 'notify-keyspace-events', EVENT_CLASSES);
    await client.call('SUBSCRIBE', '__keyspace@0__:unused');
  }
}

function spreadMachines({ random, cluster }: Stage): void {
  const { network, machines } = cluster.small.cluster;
  for (const [at, { host }] of machines.entries()) {
    for (const other of machines.slice(0, at)) network.setDistance(host, other.host, random.pick(DISTANCES_US));
  }
}

/** Keeps about a fifth of the links stalled until `work` is done. */
async function withStalls(stage: Stage, work: Promise<unknown>): Promise<void> {
  const { nodes, stallUsMax } = stage.configuration;
  const done = work.then(() => true);
  while (stallUsMax > 0 && !(await stage.within(stallUsMax / 2, done))) {
    for (let left = nodes ** 2 / 5; left > 0; left--) stallLink(stage);
  }
  await done;
}
