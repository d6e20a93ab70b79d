/** Two sides that write the same keys: linked sites, or the parts of a partitioned cluster. */

import { type Address, isElement } from '../../../cluster/ring/address.js';
import { isCaughtUp } from '../checkers/leaks.js';
import { Scenario } from '../fixtures/scenario.js';
import type { Side } from '../merging/sides.js';
import { FOREVER_MS, holdBack, LOGGED, sitesOf } from '../sites/linked-sites.js';
import { LINK_PORT } from '../world/cluster.js';
import { Prng } from '../world/prng.js';
import { ROUND_TRIP_MS, WideArea } from '../world/wide-area.js';

const POLL_MS = 20;
const TIMEOUT_MS = 60_000;

/** A key's own row, its elements, or any part of them may arrive last. */
const LATE_ROWS: readonly ((address: Address) => boolean)[] = [
  () => false,
  (address) => isElement(address),
  (address) => !isElement(address),
  (address) => isElement(address) && address.key.charCodeAt(address.key.length - 1) % 2 === 0,
];

export interface World {
  readonly sides: readonly Side[];
  /** See `Timeline`. */
  readonly linkMs: number | undefined;
  /** How long the nodes may take to notice a cut. Sites always expect one. */
  readonly detectionMs: number;
  cut(random: Prng): void;
  /** Resolves when rows may begin to cross. Some of them may be held back until `release`. */
  heal(random: Prng): Promise<void>;
  release(): void;
  /** Ends all faults, and resolves when every side has all acknowledged writes. */
  sync(): Promise<void>;
}

export interface WorldOptions {
  readonly seed: number;
  readonly smallElementsMax: number;
  readonly print?: ((line: string) => void) | undefined;
}

export async function twoSites(
  nodes: readonly number[],
  { seed, smallElementsMax, print }: WorldOptions,
): Promise<World> {
  const area = new WideArea(seed, print);
  const setup = { ...LOGGED, smallElementsMax, partitionCount: 8 };
  const sites = [
    await area.add('a', { ...setup, nodes: nodes[0] }),
    await area.add('b', { ...setup, nodes: nodes[1] }),
  ];
  const [a, b] = sites;
  await until(a, 'the keys to be counted', () =>
    [...a.machines, ...b.machines].every(({ node }) => node?.replica.warm),
  );
  const linked = await waitFor(a, 'the link', sitesOf(b).add({ host: a.node(1).host, port: LINK_PORT }, false));
  if (typeof linked === 'string') throw new Error(linked);
  let release: (() => void) | undefined;
  return {
    sides: sites.map((scenario) => ({ scenario, machines: scenario.machines })),
    linkMs: ROUND_TRIP_MS.min / 2,
    detectionMs: 0,
    cut(random) {
      if (random.chance(0.25)) area.cut(a, b, FOREVER_MS);
      else for (const one of a.machines) for (const other of b.machines) a.cut(one, other);
    },
    async heal(random) {
      release = holdBack(random.pick(LATE_ROWS));
      for (const { small } of sites) small.endFaults();
      await until(a, 'the link', () =>
        sites.every(({ machines }) => machines.some(({ node }) => node?.sites?.status()[0].state !== 'down')),
      );
    },
    release() {
      release?.();
      release = undefined;
    },
    async sync() {
      for (const site of sites) await recover(site);
      // The second round carries what the leaders have written on receiving the first.
      for (let round = 0; round < 2; round++)
        await waitFor(
          a,
          'the sites to catch up',
          Promise.all(sites.map((site) => sitesOf(site).waitForSites(1, 2 * TIMEOUT_MS))),
        );
    },
  };
}

/** Four nodes with the default quorums, so that both halves can write every key. */
export async function oneCluster({ seed, smallElementsMax, print }: WorldOptions): Promise<World> {
  const scenario = await Scenario.begin(LOGGED.keyspaces, 4, { smallElementsMax, print, random: new Prng(seed) });
  const { machines } = scenario;
  const sides = [machines.slice(0, 2), machines.slice(2)].map((some) => ({ scenario, machines: some }));
  await recover(scenario);
  return {
    sides,
    linkMs: undefined,
    detectionMs: 2_000,
    cut() {
      for (const one of sides[0].machines) for (const other of sides[1].machines) scenario.cut(one, other);
    },
    heal: async () => scenario.heal(),
    release: () => undefined,
    sync: () => recover(scenario),
  };
}

async function recover(scenario: Scenario): Promise<void> {
  const { small, machines } = scenario;
  small.endFaults();
  await until(
    scenario,
    'all nodes to catch up',
    () =>
      small.cluster.isFullyConnected() && machines.every((each) => isCaughtUp(each) && each.node?.hints.count === 0),
  );
}

/** `Scenario.until` polls so often that it would take most of a run's CPU time. */
export async function until(scenario: Scenario, what: string, isDone: () => boolean): Promise<void> {
  for (let waitedMs = 0; !isDone(); waitedMs += POLL_MS) {
    if (waitedMs >= TIMEOUT_MS) throw new Error(`timed out waiting for ${what}`);
    await scenario.advance(POLL_MS);
  }
}

async function waitFor<T>(scenario: Scenario, what: string, promise: Promise<T>): Promise<T> {
  let isOver = false;
  void Promise.allSettled([promise]).then(() => {
    isOver = true;
  });
  await until(scenario, what, () => isOver);
  return promise;
}
