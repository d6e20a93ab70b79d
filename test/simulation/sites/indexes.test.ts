/** Index definitions across sites. */

import assert from 'node:assert/strict';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import type { Scenario } from '../fixtures/scenario.js';
import { create, expectEverywhere, registryAt } from '../search/registries.js';
import { LOGGED, linkedSites, nodeOf, restartAll, SINGLE, sitesOf, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

const SPREAD_MS = 3_000;

async function createAt(site: Scenario, name: string, field?: string): Promise<void> {
  assert.equal(await site.waitFor(create(site.node(1), name, field)), 'OK');
}

async function expectAt(sites: readonly Scenario[], expected: readonly string[]): Promise<void> {
  await sites[0].advance(SPREAD_MS);
  for (const site of sites) expectEverywhere(site, expected);
}

function flush(site: Scenario, db: number): Promise<unknown> {
  const { databases } = nodeOf(site);
  return site.waitFor(sitesOf(site).atAllSites(() => databases.flush([databases.stored(db)]).then(() => undefined)));
}

testHistories({
  'indexes replicate, the newest wins, and a flush of database 0 drops them at every site': {
    async run() {
      const [area, a, b] = await linkedSites([{}, SINGLE]);
      await createAt(a, 'first');
      area.cut(a, b, 2_000);
      await createAt(a, 'both', 'older');
      await a.advance(500);
      await createAt(b, 'both', 'newer');
      await a.advance(5_000);
      await expectAt([a, b], ['both:newer', 'first:f']);
      await b.waitFor(registryAt(b.node(1)).drop('both'));
      await flush(b, 1);
      await a.swap(a.node(1), 0, 1);
      await expectAt([a, b], ['first:f']);
      await flush(b, 0);
      await b.swap(b.node(1), 0, 1);
      await createAt(b, 'later');
      await expectAt([a, b], ['later:f']);
    },
  },
  'a reachable site has a creation or a drop before the reply': {
    async run() {
      const [, a, b] = await linkedSites([SINGLE, {}]);
      await a.advance(SPREAD_MS);
      await createAt(a, 'books');
      expectEverywhere(b, ['books:f']);
      await b.waitFor(registryAt(b.node(2)).drop('books'));
      expectEverywhere(a, []);
    },
  },
  'a site of an earlier release flushes indexes, and gets them after its upgrade': {
    async run() {
      const [, a, old] = await linkedSites([SINGLE, { ...LOGGED, ...SINGLE, protocolVersionMax: 16 }]);
      await createAt(a, 'flushed');
      await flush(old, 0);
      await createAt(a, 'kept');
      await expectAt([old], []);
      await restartAll(old, (machine) => {
        machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
      });
      await old.advance(10_000);
      await expectAt([a, old], ['kept:f']);
    },
  },
  'linking drops and replaces no index': {
    async run() {
      const [area, a] = await linkedSites([SINGLE]);
      await createAt(a, 'books');
      const [flushed, other, equal] = [
        await area.add('b', SINGLE),
        await area.add('c', SINGLE),
        await area.add('d', SINGLE),
      ];
      await flush(flushed, 0);
      assert.match(`${await tryLink(flushed, a)}`, /^b would drop or replace the index books of a/);
      await createAt(other, 'books', 'g');
      assert.match(`${await tryLink(a, other)}`, /^c would drop or replace the index books of a/);
      await createAt(equal, 'books');
      await createAt(equal, 'own');
      assert.equal(await tryLink(equal, a), undefined);
      await expectAt([a, equal], ['books:f', 'own:f']);
    },
  },
});
