/** Tests that all nodes of a cluster, and linked sites, come to place keys by the same patterns. */
import test from 'ava';
import { SPANNING } from '../../../cluster/executor/limits.js';
import type { Store } from '../../../cluster/ports/store.js';
import { rowKey } from '../../../cluster/replicated-config/config-row.js';
import { writeRows } from '../../../cluster/storage/disk/store-calls.js';
import { SEED } from '../../run-mode.js';
import { Scenario } from '../fixtures/scenario.js';
import { SmallCluster } from '../fixtures/small-cluster.js';
import { converge, expectAt, LOGGED, nodeOf, send, tryLink } from '../sites/linked-sites.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { WideArea } from '../world/wide-area.js';

const CHOICES = [[], ['q:*:'], ['q:*:', 'r:*:'], ['q:'], ['*:']];
const KEYS = ['plain', ...['q:a:', 'q:b:', 'r:a:'].flatMap((prefix) => [`${prefix}1`, `${prefix}2`])];
const SETTLED_MS = 8_000;

function configure(machine: Machine, placementPatterns: readonly string[]): void {
  machine.options = { ...machine.options, placementPatterns };
}

function patternsOf(...clusters: readonly Scenario[]): string[] {
  return [...new Set(clusters.flatMap(({ machines }) => machines.map(({ node }) => `${node?.patterns.patterns}`)))];
}

for (const isElastic of [false, true]) {
  const membership = isElastic ? 'gossiped' : 'static';
  test(`a cluster with ${membership} membership keeps its patterns and keys, whatever later nodes are given (seed ${SEED})`, async (t) => {
    const random = new Prng(SEED);
    for (const placementPatterns of CHOICES.slice(0, 3)) {
      const cluster = await Scenario.begin(LOGGED.keyspaces, 4, {
        isElastic,
        placementPatterns,
        random: random.fork(),
      });
      const written = new Map<string, string>();
      for (let step = 0; step < 6; step++) {
        const machine = random.pick(cluster.machines);
        const action = random.pick(['restart', 'empty', 'empty and start first', isElastic ? 'join' : 'restart']);
        if (action === 'join') {
          const joiner = cluster.small.cluster.add({ seeds: [machine] });
          configure(joiner, random.pick(CHOICES));
          joiner.start();
        } else {
          for (const each of action === 'empty and start first' ? cluster.machines : [machine]) each.crash('process');
          if (action !== 'restart') machine.replaceDisk(undefined);
          configure(machine, random.pick(CHOICES));
          machine.start();
          await cluster.advance(3_000);
        }
        await cluster.small.recover(SETTLED_MS * 1_000);
        t.deepEqual(patternsOf(cluster), [`${placementPatterns}`], `after step ${step}, ${action}`);
        const key = random.pick(KEYS);
        written.set(key, await cluster.run(random.pick(cluster.machines), 'RPUSH', key, 'x'));
        await cluster.advance(500);
      }
      for (const machine of cluster.machines)
        for (const [key, length] of written) t.is(await cluster.run(machine, 'LLEN', key), length, key);
    }
  });
}

test('a cluster from a release without patterns keeps its placement, and gives it to a new node', async (t) => {
  const cluster = await Scenario.begin(LOGGED.keyspaces, 3, { isElastic: true });
  for (const key of KEYS) await cluster.run(cluster.node(1), 'RPUSH', key, 'x');
  for (const machine of cluster.machines) {
    const removal = [{ key: rowKey('placement patterns'), value: undefined }];
    await cluster.waitFor(writeRows(machine.incarnation?.store as Store, removal, true));
    machine.crash('process');
    configure(machine, ['q:*:']);
  }
  const joiner = cluster.small.cluster.add({ seeds: [cluster.node(1)] });
  configure(joiner, ['q:*:']);
  await cluster.small.recover(SETTLED_MS * 1_000);
  t.deepEqual(patternsOf(cluster), ['']);
  for (const key of KEYS) t.is(await cluster.run(joiner, 'LLEN', key), ':1');
});

