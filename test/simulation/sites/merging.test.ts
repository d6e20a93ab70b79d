/** Histories of deletions, counters, large collections and streams across sites. */

import assert from 'node:assert/strict';
import { Slot } from '../../../cluster/executor/slot.js';
import { SiteView } from '../../../cluster/quorum/site-view.js';
import { SettledKeys } from '../../../cluster/repair/tombstones/settled-keys.js';
import { type Address, isElement } from '../../../cluster/ring/address.js';
import { TOKEN_PERIOD_MS } from '../../../cluster/sites/limits.js';
import { SiteExchange } from '../../../cluster/sites/site-exchange.js';
import { SiteReaping } from '../../../cluster/sites/site-reaping.js';
import { isLiveRecord } from '../../../cluster/storage/cache/record.js';
import type { Scenario } from '../fixtures/scenario.js';
import { stubGetter, stubMethod } from '../fixtures/stub-method.js';
import type { SiteSetup } from '../world/wide-area.js';
import {
  caughtUp,
  converge,
  expectAt,
  FOREVER_MS,
  HOUR_MS,
  holdBack,
  LOGGED,
  linkedSites,
  nodeOf,
  passDays,
  reap,
  restartAll,
  rowsAt,
  SINGLE,
  send,
} from './linked-sites.js';
import { testHistories } from './test-histories.js';

const LARGE_SITE = { ...SINGLE, smallElementsMax: 2 };
/** Long enough for two sweeps and the margin of the horizon. */
const SWEEPS_MS = 35_000;
const READ_GROUP = 'xreadgroup group group consumer count 10 streams stream >';

async function hasRow(sites: readonly Scenario[]): Promise<boolean[]> {
  const found = [];
  for (const site of sites) found.push((await rowsAt(site)).size > 0);
  return found;
}

/** Site b gets one part of a large list an hour before the rest, and runs `line` meanwhile. */
async function partialList(
  isLate: (address: Address) => boolean,
  line: string,
  expected: string,
  setup: SiteSetup = LARGE_SITE,
): Promise<void> {
  const [area, a, b] = await linkedSites([setup, setup]);
  const release = holdBack(isLate);
  try {
    // Converting an empty list leaves nothing in the header's base, from which site b could take late rows.
    for (const elements of ['x y z', 'p', 'q', 'r', 's']) {
      await send(a, `rpush list ${elements}`);
      await a.advance(500);
    }
    await send(a, 'lpop list 3');
    await a.advance(1_000);
    await area.skip(HOUR_MS);
    await send(b, line);
    await a.advance(SWEEPS_MS);
  } finally {
    release();
  }
  await converge(a, b);
  await expectAt([a, b], 'lrange list 0 -1', expected);
}

async function sumsOfManyActors(): Promise<void> {
  const site = { ...SINGLE, ...LOGGED };
  const [area, a, b] = await linkedSites([site, site]);
  const increments = ['incrby count 1', 'hincrby hash field 1', 'zincrby zset 1 member'];
  for (const line of increments) await send(a, line);
  await caughtUp(a, b);
  area.cut(a, b, FOREVER_MS);
  for (let at = 0; at < 140; at++) {
    const writer = [a, b][at % 2];
    await restartAll(writer);
    for (const line of increments) await send(writer, line);
  }
  a.heal();
  await converge(a, b);
  for (const line of ['get count', 'hget hash field', 'zscore zset member']) await expectAt([a, b], line, '141');
}

