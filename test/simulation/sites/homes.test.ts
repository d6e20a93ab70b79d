/** Histories of prefixes that only one site may write. */

import assert from 'node:assert/strict';
import { SiteView } from '../../../cluster/quorum/site-view.js';
import { Homes } from '../../../cluster/sites/homes.js';
import { type PendingRequest, put, type Scenario } from '../scenario.js';
import { stubMethod } from '../stub-method.js';
import {
  caughtUp,
  converge,
  expectAt,
  FOREVER_MS,
  linkedSites,
  restartAll,
  SINGLE,
  send,
  sitesOf,
  testHistories,
} from './linked-sites.js';

const READ_ONLY = 'NotApplicable';

function moveHome(at: Scenario, prefix: string, name: string, isForced = false): Promise<string | undefined> {
  return at.waitFor(sitesOf(at).moveHome(prefix, name, isForced));
}

testHistories({
  'only the home writes its keys, also while it is cut off': {
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, {}]);
      assert.equal(await moveHome(b, 'jobs:', 'a'), undefined);
      assert.equal(await moveHome(b, 'jobs:b:', 'b'), undefined);
      await send(a, 'rpush jobs:list x');
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      for (const line of ['set jobs:key v', 'incrby jobs:key 1', 'lpop jobs:list', 'del jobs:list']) {
        for (const machine of b.machines) assert.equal(await b.run(machine, ...line.split(' ')), READ_ONLY, line);
      }
      const keys = ['free', 'jobs:key'];
      const mixed = b.transact(b.node(1), keys, async (within) => {
        for (const key of keys) put(within, key, 'value');
      });
      await b.advance(100);
      assert.equal(mixed.answer, READ_ONLY);
      await expectAt([b], 'get free', '');
      await expectAt([b], 'lrange jobs:list 0 -1', 'x');
      await expectAt([b], 'incrby jobs:b:count 1', '1');
      await expectAt([a], 'incrby jobs:b:count 1', READ_ONLY);
      assert.notEqual(await moveHome(b, 'jobs:', 'b'), undefined);
      await expectAt([a], 'lpop jobs:list', 'x');
      assert.equal(await moveHome(b, 'jobs:', 'b', true), undefined);
      await expectAt([b], 'set jobs:key v', '+OK');
      a.heal();
      await converge(a, b);
      await restartAll(a);
      await expectAt([a], 'set jobs:key v', READ_ONLY);
    },
    mutations: { 'homes are not checked': (t) => stubMethod(t, SiteView.prototype, 'writeRefusal', () => undefined) },
  },

  'each job is popped once while the home of its queue moves under load': {
    async run() {
      const [, a, b] = await linkedSites([{}, {}]);
      const jobs = Array.from({ length: 600 }, (_, at) => `job${at}`);
      assert.equal(await moveHome(a, 'jobs', 'a'), undefined);
      await send(a, `rpush jobs ${jobs.join(' ')}`);
      await caughtUp(a, b);
      const moved = sitesOf(b).moveHome('jobs', 'b', false);
      const pops: PendingRequest<string>[][] = [[], []];
      for (let at = 0; at < 1_000; at++) {
        for (const [index, site] of [a, b].entries())
          pops[index].push(site.command(site.node(1 + (at % 3)), 'lpop', 'jobs'));
        await a.advance(10);
      }
      assert.equal(await a.waitFor(moved), undefined);
      const popped = pops.map((all) => all.flatMap(({ answer }) => (answer?.startsWith('job') ? answer : [])));
      assert(popped.every(({ length }) => length > 0));
      assert.deepEqual(popped.flat().sort(), jobs.sort());
    },
    mutations: {
      'the new home does not wait for the old': (t) =>
        stubMethod(t, Homes.prototype, 'quiesceAll', async () => undefined),
    },
  },
});
