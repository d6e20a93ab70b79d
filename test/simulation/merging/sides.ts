/** Sets up concurrent writers: linked sites, or the two sides of a network partition. */
import { addTo } from '../../../cluster/bytes/add-to.js';
import type { FinalRow } from '../../../cluster/quorum/write-all.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { LOG } from '../../../cluster/storage/cache/waiters.js';
import { withoutTrailer } from '../../../cluster/versioning/encoded.js';
import { IGNORE_RESULT } from '../../../cluster/wire/ignore-result.js';
import { isCaughtUp } from '../checkers/leaks.js';
import { Scenario } from '../fixtures/scenario.js';
import {
  caughtUp,
  DAY_MS,
  FOREVER_MS,
  HOUR_MS,
  LOGGED,
  linkedSites,
  nodeOf,
  restartAll,
  SINGLE,
} from '../sites/linked-sites.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

/** Long enough for the nodes of a cluster to elect leaders on each side. */
const FAILOVER_MS = 4_000;

export interface Side {
  readonly scenario: Scenario;
  readonly machines: readonly Machine[];
}

export interface Sides {
  readonly sides: readonly Side[];
  /** Whether the sides can be given each other's rows while they are cut. */
  readonly canDeliver: boolean;
  /** Whether every side has a replica of the key. */
  shares(key: string): boolean;
  cut(): Promise<void>;
  /** Resolves when every side has all writes. */
  heal(): Promise<void>;
  /** Restarts nodes or lets a day pass, while the sides are not cut. */
  age(random: Prng): Promise<void>;
}

export async function linkedSides(seed: number, count: number, smallElementsMax: number): Promise<Sides> {
  const [area, ...sites] = await linkedSites(
    Array.from({ length: count }, () => ({ ...SINGLE, ...LOGGED, smallElementsMax })),
    seed,
  );
  return {
    sides: sites.map((scenario) => ({ scenario, machines: scenario.machines })),
    canDeliver: true,
    shares: () => true,
    async cut() {
      for (const [at, site] of sites.entries())
        for (const other of sites.slice(0, at)) area.cut(site, other, FOREVER_MS);
    },
    async heal() {
      sites[0].heal();
      // The second round carries what the leaders have written on receiving the first.
      for (let round = 0; round < 2; round++) await caughtUp(...sites);
    },
    async age(random) {
      if (random.chance(0.3)) await area.skip(DAY_MS + HOUR_MS);
      else await restartAll(random.pick(sites));
      await caughtUp(...sites);
    },
  };
}

/** Five nodes with the default quorums, cut into three and two. */
export async function clusterSides(seed: number, smallElementsMax: number): Promise<Sides> {
  const scenario = await Scenario.begin(LOGGED.keyspaces, 5, {
    smallElementsMax,
    partitionCount: 32,
    random: new Prng(seed),
  });
  const { machines } = scenario;
  const sides = [machines.slice(0, 3), machines.slice(3)].map((some) => ({ scenario, machines: some }));
  const recover = async (): Promise<void> => {
    await scenario.small.recover(0);
    await scenario.until('all nodes to catch up', () =>
      machines.every((each) => isCaughtUp(each) && each.node?.hints.count === 0),
    );
  };
  await recover();
  return {
    sides,
    canDeliver: false,
    shares: (key) =>
      sides.every((side) => scenario.primariesOf(key).some((primary) => side.machines.includes(primary))),
    async cut() {
      await scenario.advance(100);
      for (const one of sides[0].machines) for (const other of sides[1].machines) scenario.cut(one, other);
      await scenario.advance(FAILOVER_MS);
    },
    heal: recover,
    async age(random) {
      random.pick(machines).crash('process');
      await recover();
    },
  };
}

/** A single-node site's rows, by the key that they belong to. */
export async function rowsByKey({ scenario }: Side): Promise<Map<string, FinalRow[]>> {
  const { replica, routes } = nodeOf(scenario);
  const rows = new Map<string, FinalRow[]>();
  const scans = Array.from({ length: routes.partitionCount }, (_, partition) =>
    replica.scans.scanPartition(partition as Partition, (scanned) => {
      for (const { address, record } of scanned)
        addTo(rows, address.owner.key, { address, object: Buffer.from(withoutTrailer(record)) });
      return true;
    }),
  );
  await scenario.waitFor(Promise.all(scans));
  return rows;
}

/** Merges rows into a single-node site, as its link would. */
export function deliver({ scenario }: Side, rows: readonly FinalRow[]): void {
  for (const { address, object } of rows) nodeOf(scenario).replica.merge(address, object, LOG, IGNORE_RESULT);
}
