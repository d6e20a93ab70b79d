/** A second site is linked. Both write the same keys, and once they have merged, both must find the same documents. */
import assert from 'node:assert/strict';
import type { Sites } from '../../../../cluster/sites/sites.js';
import { siblingsIn } from '../../../../cluster/versioning/codec.js';
import { isCollectionPart } from '../../../../cluster/versioning/merging/collection-parts.js';
import { asPart } from '../../../../cluster/versioning/merging/parts.js';
import { LINK_PORT } from '../../world/cluster.js';
import type { Stage } from '../stage.js';
import type { SearchClients } from './clients.js';
import { REPLICATION_US } from './events.js';
import { INDEX } from './random-requests.js';

const WAIT_MS = 30_000;

function sitesOf({ cluster }: Stage): Sites {
  const sites = cluster.small.machines[0].node?.sites;
  assert(sites !== undefined);
  return sites;
}

/**
 * After a conflict with a string, elements can return when a leader first opens the key (`conflicts.md`, "Limits"). That
 * is a write, which the model must see at both sites.
 */
async function openTypeConflicts({ model, stage }: SearchClients): Promise<void> {
  const { cluster, machines } = stage.cluster.small;
  const conflicts = model.keys.filter((key) =>
    machines.some((machine) => {
      const record = cluster.recordInMemory(machine, key);
      return record && new Set(siblingsIn(record).map(asPart).map(isCollectionPart)).size > 1;
    }),
  );
  if (conflicts.length === 0) return;
  const client = await stage.connect(stage.origins);
  await client.pipeline(conflicts.map((key) => ['HLEN', key]));
  client.close();
}

export async function linkSecondSite(first: SearchClients, second: SearchClients): Promise<void> {
  const both = [first, second];
  const { model, stage } = first;
  const { cluster } = second.stage;
  const catchUp = async (): Promise<void> => {
    await Promise.all(both.map((site) => sitesOf(site.stage).waitForSites(1, WAIT_MS)));
    await stage.sleep(REPLICATION_US);
  };
  for (const machine of cluster.small.machines) machine.start();
  await stage.until(() => cluster.isHealthy);
  for (;;) {
    const link = await sitesOf(second.stage).add(
      { host: stage.cluster.small.machines[0].host, port: LINK_PORT },
      false,
    );
    if (typeof link !== 'string') break;
    assert.match(link, /try again/);
    await stage.sleep(REPLICATION_US);
  }
  await catchUp();
  await stage.until(() =>
    cluster.small.machines.every((at) => cluster.serverOn(at)?.server.search.registry.get(INDEX)),
  );
  await second.search(second.stage.origins, 3);

  model.disorder(REPLICATION_US);
  await Promise.all(both.flatMap((site) => [site.burst(), site.write(site.stage.origins, 6, model.keys.slice(0, 4))]));
  await catchUp();
  await Promise.all(both.map(openTypeConflicts));
  await catchUp();
  model.reorder();
  await first.settle();
  await Promise.all(both.map((site) => site.search(site.stage.origins, 4)));
}
