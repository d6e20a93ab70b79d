/** Histories of adding and removing sites, and of flushes. */

import assert from 'node:assert/strict';
import { Databases } from '../../../cluster/replicated-config/databases/databases.js';
import { Admission } from '../../../cluster/sites/admission.js';
import { RETENTION_WARNINGS, TOKEN_PERIOD_MS } from '../../../cluster/sites/limits.js';
import { Sites } from '../../../cluster/sites/sites.js';
import { Upkeep } from '../../../cluster/sites/upkeep.js';
import type { Scenario } from '../fixtures/scenario.js';
import { ROW, STRICT_ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { DB } from '../world/row-name.js';
import type { SiteSetup, WideArea } from '../world/wide-area.js';
import {
  caughtUp,
  converge,
  expectAt,
  FOREVER_MS,
  flushAll,
  linkedSites,
  nodeOf,
  passDays,
  reap,
  restartAll,
  rowsAt,
  SINGLE,
  send,
  sitesOf,
  tryLink,
} from './linked-sites.js';
import { testHistories } from './test-histories.js';

const linkNames = (site: Scenario) =>
  sitesOf(site)
    .status()
    .map(({ name }) => name);

async function copyOfSite(area: WideArea, original: Scenario, name: string): Promise<() => Promise<Scenario>> {
  await original.waitFor(nodeOf(original).persist());
  const disk = original.node(1).snapshotDisk();
  return async () => {
    const copy = await area.add(name, SINGLE);
    await restartAll(copy, (machine) => machine.replaceDisk(disk));
    return copy;
  };
}

testHistories({
  'two copies of one data directory take writes and then merge': {
    async run() {
      const [area, a] = await linkedSites([SINGLE]);
      for (const line of ['incrby count 100', 'rpush list x y']) await send(a, line);
      const b = await (await copyOfSite(area, a, 'b'))();
      for (const line of ['incrby count 10', 'lpush list a']) await send(a, line);
      for (const line of ['incrby count 1', 'rpush list b']) await send(b, line);
      assert.match(`${await tryLink(b, a)}`, /both b and a have data/);
      assert.equal(await tryLink(b, a, true), undefined);
      await converge(a, b);
      await expectAt([a, b], 'get count', '111');
      await expectAt([a, b], 'lrange list 0 -1', 'a x y b');
    },
  },

  'a restored copy of a linked site is refused, and cannot flush': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      await send(a, 'set key kept');
      const restore = await copyOfSite(area, a, 'copy');
      await a.advance(2 * TOKEN_PERIOD_MS + 1_000);
      const copy = await restore();
      await copy.advance(3_000);
      assert.equal((await copy.waitFor(flushAll(copy)))?.code, 'Unavailable');
      assert.match(JSON.stringify(sitesOf(copy).status()), /"refused".*restored from a backup/);
      await converge(a, b);
      await expectAt([a, b], 'get key', 'kept');
    },
    mutations: { 'tokens never change': (t) => stubMethod(t, Upkeep.prototype, 'rotateToken', async () => undefined) },
  },

  'an empty site that was once flushed is refused': {
    async run() {
      const [area, a] = await linkedSites([SINGLE]);
      await send(a, 'set key kept');
      const b = await area.add('b', SINGLE);
      await b.flush(b.node(1));
      const refusal = await tryLink(b, a);
      await a.advance(3_000);
      await expectAt([a], 'get key', 'kept');
      assert.match(`${refusal}`, /flush or swap at b could delete or move the keys of a/);
    },
    mutations: { 'every site is admitted': (t) => stubMethod(t, Admission.prototype, 'refusal', () => undefined) },
  },

  'a site is removed once too many tombstones wait for it': {
    isLong: true,
    async run() {
      const [area, a, b, c] = await linkedSites([{ ...SINGLE, link: { retainBytesMax: 1_000 } }, SINGLE, SINGLE]);
      c.node(1).crash('power');
      for (const [count, links] of [
        [2, ['b', 'c']],
        [50, ['b']],
      ] as const) {
        for (let at = 0; at < count; at++) for (const line of [`set key${at} v`, `del key${at}`]) await send(a, line);
        await passDays(area, a, 2);
        await reap(a);
        for (let round = 0; round <= RETENTION_WARNINGS + 1; round++) {
          await area.skip(TOKEN_PERIOD_MS);
          await a.advance(3_000);
        }
        assert(sitesOf(a).overview().retainedBytes > 0);
        assert.deepEqual(linkNames(a), links);
      }
      await passDays(area, a, 3);
      await reap(a);
      for (const site of [a, b]) assert.equal((await rowsAt(site)).size, 0);
    },
    mutations: {
      'retention has no bound': (t) => stubMethod(t, Upkeep.prototype, 'limitRetention', async () => undefined),
    },
  },

  'a link is refused with the reason, and one common secret is enough': {
    async run() {
      const [area, a] = await linkedSites([{}]);
      const cases: [SiteSetup, RegExp][] = [
        [{ link: { secrets: ['other'] } }, /different link secrets/],
        [{ link: { name: 'a' } }, /already named a/],
        [{ keyspaces: [ROW, { ...ROW, prefix: 'cart:', reconcile: 'siblings' }] }, /"cart:" reconcile=siblings/],
        [{ keyspaces: [{ ...STRICT_ROW, strict: true }] }, /"" strict=yes/],
        [{ keyspaces: [ROW, { ...ROW, prefix: 'tmp:', isLocal: true }] }, /"tmp:" link=no/],
        [{ link: { databaseCount: 4 } }, /databases 4/],
      ];
      for (const [at, [setup, reason]] of cases.entries()) {
        const site = await area.add(`x${at}`, { ...SINGLE, ...setup });
        let refusal = '';
        // The network may lose the last bytes of a closed connection, and with them the reason.
        for (let tries = 0; tries < 20 && /^$|ended by the other side/.test(refusal); tries++)
          refusal = `${await tryLink(site, a)}`;
        assert.match(refusal, reason);
      }
      const b = await area.add('b', { ...SINGLE, link: { secrets: ['next', 'link secret'] } });
      a.node(3).crash('process');
      assert.match(`${await tryLink(b, a)}`, /n3\.a:\d+ does not answer/);
      assert.deepEqual(linkNames(a), []);
      await a.small.open();
      assert.equal(await tryLink(b, a), undefined);
      assert.match(`${await tryLink(b, a)}`, /already has links/);
      await converge(a, b);
      for (const site of [a, b]) await site.waitFor(new Promise<void>((stopped) => site.node(1).stop(stopped)));
    },
  },

  'after a flush that a cut has interrupted, only later fields remain': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      await send(a, 'hset hash old 1');
      await caughtUp(a, b);
      const flushing = sitesOf(a).atAllSites(async () => {
        area.cut(a, b, FOREVER_MS);
        return void (await nodeOf(a).databases.flush([DB]));
      });
      assert.equal((await a.waitFor(flushing))?.code, 'OutcomeUnknown');
      await send(b, 'hset hash new 2');
      assert.equal((await a.waitFor(flushAll(a)))?.code, 'Unavailable');
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hgetall hash', 'new 2');
      assert.equal(await b.waitFor(flushAll(b)), undefined);
      await expectAt([a, b], 'hlen hash', ':0');
    },
    mutations: {
      'flushes do not cross links': (t) => stubMethod(t, Databases.prototype, 'adopt', async () => undefined),
    },
  },

  'two sites stay linked when they and an isolated site remove each other': {
    isLong: true,
    async run() {
      const [area, a, b, c] = await linkedSites([SINGLE, SINGLE, SINGLE]);
      area.cut(a, c, FOREVER_MS);
      await send(a, 'set last word');
      await a.advance(1_000);
      area.cut(a, b, FOREVER_MS);
      assert.match(`${await b.waitFor(sitesOf(b).remove('a', false))}`, /no response/);
      for (const [site, name] of [
        [a, 'b'],
        [a, 'c'],
        [b, 'a'],
      ] as const)
        assert.equal(await site.waitFor(sitesOf(site).remove(name, true)), undefined);
      a.heal();
      await a.advance(10_000);
      assert.deepEqual([a, b, c].map(linkNames), [[], ['c'], ['b']]);
      await converge(b, c);
      await expectAt([c], 'get last', 'word');
    },
  },

  'a site with a backlog is drained before its removal, and can be linked again': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, { ...SINGLE, link: { logBytesMax: 1_000 } }]);
      area.cut(a, b, FOREVER_MS);
      for (let at = 0; at < 100; at++) await send(b, `set key${at} value`);
      await a.advance(8_000);
      a.heal();
      await a.until('a connection', () => sitesOf(a).status()[0].state === 'catching-up');
      assert.equal(await a.waitFor(sitesOf(a).remove('b', false)), undefined);
      await b.until('b to learn of its removal', () => linkNames(b).length === 0);
      assert.equal((await rowsAt(a)).size, 100);
      await send(b, 'set alone value');
      assert.equal(await tryLink(b, a, true), undefined);
      await converge(a, b);
    },
    mutations: {
      'removal does not wait for the backlog': (t) => stubMethod(t, Sites.prototype, 'drain', async () => undefined),
    },
  },
});
