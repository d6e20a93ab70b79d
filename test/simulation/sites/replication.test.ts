/** Histories of the change log, the exchange and the reported lag. */

import assert from 'node:assert/strict';
import { Semaphore } from '../../../cluster/background/semaphore.js';
import { SiteView } from '../../../cluster/quorum/site-view.js';
import { ChangeLog } from '../../../cluster/sites/change-log.js';
import { EXCHANGE_PERIOD_MS, MERGING_BYTES_MAX } from '../../../cluster/sites/limits.js';
import { Receiver } from '../../../cluster/sites/receiver.js';
import { Reports } from '../../../cluster/sites/reports.js';
import { Sender } from '../../../cluster/sites/sender.js';
import { byMode } from '../../run-mode.js';
import { runWithin } from '../fixtures/connection.js';
import { add, type Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import {
  caughtUp,
  converge,
  expectAt,
  FOREVER_MS,
  HOUR_MS,
  holdBack,
  LOGGED,
  linkedSites,
  moveHome,
  nodeOf,
  passDays,
  reap,
  restartAll,
  rowsAt,
  rowsSent,
  SINGLE,
  send,
  sitesOf,
  tryLink,
} from './linked-sites.js';
import { testHistories } from './test-histories.js';

async function fill(site: Scenario, prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) assert.equal(await send(site, `set ${prefix}${at} value`), '+OK');
}

const ignore = () => undefined;

