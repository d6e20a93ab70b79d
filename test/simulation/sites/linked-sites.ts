/** Builds and inspects linked sites in the simulator. Checks throw, so that a mutation test can expect them to fail. */

import assert from 'node:assert/strict';
import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { Receiver } from '../../../cluster/sites/receiver.js';
import type { Sites } from '../../../cluster/sites/sites.js';
import { siblingsIn } from '../../../cluster/versioning/codec.js';
import { joinBytes, versionFingerprint, withoutTrailer } from '../../../cluster/versioning/encoded.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import type { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { LINK_PORT } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { type SiteSetup, WideArea } from '../world/wide-area.js';

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
export const FOREVER_MS = 30 * DAY_MS;
export const SINGLE = { nodes: 1 };
export const LOGGED = { keyspaces: [{ ...ROW, durability: 'log' }] } as const;

export function nodeOf(site: Scenario): ClusterNode {
  const node = site.machines.find((machine) => machine.node)?.node;
  assert(node !== undefined, 'the site is down');
  return node;
}

export function sitesOf(site: Scenario): Sites {
  const { sites } = nodeOf(site);
  assert(sites !== undefined);
  return sites;
}

/** Runs a command, given as one line, at the first running node. */
export function send(site: Scenario, line: string): Promise<string> {
  return site.run(site.machines.find(({ node }) => node) ?? site.node(1), ...line.split(' '));
}

export async function expectAt(sites: readonly Scenario[], line: string, reply: string | RegExp): Promise<void> {
  for (const site of sites) {
    const [actual, where] = [await send(site, line), `${line} at ${site.node(1).host}`];
    if (typeof reply === 'string') assert.equal(actual, reply, where);
    else assert.match(actual, reply, where);
  }
}

/** Resolves to the reason for a refusal. */
export async function tryLink(joiner: Scenario, to: Scenario, merges = false): Promise<string | undefined> {
  await joiner.advance(500);
  const result = await joiner.waitFor(sitesOf(joiner).add({ host: to.node(1).host, port: LINK_PORT }, merges));
  return typeof result === 'string' ? result : undefined;
}

/** Starts the sites a, b, c, … and links each to the previous one. */
export async function linkedSites(setups: readonly SiteSetup[], seed = 1): Promise<[WideArea, ...Scenario[]]> {
  const area = new WideArea(seed);
  const sites: Scenario[] = [];
  for (const [at, setup] of setups.entries()) {
    sites.push(await area.add('abcdefgh'[at], setup));
    if (at > 0) assert.equal(await tryLink(sites[at], sites[at - 1]), undefined);
    await caughtUp(...sites);
  }
  return [area, ...sites];
}

/** Waits until each site reports that the others have its writes. */
export async function caughtUp(...sites: readonly Scenario[]): Promise<void> {
  const others = sites.length - 1;
  const counts = await sites[0].waitFor(Promise.all(sites.map((site) => sitesOf(site).waitForSites(others, 50_000))));
  assert(
    counts.every((count) => count >= others),
    `not caught up: ${JSON.stringify(sites.map((site) => sitesOf(site).status()))}`,
  );
}

/** The site's rows, each merged over its running replicas. */
export async function rowsAt(site: Scenario): Promise<Map<string, Buffer>> {
  const rows = new Map<string, Buffer>();
  const scans = site.machines.flatMap(({ node }) =>
    Array.from({ length: node?.routes.partitionCount ?? 0 }, (_, partition) =>
      node?.replica.scans.scanPartition(partition as Partition, (scanned) => {
        for (const { address, record } of scanned) {
          const object = withoutTrailer(record);
          rows.set(address.name, joinBytes(rows.get(address.name) ?? object, object));
        }
        return true;
      }),
    ),
  );
  await site.waitFor(Promise.all(scans));
  return rows;
}

/** Once the sites report that they have caught up, their rows must be equal without any further wait. */
export function converge(...sites: readonly Scenario[]): Promise<void> {
  return compareRows(sites, () => false);
}

/** Like `converge`, after reaping. A comparison may have copied some tombstones back (`cluster/sites/README.md`). */
export function convergeExceptReaped(...sites: readonly Scenario[]): Promise<void> {
  const isReapable = (row: Buffer): boolean =>
    siblingsIn(row).every(({ tombstone, dot }) => tombstone && dot.counter / COUNTERS_PER_MS < sites[0].nowMs - DAY_MS);
  return compareRows(sites, isReapable);
}

async function compareRows(sites: readonly Scenario[], mayBeMissing: (row: Buffer) => boolean): Promise<void> {
  await caughtUp(...sites);
  const first = await rowsAt(sites[0]);
  for (const site of sites.slice(1)) {
    const rows = await rowsAt(site);
    const differing = [...new Set([...first.keys(), ...rows.keys()])].flatMap((name) => {
      const [ours, theirs] = [first.get(name), rows.get(name)];
      const isSame =
        ours && theirs
          ? versionFingerprint(ours) === versionFingerprint(theirs)
          : [ours, theirs].some((row) => row && mayBeMissing(row));
      return isSame ? [] : `${JSON.stringify(name)}: ${describeRow(ours)} and ${describeRow(theirs)}`;
    });
    assert(
      differing.length === 0,
      `at ${site.nowMs}, ${site.node(1).host} differs in\n${differing.slice(0, 20).join('\n')}`,
    );
  }
}

function describeRow(row: Buffer | undefined): string {
  const siblings = row === undefined ? [] : siblingsIn(row);
  return `[${siblings.map(({ dot, tombstone }) => `${tombstone ? 'tombstone' : 'value'} ${dot.actor}:${dot.counter}`)}]`;
}

export async function restartAll(
  site: Scenario,
  whileDown: (machine: Machine, at: number) => void = () => undefined,
): Promise<void> {
  for (const machine of site.machines) machine.crash('process');
  site.machines.forEach(whileDown);
  await site.small.open();
}

export function flushAll(site: Scenario): Promise<Failure | undefined> {
  return sitesOf(site).atAllSites(async () => {
    const outcome = await nodeOf(site).databases.flush([DB]);
    return typeof outcome === 'number' ? undefined : outcome;
  });
}

export function rowsSent(...sites: readonly Scenario[]): number {
  const links = sites.flatMap(({ machines }) => machines.flatMap(({ node }) => node?.sites?.status() ?? []));
  return links.reduce((sum, link) => sum + link.rowsSent, 0);
}

/** Until the returned function is called, links refuse the matching rows and deliver the others. */
export function holdBack(matches: (address: Address) => boolean): () => void {
  const original = Receiver.prototype.merge;
  Receiver.prototype.merge = async function (rows, from) {
    const refused = await original.call(
      this,
      rows.filter(({ address }) => !matches(address)),
      from,
    );
    return [...refused, ...rows.map(({ address }) => address).filter(matches)];
  };
  return () => {
    Receiver.prototype.merge = original;
  };
}

export async function passDays(area: WideArea, site: Scenario, days: number): Promise<void> {
  for (let day = 0; day < days; day++) {
    await area.skip(DAY_MS + HOUR_MS);
    await site.advance(10_000);
  }
}

export const reap = (site: Scenario) => site.waitFor(nodeOf(site).reaper.scan());

export function moveHome(
  at: Scenario,
  prefix: string,
  name: string | undefined,
  isForced = false,
): Promise<string | undefined> {
  return at.waitFor(sitesOf(at).moveHome(prefix, name, isForced));
}
