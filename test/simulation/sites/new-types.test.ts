/** No site of an earlier release gets a key of a type that it does not know. */
import assert from 'node:assert/strict';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import type { Scenario } from '../fixtures/scenario.js';
import { type SiteSetup, WideArea } from '../world/wide-area.js';
import {
  converge,
  expectAt,
  FOREVER_MS,
  LOGGED,
  linkedSites,
  restartAll,
  SINGLE,
  send,
  sitesOf,
  tryLink,
} from './linked-sites.js';
import { testHistories } from './test-histories.js';

const NEW = { ...LOGGED, ...SINGLE };
const OLD = { ...NEW, protocolVersionMax: 16 };

async function upgrade(site: Scenario): Promise<void> {
  await restartAll(site, (machine) => {
    machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
  });
  await site.advance(10_000);
}

async function unlinkedSites(...setups: readonly SiteSetup[]): Promise<Scenario[]> {
  const area = new WideArea(1);
  const sites: Scenario[] = [];
  for (const [at, setup] of setups.entries()) sites.push(await area.add('abc'[at], setup));
  return sites;
}

const NOT_UPGRADED = /^-ERR keys of the type \S+ cannot be created until .*; nothing was written$/;

testHistories({
  'a new type waits for the upgrade of every site': {
    async run() {
      const [, a, b, c] = await linkedSites([OLD, OLD, NEW]);
      for (const old of [a, b]) {
        await expectAt([a, b, c], 'bf.add filter x', NOT_UPGRADED);
        await expectAt([a, b, c], 'exists filter', ':0');
        await upgrade(old);
      }
      for (const [at, site] of [a, b, c].entries()) await expectAt([site], `bf.add filter${at} x`, ':1');
      await converge(a, b, c);
      await expectAt([a, b, c], 'bf.exists filter2 x', ':1');
    },
  },
  'a new type does not wait for a site that was removed': {
    async run() {
      const [, a] = await linkedSites([NEW, OLD]);
      await expectAt([a], 'bf.add filter x', NOT_UPGRADED);
      assert.equal(await a.waitFor(sitesOf(a).remove('b', true)), undefined);
      await expectAt([a], 'bf.add filter x', ':1');
    },
  },
  'a new type stays available after restarts while the link is down': {
    async run() {
      const [area, a, b] = await linkedSites([LOGGED, NEW]);
      area.cut(a, b, FOREVER_MS);
      await restartAll(a);
      await a.advance(5_000);
      for (const machine of a.machines) assert.equal(await a.run(machine, 'bf.add', a.keyLedBy(machine), 'x'), ':1');
    },
  },
  'a site with data and new types is not linked with an earlier release': {
    async run() {
      const [a, b, c] = await unlinkedSites(NEW, OLD, NEW);
      await a.advance(500);
      assert.equal(await send(a, 'bf.add filter x'), ':1');
      assert.match(`${await tryLink(b, a)}`, /^b runs an older release or has not finished its upgrade/);
      assert.match(`${await tryLink(a, b)}`, /^a may have keys of types that the other sites do not know/);
      // The site that is asked is upgraded, but another one is not.
      assert.equal(await tryLink(c, b), undefined);
      assert.match(`${await tryLink(a, c)}`, /^a may have keys of types/);
      await upgrade(b);
      assert.equal(await tryLink(a, c), undefined);
      await converge(a, b, c);
      await expectAt([a, b, c], 'bf.exists filter x', ':1');
    },
  },
});
