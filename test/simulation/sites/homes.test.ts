/** Histories of prefixes that only one site may write. */

import assert from 'node:assert/strict';
import { SiteView } from '../../../cluster/quorum/site-view.js';
import { Homes } from '../../../cluster/sites/homes.js';
import { type PendingRequest, put, type Scenario } from '../fixtures/scenario.js';
import { ROW, STRICT_ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import {
  caughtUp,
  converge,
  expectAt,
  FOREVER_MS,
  linkedSites,
  moveHome,
  restartAll,
  SINGLE,
  send,
  sitesOf,
  tryLink,
} from './linked-sites.js';
import { testHistories } from './test-histories.js';

const READ_ONLY = /^-READONLY /;
const STRICT = {
  keyspaces: [
    { ...STRICT_ROW, strict: true },
    { ...ROW, prefix: 'free:' },
  ],
};

/** The dispatcher checks homes first, but a home may move while a request is on its way. */
async function expectRefusedByCluster(site: Scenario, key: string): Promise<void> {
  const increment = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  for (const machine of site.machines) {
    const requests = [
      site.set(machine, key, 'value'),
      site.keyFunction(machine, 'lpop', key),
      site.change(machine, `${key}:count`, increment),
    ];
    await site.until('the refusals', () => requests.every(({ answer }) => answer !== undefined));
    assert.deepEqual(
      requests.map(({ answer }) => answer),
      ['NotApplicable', 'NotApplicable', false],
    );
  }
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
        for (const machine of b.machines) assert.match(await b.run(machine, ...line.split(' ')), READ_ONLY, line);
      }
      await expectRefusedByCluster(b, 'jobs:list');
      const keys = ['free', 'jobs:key'];
      const mixed = b.transact(b.node(1), keys, async (within) => {
        for (const key of keys) put(within, key, 'value');
      });
      await b.advance(100);
      assert.equal(mixed.answer, 'NotApplicable');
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
      await caughtUp(a, b);
      assert.equal(await moveHome(a, 'jobs:', undefined), undefined);
      await expectAt([a, b], 'set jobs:key v', '+OK');
    },
    mutations: { 'homes are not checked': (t) => stubMethod(t, SiteView.prototype, 'writeRefusal', () => undefined) },
  },

  'a strict home is removed, replaced, and refused when it returns': {
    isLong: true,
    async run() {
      const [area, a, b, c] = await linkedSites([{ ...STRICT, ...SINGLE }, STRICT, { ...STRICT, ...SINGLE }]);
      await expectAt([a], 'incrby count 1', '1');
      for (const line of ['get count', 'incrby count 1']) await expectAt([b, c], line, READ_ONLY);
      await expectAt([a, b, c], 'set free:key v', '+OK');
      await caughtUp(a, b, c);
      // Only c gets the second increment, and no other site gets the third.
      area.cut(a, b, FOREVER_MS);
      await expectAt([a], 'incrby count 1', '2');
      await a.advance(1_000);
      area.cut(a, c, FOREVER_MS);
      await expectAt([a], 'incrby count 100', '102');
      assert.match(`${await moveHome(b, '', 'b', true)}`, /every site answers or was removed/);
      assert.equal(await b.waitFor(sitesOf(b).remove('a', true)), undefined);
      await expectAt([b], 'get count', READ_ONLY);
      assert.equal(await moveHome(b, '', 'b', true), undefined);
      await expectAt([b], 'incrby count 1', '3');
      a.heal();
      await a.until('a to learn of its removal', () => !sitesOf(a).isLinked);
      assert.match(`${await tryLink(a, b, true)}`, /must be empty/);
      assert.equal(await moveHome(b, '', 'c'), undefined);
      await expectAt([c], 'incrby count 1', '4');
      await converge(b, c);
    },
    mutations: {
      'strict keys are read anywhere': (t) => stubMethod(t, SiteView.prototype, 'strictRefusal', () => undefined),
    },
  },

  'a strict counter skips and repeats no value while its home moves and then loses power': {
    isLong: true,
    async run() {
      const [, a, b] = await linkedSites([STRICT, STRICT]);
      const moved = sitesOf(a).moveHome('', 'b', false);
      const replies: PendingRequest<string>[] = [];
      while (sitesOf(b).writeRefusal('count') !== undefined) {
        assert(replies.length < 5_000);
        replies.push(a.command(a.node(1 + (replies.length % 3)), 'incrby', 'count', '1'));
        await a.advance(10);
      }
      assert.equal(await a.waitFor(moved), undefined);
      for (const machine of [...a.machines, ...b.machines]) machine.crash('power');
      await b.small.open();
      await expectAt([b], 'get count', `${replies.filter(({ answer = '' }) => !READ_ONLY.test(answer)).length}`);
    },
  },

  'a home outlasts the removal of the last link, and applies to the next one': {
    isLong: true,
    async run() {
      const [, a, b] = await linkedSites([SINGLE, SINGLE]);
      assert.equal(await moveHome(a, 'jobs', 'a'), undefined);
      assert.equal(await b.waitFor(sitesOf(b).remove('a', true)), undefined);
      await expectAt([b], 'rpush jobs x', READ_ONLY);
      assert.equal(await moveHome(b, 'jobs', 'b'), undefined);
      await a.until('a to learn of its removal', () => !sitesOf(a).isLinked);
      assert.deepEqual(sitesOf(a).overview().removedBy, ['b']);
      assert.equal(await a.waitFor(sitesOf(a).remove('b', false)), undefined);
      assert.deepEqual(sitesOf(a).overview().removedBy, []);
      assert.equal(await tryLink(a, b), undefined);
      await expectAt([a], 'rpush jobs x', READ_ONLY);
      await expectAt([b], 'rpush jobs x', ':1');
      await converge(a, b);
    },
  },

  'each job is popped once while the home of its queue moves under load': {
    isLong: true,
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
