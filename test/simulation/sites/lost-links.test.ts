/** Histories in which a site is dialled for a link that it does not have. */

import assert from 'node:assert/strict';
import { LOST_LINK_MS, PING_MS } from '../../../cluster/sites/limits.js';
import type { LostLink } from '../../../cluster/sites/lost-link-text.js';
import type { Scenario } from '../fixtures/scenario.js';
import { linkedSites, restartAll, SINGLE, sitesOf, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

function lostLinksAt(site: Scenario): LostLink[] {
  return site.machines.flatMap(({ node }) => node?.sites?.overview().lostLinks ?? []);
}

/** Empties b, checks that its three nodes report it after the first dial, and removes it at a. */
async function emptyAndRemove(): Promise<Scenario[]> {
  const [, a, b] = await linkedSites([SINGLE, { nodes: 3 }]);
  await restartAll(b, (machine) => machine.replaceDisk(undefined));
  await b.advance(2 * PING_MS);
  assert.deepEqual(lostLinksAt(b), Array(3).fill({ site: 'a', knownAs: 'b' }));
  await b.advance(2 * LOST_LINK_MS);
  assert.equal(lostLinksAt(b).length, 3);
  assert.equal(await a.waitFor(sitesOf(a).remove('b', true)), undefined);
  return [a, b];
}

testHistories({
  'all nodes of an emptied site report the lost link until the other site removes it': {
    async run() {
      const [, b] = await emptyAndRemove();
      await b.advance(LOST_LINK_MS + PING_MS);
      assert.deepEqual(lostLinksAt(b), []);
    },
  },

  'adding an emptied site again ends the report of its lost link at once': {
    async run() {
      const [a, b] = await emptyAndRemove();
      assert.equal(await tryLink(b, a), undefined);
      assert.deepEqual(lostLinksAt(b), []);
    },
  },

  'neither one empty disk nor a removal counts as a lost link': {
    async run() {
      const [, a, b] = await linkedSites([SINGLE, { nodes: 3 }]);
      await restartAll(b, (machine, at) => at === 0 && machine.replaceDisk(undefined));
      await b.advance(2 * PING_MS);
      assert.deepEqual(lostLinksAt(b), []);
      assert.equal(await b.waitFor(sitesOf(b).remove('a', true)), undefined);
      await a.until('a to learn of its removal', () => !sitesOf(a).isLinked);
      assert.deepEqual([a, b].flatMap(lostLinksAt), []);
    },
  },
});