testHistories({
  'a write crosses the link once, and concurrent SETs become siblings': {
    async run() {
      const [, a, b] = await linkedSites([{}, {}]);
      await fill(a, 'key', 20);
      await converge(a, b);
      assert.deepEqual([rowsSent(a), rowsSent(b)], [20, 0]);
      await send(a, 'set key0 a');
      await send(b, 'set key0 b');
      await converge(a, b);
      for (const site of [a, b]) assert.deepEqual(await site.read(site.node(2), 'key0'), ['b', 'a']);
      assert.equal(sitesOf(a).status()[0].state, 'live');
    },
  },

  'a site with another ring and N is seeded, and an idle exchange moves no row': {
    isLong: true,
    async run() {
      const [area, a] = await linkedSites([
        { partitionCount: byMode(16, 256), keyspaces: [ROW, { ...ROW, prefix: 'key1', n: 2 }] },
      ]);
      await fill(a, 'key', 200);
      const b = await area.add('b', {
        nodes: 5,
        partitionCount: byMode(64, 1_024),
        keyspaces: [{ ...ROW, n: 5, r: 3, w: 3 }],
      });
      await b.until('the warm-up', () => b.machines.every(({ node }) => node?.replica.warm));
      assert.equal(await tryLink(b, a), undefined);
      await fill(b, 'other', 50);
      await converge(a, b);
      assert.equal((await rowsAt(b)).size, 250);
      await a.advance(3_000);
      const before = rowsSent(a, b);
      await area.skip(EXCHANGE_PERIOD_MS);
      await a.advance(byMode(6_000, 30_000));
      for (const site of [a, b])
        await site.until('an exchange', () => Number(sitesOf(site).status()[0].verifiedAgoMs) < EXCHANGE_PERIOD_MS);
      assert.equal(rowsSent(a, b), before);
    },
  },

  'a write is sent although the sender dies and its successor has missed it': {
    async run() {
      const [, a, b] = await linkedSites([{}, SINGLE]);
      const [key, first, second] = a.key();
      a.cut(first, second);
      assert.equal(await a.run(first, 'set', key, 'value'), '+OK');
      first.crash('power');
      await a.advance(3_000);
      await expectAt([b], `get ${key}`, 'value');
      await converge(a, b);
    },
    mutations: { 'standby logs are not replayed': (t) => stubMethod(t, ChangeLog.prototype, 'replay', ignore) },
  },

  'a write that a site has sent to one other site and then lost reaches all sites': {
    async run() {
      const [area, a, b, c] = await linkedSites([{ ...SINGLE, ...LOGGED }, {}, SINGLE]);
      await a.advance(5_000);
      const disk = a.node(1).snapshotDisk();
      area.cut(a, c, 2_000);
      await send(a, 'set key value');
      await a.advance(1_000);
      await expectAt([b], 'get key', 'value');
      await restartAll(a, (machine) => machine.replaceDisk(disk));
      await a.advance(15_000);
      await expectAt([a, c], 'get key', 'value');
    },
  },

  'a write that a running sender has missed is not counted as sent': {
    async run() {
      const [, a, b] = await linkedSites([{}, SINGLE]);
      const [key, first, second] = a.key();
      a.fillDisk(first, true);
      assert.equal(await a.run(second, 'set', key, 'value'), '+OK');
      await converge(a, b);
    },
    mutations: { 'missed writes are not reported': (t) => stubMethod(t, Reports.prototype, 'noteMissed', ignore) },
  },

  'nothing is lost when the log overflows and the whole site restarts': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([{ ...LOGGED, link: { logBytesMax: 2_000 } }, {}]);
      for (const restarts of [false, true]) {
        area.cut(a, b, FOREVER_MS);
        await fill(a, `${restarts}`, 200);
        await a.advance(7_000);
        assert(sitesOf(a).status()[0].logBytes <= 2_000);
        if (restarts) await restartAll(a);
        a.heal();
        await converge(a, b);
      }
    },
    mutations: { 'partitions never become dirty': (t) => stubMethod(t, Sender.prototype, 'markDirty', ignore) },
  },

  'the lag of an idle link grows while it drops packets': {
    async run() {
      const [area, a, b] = await linkedSites([{}, {}]);
      const lags = () =>
        sitesOf(a)
          .status()
          .flatMap(({ lagInMs, lagOutMs }) => [Number(lagInMs), Number(lagOutMs)]);
      await a.advance(3_000);
      assert(Math.max(...lags()) < 2_000);
      area.cut(a, b, FOREVER_MS);
      assert.equal(await a.waitFor(sitesOf(a).waitForSites(1, 3_000)), 0);
      assert(Math.min(...lags()) >= 3_000);
      await a.advance(5_000);
      assert.equal(sitesOf(a).status()[0].state, 'down');
    },
    mutations: {
      'an empty log counts as progress': (t) =>
        stubMethod(t, Sender.prototype, 'doneUpTo', () => Number.MAX_SAFE_INTEGER),
    },
  },

  'the lag of a link that is down is still known after a restart': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      area.cut(a, b, FOREVER_MS);
      await area.skip(HOUR_MS);
      await a.advance(1_000);
      await restartAll(a);
      assert.equal(Math.round(Number(sitesOf(a).status()[0].lagOutMs) / HOUR_MS), 1);
    },
  },

  'local keys neither cross a link nor wait for it': {
    async run() {
      const setup = { ...SINGLE, smallElementsMax: 2, keyspaces: [ROW, { ...ROW, prefix: 'tmp:', isLocal: true }] };
      const [area, a] = await linkedSites([setup]);
      const b = await area.add('b', setup);
      for (const site of [a, b]) await send(site, 'incrby tmp:count 1');
      await send(a, 'set key value');
      assert.equal(await tryLink(b, a), undefined);
      assert.equal(await moveHome(a, 't', 'a'), undefined);
      await expectAt([a, b], 'sadd tmp:set p q r', ':3');
      await caughtUp(a, b);
      await expectAt([a, b], 'get tmp:count', '1');
      assert.equal(rowsSent(a, b), 1);
      // Equal trees need no scan.
      nodeOf(a).replica.scans.scanPartition = () => assert.fail('the trees differ');
      nodeOf(a).reaper.scan = async () => undefined;
      await area.skip(EXCHANGE_PERIOD_MS);
      await a.until('an exchange', () => Number(sitesOf(a).status()[0].verifiedAgoMs) < EXCHANGE_PERIOD_MS);
      a.node(1).crash('process');
      for (const key of ['tmp:count', 'tmp:set', 'key']) await send(b, `del ${key}`);
      await b.advance(1_000);
      await passDays(area, b, 2);
      await reap(b);
      assert.equal((await rowsAt(b)).size, 1);
    },
    mutations: { 'all rows are shared': (t) => stubMethod(t, SiteView.prototype, 'isShared', () => true) },
  },

  'one reachable pair of nodes carries the whole link': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([{}, {}]);
      area.cut(a, b, FOREVER_MS);
      for (const [from, to] of [
        [a, b],
        [b, a],
      ]) {
        area.network.stall(from.node(2).host, to.node(2).host, 0);
        await fill(from, from.node(1).host, 30);
      }
      await converge(a, b);
    },
    mutations: { 'nodes do not relay': (t) => stubMethod(t, Reports.prototype, 'relayFor', ignore) },
  },

  'a backlog survives a node joining and another leaving': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([{ isElastic: true }, SINGLE]);
      const release = holdBack(() => true);
      try {
        await fill(a, 'before', 50);
        a.join();
        await fill(a, 'during', 50);
        await a.advance(10_000);
        area.cut(a, b, FOREVER_MS);
        a.leave(a.node(1));
        await a.until('the node to leave', () => a.machines.length === 3);
      } finally {
        release();
      }
      a.heal();
      await converge(a, b);
      assert.equal((await rowsAt(b)).size, 100);
    },
  },

  'a backlog waits on the link instead of flooding the receiving site': {
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, {}]);
      area.cut(a, b, 10_000);
      for (let at = 0; at < 200; at++) await send(a, `set k${at} ${'v'.repeat(10_000)}`);
      await a.advance(2_000);
      await restartAll(a);
      const original = Receiver.prototype.merge;
      let [bytes, peak] = [0, 0];
      Receiver.prototype.merge = function (rows, from) {
        const added = rows.reduce((sum, { object }) => sum + object.length, 0);
        bytes += added;
        peak = Math.max(peak, bytes);
        return original.call(this, rows, from).finally(() => {
          bytes -= added;
        });
      };
      await converge(a, b).finally(() => {
        Receiver.prototype.merge = original;
      });
      assert(peak > 0 && peak <= 3 * MERGING_BYTES_MAX, `${peak} bytes`);
    },
    mutations: {
      'all batches are merged at once': (t) => stubMethod(t, Semaphore.prototype, 'acquire', async () => undefined),
    },
  },

  'transfers within one hash tag arrive whole, also when the link breaks': {
    async run() {
      const [area, a, b] = await linkedSites([{}, { partitionCount: 32 }]);
      const keys = ['{bank}x', '{bank}y', '{bank}z'];
      const seen = new Set<string>();
      for (let at = 0; at < 100; at++) {
        if (at === 50) area.cut(a, b, 1_000);
        a.transact(a.node(1 + (at % 3)), keys, async (within) => {
          add(within, keys[at % 3], at);
          add(within, keys[(at + 1) % 3], -at);
        });
        const balances: number[] = [];
        const audit = b.transact(b.node(1), keys, async (within) => {
          for (const [index, key] of keys.entries())
            runWithin(within, ['get', key], (reply) => balances.splice(index, 1, Number(reply)));
        });
        await b.until('the audit', () => audit.answer !== undefined);
        assert.equal(balances[0] + balances[1] + balances[2], 0);
        seen.add(`${balances}`);
        await a.advance(at < 50 ? 7 : 200);
      }
      assert(seen.size > 10);
      await converge(a, b);
    },
    mutations: {
      'the rows of a batch are merged one by one': (t) => {
        const original = Receiver.prototype.merge;
        stubMethod(t, Receiver.prototype, 'merge', async function (this: Receiver, rows, from) {
          for (const row of rows) await original.call(this, [row], from);
          return [];
        });
      },
    },
  },
});