testHistories({
  'a deletion gets around a cut of days, and is reaped only a grace period after it': {
    isLong: true,
    async run() {
      const [area, a, b, c] = await linkedSites([SINGLE, {}, SINGLE]);
      await send(c, 'set key value');
      await caughtUp(a, b, c);
      area.cut(a, c, FOREVER_MS);
      await send(a, 'del key');
      await passDays(area, a, 2);
      await expectAt([a, b, c], 'get key', '');
      a.heal();
      await converge(a, b, c);
      for (const site of [a, b, c]) await reap(site);
      assert.deepEqual(await hasRow([a, b, c]), [true, true, true]);
      await passDays(area, a, 3);
      await reap(a);
      assert.deepEqual(await hasRow([a, b, c]), [false, false, false]);
    },
    mutations: {
      'sites never compare their rows': (t) => stubMethod(t, SiteExchange.prototype, 'verify', async () => undefined),
      'a site reaps alone': (t) =>
        stubMethod(t, SiteReaping.prototype, 'agreed', async (_round, candidates) => candidates),
    },
  },

  'an old key that got its TTL during a cut is reaped only a grace period after the cut': {
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      await send(a, 'sadd key x');
      await passDays(area, a, 4);
      area.cut(a, b, FOREVER_MS);
      a.change(a.node(1), 'key', { kind: 'expire', condition: 0, expiryMs: Math.floor(a.nowMs) + 500 });
      await a.advance(1_000);
      await passDays(area, a, 2);
      a.heal();
      await converge(a, b);
      await reap(a);
      assert.deepEqual(await hasRow([a, b]), [true, true]);
      await passDays(area, a, 3);
      await reap(a);
      assert.deepEqual(await hasRow([a, b]), [false, false]);
    },
  },

  'both increments count if only one site has dropped a tombstone': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      for (const line of ['set count 100', 'del count']) await send(a, line);
      await passDays(area, a, 3);
      const reaping = nodeOf(a).reaper.scan();
      await b.until('b to drop the tombstone', () => nodeOf(b).counters.reaped_keys > 0);
      area.cut(a, b, FOREVER_MS);
      await a.waitFor(reaping);
      assert.deepEqual(await hasRow([a, b]), [true, false]);
      await send(a, 'incrby count 1');
      await send(b, 'incrby count 10');
      a.heal();
      await converge(a, b);
      await expectAt([a, b], 'get count', '11');
    },
    mutations: {
      'a new counter ignores reaped tombstones': (t) => stubGetter(t, Slot.prototype, 'reapedBefore', undefined),
    },
  },

  'sums stay exact when both sites pass 64 actors during a cut': {
    isLong: true,
    run: sumsOfManyActors,
  },

  'a deleted value stays deleted although many actors wrote its key during a cut': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([{ ...SINGLE, ...LOGGED }, SINGLE]);
      a.node(1).options = { ...a.node(1).options, clockEntriesMax: 10 };
      await send(b, 'set key old');
      await a.advance(TOKEN_PERIOD_MS);
      area.cut(a, b, FOREVER_MS);
      for (let at = 0; at < 20; at++) {
        await restartAll(a);
        await send(a, `set key ${at}`);
      }
      await send(a, 'del key');
      a.heal();
      await converge(a, b);
      assert(!b.holds(b.node(1), 'key'));
    },
    mutations: {
      'clocks drop their oldest entries': (t) => stubMethod(t, SiteView.prototype, 'actorsAtHorizon', () => []),
    },
  },

  'rows that arrive an hour before their header are kept': {
    run: () => partialList((address) => !isElement(address), 'llen list', 'p q r s'),
    mutations: {
      'the sweep does not wait for other sites': (t) => stubMethod(t, SettledKeys.prototype, 'isSettled', () => true),
    },
  },

  'a header that arrives an hour before its rows survives a read': {
    run: () => partialList(isElement, 'llen list', 'p q r s'),
  },

  'popping the only element that has arrived hides no older one': {
    run() {
      const firstFour = new Set<string>();
      const isLate = (address: Address): boolean => {
        if (isElement(address) && firstFour.size < 4) firstFour.add(address.name);
        return firstFour.has(address.name);
      };
      return partialList(isLate, 'lpop list', 'p q r');
    },
  },

  'a large hash that expires at one site survives PERSIST at another': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE_SITE, LARGE_SITE]);
      await send(a, 'hset hash p 1 q 2 r 3');
      a.change(a.node(1), 'hash', { kind: 'expire', condition: 0, expiryMs: Math.floor(a.nowMs) + 5_000 });
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      b.change(b.node(1), 'hash', { kind: 'expire', condition: 0, expiryMs: 0 });
      await a.advance(SWEEPS_MS);
      await expectAt([a], 'hlen hash', ':0');
      a.heal();
      await converge(a, b);
      await expectAt([a, b], 'hmget hash p q r', '1 2 3');
    },
  },

  'the remains of deleted, expired and emptied collections are swept': {
    isLong: true,
    async run() {
      const [, a, b] = await linkedSites([LARGE_SITE, LARGE_SITE]);
      for (const key of ['deleted', 'expired', 'emptied']) await send(a, `sadd ${key} p q r`);
      await caughtUp(a, b);
      b.change(b.node(1), 'expired', { kind: 'expire', condition: 0, expiryMs: Math.floor(b.nowMs) + 100 });
      for (const line of ['del deleted', 'srem emptied p q r']) await send(b, line);
      await a.advance(SWEEPS_MS);
      await converge(a, b);
      assert.deepEqual(
        [...(await rowsAt(a))].flatMap(([name, row]) => (isLiveRecord(row) ? name : [])),
        [],
      );
    },
  },

  'entries that two sites add in one millisecond get different ids, and a group reads both': {
    async run() {
      const [, a, b] = await linkedSites([SINGLE, SINGLE]);
      await send(b, 'xgroup create stream group 0 mkstream');
      await caughtUp(a, b);
      await expectAt([a, b], 'xlen stream', ':0');
      await a.until(
        'both clocks to show the same millisecond',
        () => nodeOf(a).clock.nowMs() === nodeOf(b).clock.nowMs(),
      );
      for (const site of [a, b]) site.command(site.node(1), 'xadd', 'stream', '*', 'host', site.node(1).host);
      assert.match(await send(b, READ_GROUP), /host n1.b$/);
      await converge(a, b);
      assert.match(await send(b, READ_GROUP), /host n1.a$/);
      assert.match(await send(b, 'xrange stream - +'), /^(\d+)-0 host n1.a \1-\d+ host n1.b$/);
    },
    mutations: { 'stream ids ignore the site': (t) => stubGetter(t, Slot.prototype, 'position', 0) },
  },
});
