/** Scripted histories of what the random ones leave out: rows that arrive singly, and sites of an earlier release. */

import assert from 'node:assert/strict';
import { ROUND_DROP } from '../../../cluster/repair/tombstones/reap-request.js';
import { isElement } from '../../../cluster/ring/address.js';
import { EXCHANGE_PERIOD_MS } from '../../../cluster/sites/limits.js';
import { SiteReaping } from '../../../cluster/sites/site-reaping.js';
import { LOG } from '../../../cluster/storage/cache/waiters.js';
import { IGNORE_RESULT } from '../../../cluster/wire/ignore-result.js';
import { isCaughtUp } from '../checkers/leaks.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import {
  caughtUp,
  expectAt,
  FOREVER_MS,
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
  tryLink,
} from '../sites/linked-sites.js';
import { testHistories } from '../sites/test-histories.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { clusterSides, deliver, rowsByKey } from './sides.js';

const LARGE = { ...SINGLE, ...LOGGED, smallElementsMax: 2 };
const FREED_MS = 150_000;

/** Delivers the rows of the key across a cut. */
async function pass(from: Scenario, to: Scenario): Promise<void> {
  const rows = await rowsByKey({ scenario: from, machines: from.machines });
  deliver({ scenario: to, machines: to.machines }, rows.get('key') ?? []);
  await to.advance(10);
}

/** Site a has removed a field and received a large hash. Site b has received the field, but not opened the key since. */
async function removedDuringConversion(): Promise<Scenario[]> {
  const [area, a, b] = await linkedSites([LARGE, LARGE]);
  area.cut(a, b, FOREVER_MS);
  await send(a, 'hset key removed 1 kept 1');
  await send(b, 'hset key x 1 y 1 z 1');
  await pass(a, b);
  await send(a, 'hdel key removed');
  await pass(b, a);
  return [a, b];
}