test('two nodes that have used different patterns get no link', async (t) => {
  const cluster = await Scenario.begin(LOGGED.keyspaces, 3, { placementPatterns: ['q:*:'] });
  await cluster.run(cluster.node(1), 'RPUSH', 'q:a:1', 'x');
  await cluster.advance(500);
  const [first, ...emptied] = cluster.machines;
  for (const machine of cluster.machines) machine.crash('process');
  for (const machine of emptied) {
    machine.replaceDisk(undefined);
    configure(machine, ['q:']);
    machine.start();
  }
  await cluster.advance(SETTLED_MS);
  await cluster.tryRun(emptied[0], 'RPUSH', 'q:a:2', 'x');
  first.start();
  await cluster.advance(SETTLED_MS);
  t.deepEqual(patternsOf(cluster), ['q:*:', 'q:']);
  t.false([...(first.node?.peers.values() ?? [])].some((peer) => peer.reachable()));
});

test('the empty one of two sites adopts the patterns of the other, whichever adds the link', async (t) => {
  for (const [used, unused] of [
    [[], ['q:*:']],
    [['q:*:'], []],
    [['q:*:'], ['q:']],
  ]) {
    for (const isJoinerEmpty of [true, false]) {
      const area = new WideArea(SEED);
      const old = await area.add('a', { placementPatterns: used });
      const fresh = await area.add('b', { placementPatterns: unused, partitionCount: 16 });
      for (const key of KEYS) await send(old, `RPUSH ${key} x`);
      t.is(await (isJoinerEmpty ? tryLink(fresh, old) : tryLink(old, fresh)), undefined);
      await converge(old, fresh);
      t.deepEqual(patternsOf(old, fresh), [`${used}`]);
      for (const key of KEYS) await expectAt([fresh], `LLEN ${key}`, ':1');
    }
  }
});

test('sites that have used different patterns are not linked', async (t) => {
  const area = new WideArea(SEED);
  const sites = [await area.add('a'), await area.add('b', { placementPatterns: ['q:*:'] })];
  for (const site of sites) await send(site, 'RPUSH q:a:1 x');
  t.regex(
    (await tryLink(sites[1], sites[0], true)) ?? '',
    /b has .*placement-patterns q:\*:, but a has .* link it before clients connect/,
  );
  t.deepEqual(patternsOf(...sites), ['', 'q:*:']);
});

test('a node reports a busy prefix whose transactions span leaders, until they stop', async (t) => {
  const cluster = await Scenario.begin(undefined, 5, { placementPatterns: ['q:*:'] });
  const origin = cluster.node(1);
  const apart = () => [2, 3].map((at) => cluster.keyLedBy(cluster.node(at), 'cart:'));
  for (let ms = 0; ms < 2 * SPANNING.windowMs; ms += 150) {
    for (const keys of [apart(), apart(), apart(), ['q:a:1', 'q:a:2'], ['q:a:1', 'q:a:2']])
      cluster.transact(origin, keys, () => Promise.resolve());
    await cluster.advance(150);
  }
  const [{ prefix, jobsPerSecond }, ...others] = origin.node?.spanningPrefixes() ?? [];
  t.deepEqual([prefix, Math.abs(jobsPerSecond - 20) <= 2, others], ['cart:', true, []]);
  await cluster.advance(2 * SPANNING.windowMs);
  t.deepEqual(origin.node?.spanningPrefixes(), []);
});

test('a single node with keys keeps its patterns in a handshake with an empty one', async (t) => {
  const cluster = await Scenario.begin(LOGGED.keyspaces, 1, { isElastic: true, placementPatterns: ['q:*:', 'r:*:'] });
  await cluster.run(cluster.node(1), 'RPUSH', 'plain', 'x');
  const empty = await Scenario.begin(LOGGED.keyspaces, 1, { isElastic: true, placementPatterns: ['q:*:'] });
  const [own, other] = [cluster, empty].map((each) => nodeOf(each).patterns);
  const [sent, received] = [own.announce(), other.announce()];
  t.deepEqual([own.check(sent, received), other.check(received, sent)], [undefined, undefined]);
  t.deepEqual(patternsOf(cluster, empty), ['q:*:,r:*:']);
});

test('founders that start together with different patterns agree, and all know it', async (t) => {
  const small = new SmallCluster({ nodes: 2, random: new Prng(SEED), placementPatterns: ['q:*:'] });
  configure(small.machines[1], ['q:*:', 'r:*:']);
  await small.open();
  t.deepEqual(
    small.machines.map(({ node }) => `${node?.patterns.patterns} ${node?.patterns.areConfirmed}`),
    ['q:*: true', 'q:*: true'],
  );
});