testHistories({
  'a small version removes a field from the rows that another site has merged from an older one': {
    async run() {
      const [a, b] = await removedDuringConversion();
      await expectAt([a], 'hlen key', ':4');
      await expectAt([b], 'hlen key', ':5');
      await pass(b, a);
      await expectAt([a], 'hlen key', ':4');
    },
  },

  'a header removes such a field too, although no client opens the key before it is settled': {
    async run() {
      const [a, b] = await removedDuringConversion();
      await send(a, 'hset key kept 2');
      await expectAt([b], 'hlen key', ':5');
      a.heal();
      await caughtUp(a, b);
      await a.advance(FREED_MS);
      await expectAt([a, b], 'hlen key', ':4');
    },
  },

  'a header removes such a field although the leader has restarted since it merged the field': {
    async run() {
      const [a, b] = await removedDuringConversion();
      await send(a, 'hset key kept 2');
      await expectAt([b], 'hlen key', ':5');
      await b.advance(1_000);
      await restartAll(b);
      await pass(a, b);
      await expectAt([b], 'hlen key', ':4');
    },
  },

  'the site that has removed such a field removes its late row before a write drops the base': {
    async run() {
      const [a, b] = await removedDuringConversion();
      await send(a, 'hset key kept 2');
      await send(a, 'hgetall key');
      await expectAt([b], 'hlen key', ':5');
      await b.advance(1_000);
      await restartAll(b);
      a.heal();
      for (let second = 0; second < 60; second++) {
        await send(a, `hset key kept ${second}`);
        await a.advance(1_000);
      }
      await expectAt([a, b], 'hexists key removed', ':0');
      await expectAt([a, b], 'hlen key', ':4');
    },
  },

  'a new leader removes such a field long after the header is settled': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, { ...LARGE, nodes: 3 }]);
      const leader = b.leaderOf('key');
      const others = b.machines.filter((machine) => machine !== leader);
      const passTo = async (site: Scenario, from: Scenario): Promise<void> => {
        const rows = (await rowsByKey({ scenario: from, machines: from.machines })).get('key') ?? [];
        for (const { node } of site.machines)
          for (const { address, object } of rows) node?.replica.merge(address, object, LOG, IGNORE_RESULT);
        await site.advance(10);
      };
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hset key removed 1 kept 1');
      await send(b, 'hset key x 1 y 1 z 1');
      await passTo(b, a);
      await send(a, 'hdel key removed');
      await passTo(a, b);
      await send(a, 'hset key kept 2');
      await expectAt([b], 'hlen key', ':5');
      await b.advance(1_000);
      // The sweeps of both leaders are behind.
      for (const { node } of [leader, a.node(1)]) if (node) node.replica.elements.upkeep.due = function* () {};
      a.heal();
      await caughtUp(a, b);
      await a.advance(FREED_MS);
      leader.crash('process');
      await b.advance(5_000);
      assert.equal(await b.run(others[0], 'hlen', 'key'), ':4');
    },
  },

  'a large list does not count the rows of a concurrent set that has expired': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      await send(a, 'sadd key a b c');
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      for (const line of ['sadd key d e', 'pexpire key 1']) await send(a, line);
      await a.advance(12_000);
      for (const line of ['del key', 'rpush key x y z']) await send(b, line);
      const rows = await rowsByKey({ scenario: a, machines: a.machines });
      deliver({ scenario: b, machines: b.machines }, rows.get('key') ?? []);
      await b.advance(10);
      await expectAt([b], 'llen key', ':3');
    },
  },

  'a HyperLogLog outlives the TTL of a concurrent one that was deleted before its deadline': {
    async run() {
      const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
      area.cut(a, b, FOREVER_MS);
      const deliverToA = async (): Promise<void> => {
        const rows = await rowsByKey({ scenario: b, machines: b.machines });
        deliver({ scenario: a, machines: a.machines }, rows.get('log') ?? []);
        await a.advance(10);
      };
      await send(a, 'pfadd log kept');
      for (const line of ['pfadd log deleted', 'expire log 2']) await send(b, line);
      await deliverToA();
      for (const line of ['del log', 'pfadd log new']) await send(b, line);
      await a.advance(12_000);
      await expectAt([a], 'pfcount log', ':0');
      await deliverToA();
      await expectAt([a], 'pfcount log', ':2');
    },
  },

  'a deletion spares the members that have not arrived, although later ones have': {
    async run() {
      const [, a, b] = await linkedSites([LARGE, LARGE]);
      await send(a, 'sadd set a b c');
      await caughtUp(a, b);
      const release = holdBack((address) => isElement(address) && address.key.endsWith('late'));
      try {
        for (const member of ['late', 'early']) await send(b, `sadd set ${member}`);
        await a.advance(1_000);
        await expectAt([a], 'scard set', ':4');
        await expectAt([a], 'del set', ':1');
        await a.advance(1_000);
      } finally {
        release();
      }
      await caughtUp(a, b);
      await expectAt([a], 'smembers set', 'late');
      await caughtUp(a, b);
      await expectAt([b], 'smembers set', 'late');
    },
  },
  'a read does not revive a deleted collection whose row tombstones are still on their way': {
    async run() {
      const [, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['sadd set a b c', 'sadd set d', 'expire set 900']) await send(a, line);
      await caughtUp(a, b);
      const release = holdBack(isElement);
      try {
        await send(b, 'del set');
        await a.advance(1_000);
        await expectAt([a], 'scard set', ':0');
      } finally {
        release();
      }
      await caughtUp(a, b);
      await expectAt([a, b], 'exists set', ':0');
    },
  },
  'a removed member stays removed after its tombstone is reaped, although a base still has it': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      area.cut(a, b, FOREVER_MS);
      for (const line of ['sadd set x', 'sadd set y z', 'srem set x']) await send(a, line);
      for (const line of ['sadd set p', 'sadd set q r']) await send(b, line);
      a.heal();
      await caughtUp(a, b);
      await passDays(area, a, 3);
      await reap(a);
      assert(!(await rowsAt(a)).has(a.small.cluster.addressOf('set').element('x').name));
      await restartAll(a);
      await expectAt([a, b], 'scard set', ':5');
    },
  },
  'while W nodes are down, expired data is kept for a renewal unless the nodes evict': {
    async run() {
      for (const evictionPolicy of ['noeviction', 'allkeys-lru'] as const) {
        const cluster = await Scenario.begin(LOGGED.keyspaces, 5);
        await restartAll(cluster, (machine) => {
          machine.options = { ...machine.options, evictionPolicy };
        });
        for (const machine of cluster.machines.slice(3)) machine.crash('process');
        await cluster.advance(5_000);
        const key = cluster.keyLedBy(cluster.node(1));
        for (const line of [`hset ${key} field ${'x'.repeat(2_000)}`, `pexpire ${key} 500`]) await send(cluster, line);
        await cluster.advance(12_000);
        const row = nodeOf(cluster).replica.peek(cluster.small.cluster.addressOf(key));
        assert.equal((row?.length ?? 0) > 2_000, evictionPolicy === 'noeviction');
      }
    },
  },
  'a read of a large hash whose fields have all expired does not defeat their renewal elsewhere': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['hset hash p 1 q 2 r 3', 'hexpire hash 40 FIELDS 3 p q r']) await send(a, line);
      await a.advance(30_000);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hexpire hash 900 FIELDS 3 p q r');
      for (const waitMs of [10_100, 15_000]) {
        await a.advance(waitMs);
        await expectAt([b], 'hgetall hash', '*0');
      }
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hmget hash p q r', '1 2 3');
    },
  },
  'a full disk accepts removals and TTLs, although they add a history': {
    async run() {
      const site = await Scenario.begin(LOGGED.keyspaces, 1, LARGE);
      for (const line of ['sadd set a b c d', 'set text value']) await send(site, line);
      site.fillDisk(site.node(1), true);
      for (const line of ['srem set a', 'expire set 9', 'expire text 9']) await expectAt([site], line, ':1');
    },
  },
  'a member that a deadline has hidden returns when a deletion removes that TTL': {
    async run() {
      const small = { ...SINGLE, ...LOGGED };
      const [area, a, b] = await linkedSites([small, small]);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'sadd set kept');
      for (const line of ['sadd set other', 'expire set 5']) await send(b, line);
      deliver(
        { scenario: a, machines: a.machines },
        (await rowsByKey({ scenario: b, machines: b.machines })).get('set') ?? [],
      );
      await send(b, 'del set');
      await a.advance(12_000);
      await expectAt([a], 'scard set', ':0');
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'smembers set', 'kept');
      await a.advance(60_000);
      for (const site of [a, b]) assert(site.holds(site.node(1), 'set'));
    },
  },
  'a deleted count stays deleted when the collection grows large again': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['hset hash p 1 q 2 r 3', 'hincrby hash n 30']) await send(b, line);
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      for (const line of ['del hash', 'hset hash n 100', 'hset hash s 1 t 2']) await send(a, line);
      await send(b, 'hincrby hash n 5');
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hget hash n', '105');
    },
  },
  'expired keys are freed without being read, also if their first TTL was concurrent with a write': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['sadd set p q r', `hset hash field ${'x'.repeat(2_000)}`, 'expire hash 2'])
        await send(a, line);
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'expire set 10');
      await send(b, 'sadd set s');
      a.heal();
      await a.advance(FREED_MS);
      assert(((await rowsAt(a)).get('hash')?.length ?? 0) < 500);
      await expectAt([a, b], 'exists set', ':0');
    },
  },
  'the sweep of an expired field does not remove what a small version has since written to it': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      await send(a, 'hset hash p 1 q 2 r 3');
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      await send(b, 'hexpire hash 1 FIELDS 1 p');
      const rows = await rowsByKey({ scenario: b, machines: b.machines });
      await a.advance(30_000);
      for (const line of ['del hash', 'hset hash p new']) await send(a, line);
      deliver({ scenario: a, machines: a.machines }, rows.get('hash') ?? []);
      await a.advance(8_000);
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hgetall hash', 'p new');
    },
  },
  'a new link does not bring back what was removed from a collection soon after it grew': {
    async run() {
      const [area, a] = await linkedSites([{ ...LOGGED, smallElementsMax: 2 }]);
      const grow = async (key: string): Promise<void> => {
        for (const line of ['x 1 y 2', 'p 3 q 4']) await send(a, `hset ${key} ${line}`);
        for (const line of [`hdel ${key} x`, `hpexpire ${key} 300 FIELDS 1 y`]) await send(a, line);
      };
      await grow('old');
      await passDays(area, a, 3);
      await reap(a);
      await grow('recent');
      await a.advance(5_000);
      const b = await area.add('b', LARGE);
      const release = holdBack(isElement);
      try {
        assert.equal(await tryLink(b, a), undefined);
        await a.advance(1_000);
        for (const key of ['old', 'recent']) await expectAt([a], `hlen ${key}`, ':2');
        await send(b, 'hlen old');
      } finally {
        release();
      }
      await caughtUp(a, b);
      for (const key of ['old', 'recent']) await expectAt([a, b], `hgetall ${key}`, 'p 3 q 4');
    },
  },
  'the TTL of a field ends its concurrent version in a small hash, although no command has merged them': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hset hash f small');
      for (const line of ['hset hash f large p 1 q 2', 'hexpire hash 10 FIELDS 1 f']) await send(b, line);
      a.heal();
      await a.advance(FREED_MS);
      for (const site of [a, b]) await restartAll(site);
      await expectAt([a, b], 'hgetall hash', 'p 1 q 2');
    },
  },
  'a field of a large hash returns when a deletion removes the TTL that has ended it': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      await send(a, 'hset hash f old p 1 q 2');
      await a.advance(30_000);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hset hash f new');
      await send(b, 'hexpire hash 2 FIELDS 1 f');
      const rows = await rowsByKey({ scenario: b, machines: b.machines });
      deliver({ scenario: a, machines: a.machines }, rows.get('hash') ?? []);
      await send(b, 'del hash');
      await a.advance(12_000);
      await expectAt([a], 'hexists hash f', ':0');
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hgetall hash', 'f new');
    },
  },
  'a large set that is emptied while W nodes are down does not pass its TTL on': {
    async run() {
      const cluster = await Scenario.begin(LOGGED.keyspaces, 5, { smallElementsMax: 2 });
      await cluster.until('all nodes to catch up', () => cluster.machines.every(isCaughtUp));
      const key = cluster.keyLedBy(cluster.node(1));
      const others = cluster.machines.filter((machine) => !cluster.primariesOf(key).includes(machine));
      for (const line of [`sadd ${key} a b c`, `expire ${key} 900`]) await send(cluster, line);
      for (const machine of others) machine.crash('process');
      await cluster.advance(5_000);
      for (const line of [`srem ${key} a b c`, `sadd ${key} d`]) await send(cluster, line);
      await expectAt([cluster], `ttl ${key}`, ':-1');
    },
  },
  'a deletion removes the TTL that was set on a field while it was deleted elsewhere': {
    async run() {
      const [area, a, b, c] = await linkedSites([LARGE, LARGE, LARGE]);
      await send(a, 'hset hash f 1 p 1 q 1');
      await caughtUp(a, b, c);
      c.node(1).crash('process');
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hdel hash f');
      await send(b, 'hexpire hash 900 FIELDS 1 f');
      a.heal();
      await a.advance(15_000);
      for (const line of ['del hash', 'hset hash f 2 x 1 y 1']) await send(a, line);
      await expectAt([a], 'httl hash FIELDS 1 f', ':-1');
    },
  },
  'a transaction refills and renews a large hash whose fields have expired while W nodes are down': {
    async run() {
      const cluster = await Scenario.begin(LOGGED.keyspaces, 5, { smallElementsMax: 2 });
      await cluster.until('all nodes to catch up', () => cluster.machines.every(isCaughtUp));
      const key = cluster.keyLedBy(cluster.node(1));
      await send(cluster, `hset ${key} p 1 q 2 r 3`);
      for (const machine of cluster.machines) if (!cluster.primariesOf(key).includes(machine)) machine.crash('process');
      await cluster.advance(5_000);
      await send(cluster, `hpexpire ${key} 100 FIELDS 3 p q r`);
      await cluster.advance(150);
      const refill = cluster.transact(cluster.node(1), [key], async (within) => {
        await call(within, 'hset', key, 'f', '7');
        await call(within, 'expire', key, '900');
      });
      await cluster.until('the transaction', () => refill.answer !== undefined);
      assert.deepEqual([refill.answer, await send(cluster, `hgetall ${key}`)], ['done', 'f 7']);
    },
  },
  'a write to an expired large hash during a partition removes the old value of a field that is incremented elsewhere':
    {
      async run() {
        const world = await clusterSides(1, 2);
        const [{ scenario, machines: many }, { machines: few }] = world.sides;
        const key = Array.from({ length: 50 }, (_, at) => `k${at}`).find(
          (name) => world.shares(name) && few.includes(scenario.leaderOf(name)),
        );
        const run = ([machine]: readonly Machine[], line: string) => scenario.run(machine, ...line.split(' '));
        for (const fields of ['f 0 p 1 q 2', 'f 500']) await run(many, `hset ${key} ${fields}`);
        await world.cut();
        await run(few, `hincrby ${key} f 1`);
        await run(many, `hpexpire ${key} 100 FIELDS 3 f p q`);
        await scenario.advance(110);
        await run(many, `hset ${key} x 1`);
        await scenario.advance(15_000);
        await world.heal();
        assert.equal(await run(few, `hget ${key} f`), '1');
      },
    },
  'a field stays removed although another site converts its hash over the swept row of an expired field': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['hset hash f 1 p 1 q 1', 'hpexpire hash 500 FIELDS 1 f']) await send(a, line);
      for (const line of ['del hash', 'hset hash f 2 g 2']) await send(a, line);
      await a.advance(8_000);
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'hset hash h 2');
      await send(b, 'hdel hash f');
      a.heal();
      await caughtUp(a, b);
      await expectAt([a, b], 'hexists hash f', ':0');
    },
  },
  'the expired fields of a large hash are freed': {
    async run() {
      const [, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['hset hash p 1 q 2 r 3', `hset hash big ${'x'.repeat(2_000)}`, 'hexpire hash 2 FIELDS 1 big'])
        await send(a, line);
      await a.advance(FREED_MS);
      for (const site of [a, b]) for (const row of (await rowsAt(site)).values()) assert(row.length < 1_000);
    },
  },
  'a large hash disappears although a field TTL was set concurrently with its deletion': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      await send(a, 'hset hash p 1 q 2 r 3');
      await a.advance(30_000);
      area.cut(a, b, FOREVER_MS);
      await send(a, 'del hash');
      await send(b, 'hexpire hash 9000 FIELDS 1 p');
      a.heal();
      await a.advance(FREED_MS);
      await expectAt([a, b], 'exists hash', ':0');
    },
  },
  'a comparison in the middle of reaping leaves extra tombstones at the other sites, until the next scan': {
    isLong: true,
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const line of ['zadd scores 1 p 2 q 3 r', 'del scores']) await send(a, line);
      await a.advance(30_000);
      const counts = async () => [(await rowsAt(a)).size, (await rowsAt(b)).size];
      // The other sites drop the tombstones first. Hold the reaping site until the periodic comparison has run.
      const { agreed } = SiteReaping.prototype;
      const held: (() => void)[] = [];
      SiteReaping.prototype.agreed = async function (round, candidates) {
        const result = await agreed.call(this, round, candidates);
        if (round === ROUND_DROP && result.length > 0) await new Promise<void>((resume) => held.push(resume));
        return result;
      };
      try {
        for (let day = 0; day < 4 && held.length === 0; day++) {
          await passDays(area, a, 1);
          if (held.length === 0) void nodeOf(a).reaper.scan();
          await a.advance(2_000);
        }
      } finally {
        SiteReaping.prototype.agreed = agreed;
      }
      assert(held.length > 0, 'nothing was reaped');
      const compare = () => area.skip(EXCHANGE_PERIOD_MS).then(() => a.advance(15_000));
      await compare();
      for (const resume of held) resume();
      await a.advance(1_000);
      assert.deepEqual(await counts(), [0, 4]);
      await expectAt([a, b], 'zcard scores', ':0');
      await compare();
      await reap(a);
      assert.deepEqual(await counts(), [0, 0]);
    },
  },
  'a key that is refilled before the row tombstones of its deletion arrive shows only the new members': {
    async run() {
      const [, a, b, c] = await linkedSites([LARGE, LARGE, LARGE]);
      for (const line of ['sadd set p q r', 'sadd set s']) await send(c, line);
      await caughtUp(a, b, c);
      const release = holdBack(isElement);
      try {
        await send(b, 'del set');
        await a.advance(1_000);
        await send(a, 'sadd set x y z');
        await expectAt([a], 'scard set', ':3');
      } finally {
        release();
      }
    },
  },
  'a base does not restore flushed counters': {
    async run() {
      const [area, a, b] = await linkedSites([LARGE, LARGE]);
      for (const field of 'pqr') await send(a, `hincrby hash ${field} 1`);
      await caughtUp(a, b);
      area.cut(a, b, FOREVER_MS);
      await a.advance(100);
      await a.waitFor(nodeOf(a).databases.flush([DB]));
      await a.advance(2_000);
      await send(b, 'hset hash g 1');
      const rows = await rowsByKey({ scenario: b, machines: b.machines });
      deliver({ scenario: a, machines: a.machines }, rows.get('hash') ?? []);
      await a.advance(10);
      await expectAt([a], 'hgetall hash', 'g 1');
    },
  },
});
