/** Nodes that share machines. The simulator calls each node a `Machine`; here a layout names the real one of each. */
import test from 'ava';
import { isElastic } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { byMode } from '../../run-mode.js';
import { sendTo } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import { put, Scenario } from '../fixtures/scenario.js';
import { ROW, type SmallClusterOptions } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const DETECTED_MS = 5_000;
const COMMANDS = ['set', 'incrby', 'append', 'SADD', 'RPUSH'];
const PARTITIONS = 16;
/** For scenarios that need a key on three particular nodes, which need not be neighbours. */
const SCATTERED = { scheme: 'scattered' } as const;

/** A cluster in which node k runs on the machine `layout[k]`. */
class Layout {
  private constructor(
    readonly scenario: Scenario,
    readonly layout: string[],
  ) {}

  /** The nodes name their machines only at a restart, so that the replicas are not spread. */
  static async begin(text: string, row: KeyspaceRow = LOGGED, options: Partial<SmallClusterOptions> = {}) {
    const layout: string[] = [];
    const scenario = await Scenario.begin([row], options.nodes ?? text.length, {
      isElastic: true,
      partitionCount: PARTITIONS,
      machineOption: (host) => layout[Number.parseInt(host.slice(1), 10) - 1],
      ...options,
    });
    await scenario.advance(1_000);
    layout.push(...text);
    for (const node of scenario.machines) node.crash('process');
    for (const node of scenario.machines) node.start();
    await scenario.advance(DETECTED_MS);
    return new Layout(scenario, layout);
  }

  machineOf(node: Machine): string {
    return this.layout[Number.parseInt(node.host.slice(1), 10) - 1];
  }

  on(machines: string): Machine[] {
    return this.scenario.machines.filter((node) => machines.includes(this.machineOf(node)));
  }

  machinesWith(key: string): number {
    const holders = this.scenario.machines.filter((node) => this.scenario.holds(node, key));
    return new Set(holders.map((node) => this.machineOf(node))).size;
  }

  /** The primaries of each partition, as the first node sees them. */
  primaries(): Machine[][] {
    const { machines } = this.scenario;
    return Array.from({ length: PARTITIONS }, (_, at) => {
      const targets = machines[0].node?.routes.placement(at as Partition, 3).targets.slice(0, 3) ?? [];
      return targets.flatMap(({ id }) => machines.filter((node) => node.id === id));
    });
  }

  fewestMachines(): number {
    return Math.min(...this.primaries().map((nodes) => new Set(nodes.map((node) => this.machineOf(node))).size));
  }

  async spread(): Promise<string | undefined> {
    const membership = this.scenario.node(1).node?.membership;
    if (membership === undefined || !isElastic(membership)) throw new Error('the first node is down');
    const error = await this.scenario.waitFor(membership.spread());
    await this.scenario.advance(6 * DETECTED_MS);
    return error;
  }

  /** Runs each command on new keys at each of the nodes. Returns the distinct outcomes. */
  async outcomesAt(nodes: readonly Machine[], round: string): Promise<string[]> {
    const run = async ({ host, node }: Machine, name: string, key: string): Promise<string> => {
      const reply = node ? await sendTo(node, [name, key, '1']) : `-${host} is down`;
      return reply.startsWith('-') ? reply : `on ${Math.min(2, this.machinesWith(key))}`;
    };
    const outcomes = nodes.flatMap((node) =>
      COMMANDS.flatMap((name) => [...'01234567'].map((at) => run(node, name, `${round}${node.host}${name}${at}`))),
    );
    return [...new Set(await this.scenario.waitFor(Promise.all(outcomes)))].sort();
  }
}

/** Writes new keys under random delays. Returns, for each acknowledged key, the machines that had it at that moment. */
async function machinesAtAcknowledgement(cluster: Layout, random: Prng, fault: (step: number) => void) {
  const { scenario } = cluster;
  const counts: number[] = [];
  const record = (keys: readonly string[]): void => {
    counts.push(...keys.map((key) => cluster.machinesWith(key)));
  };
  for (let step = 0; step < 160; step++) {
    const [node, other] = [random.pick(scenario.machines), random.pick(scenario.machines)];
    fault(step);
    if (other !== node) scenario.delay(node, other, random.between(1, 100));
    if (node.node === undefined) continue;
    const keys = [`a${step}`, `b${step}`];
    const wanted = keys.map((key) => ({ address: scenario.small.cluster.addressOf(key), reads: true }));
    void sendTo(node.node, [random.pick(COMMANDS), `c${step}`, '1']).then(
      (reply) => isFailure(reply) || record([`c${step}`]),
    );
    node.node.openSession().transact(
      wanted,
      (within, end) => {
        for (const key of keys) put(within, key, '1');
        end();
      },
      (failure) => failure ?? record(keys),
    );
    await scenario.advance(50);
  }
  return counts;
}

for (const [layout, sloppy] of [
  ['aab', true],
  ['aabb', false],
  ['abcab', false],
] as const) {
  test.serial(`on machines ${layout}, writes wait for a second machine while all nodes are up`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = 0; seed < byMode(1, 4); seed++) {
      const cluster = await Layout.begin(layout, { ...LOGGED, sloppy }, { jitterUs: 5_000 });
      const counts = await machinesAtAcknowledgement(cluster, new Prng(seed), () => undefined);
      t.true(counts.length > 400, `seed ${seed}: ${counts.length} writes`);
      t.is(Math.min(...counts), 2, `seed ${seed}`);
    }
  });
}

for (const layout of ['abcab', 'aabbcc']) {
  test.serial(`on machines ${layout}, every acknowledged write is on two while machines are cut off`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = 0; seed < byMode(1, 6); seed++) {
      const [cluster, random] = [await Layout.begin(layout, LOGGED, { jitterUs: 5_000 }), new Prng(seed)];
      const { scenario } = cluster;
      if (seed % 2 === 1) await cluster.spread();
      const counts = await machinesAtAcknowledgement(cluster, random, (step) => {
        if (step % 80 === 79) scenario.heal();
        if (step % 80 !== 10) return;
        const inside = cluster.on(random.pick([...'ab']));
        for (const other of scenario.machines)
          if (!inside.includes(other)) for (const node of inside) scenario.cut(node, other);
      });
      t.true(counts.length > 100, `seed ${seed}: ${counts.length} writes`);
      t.is(Math.min(...counts), 2, `seed ${seed}`);
    }
  });
}

for (const [layout, sloppy, strict] of [
  ['aaa', true, false],
  ['aab', true, false],
  ['aabb', true, false],
  ['aab', false, false],
  ['aab', false, true],
] as const) {
  const kind = strict ? 'strict' : sloppy ? 'sloppy' : 'non-sloppy';
  test.serial(`on machines ${layout}, ${kind} writes continue on one machine alone`, async (t) => {
    const cluster = await Layout.begin(layout, { ...LOGGED, sloppy, strict });
    for (const node of cluster.on('b')) node.crash('power');
    await cluster.scenario.advance(DETECTED_MS);
    const outcomes = await cluster.outcomesAt(cluster.on('a'), 'alone');
    t.deepEqual(
      outcomes.filter((outcome) => !outcome.startsWith('on ')),
      [],
    );
    t.is(cluster.on('a')[0].node?.readiness.check(), undefined);
  });
}

test.serial('five nodes on three machines write to two while any one is down, and stop with the second', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (const lost of 'abc') {
    const cluster = await Layout.begin('abcab');
    const { scenario } = cluster;
    t.is(cluster.fewestMachines(), 2);
    for (const node of cluster.on(lost)) node.crash('power');
    await scenario.advance(DETECTED_MS);
    t.deepEqual(await cluster.outcomesAt(cluster.on('abc'.replace(lost, '')), 'first'), ['on 2']);
    if (lost !== 'b') continue;
    for (const node of cluster.on('c')) node.crash('power');
    await scenario.advance(DETECTED_MS);
    const outcomes = await cluster.outcomesAt(cluster.on('a'), 'second');
    t.true(outcomes.includes('-NOREPLICAS 1 of 2 required machines can be reached; nothing was written'));
    for (const outcome of outcomes) t.regex(outcome, /^-(NOREPLICAS|CLUSTERDOWN) /);
  }
});

test.serial('a strict write waits for the voter on the other machine', async (t) => {
  const { scenario } = await Layout.begin('aab', { ...LOGGED, strict: true });
  const [first, second, third] = scenario.machines;
  const key = scenario.keyLedBy(first);
  t.is(await scenario.run(first, 'set', key, '1'), '+OK');
  for (const node of [first, second]) scenario.delay(node, third, 300);
  const write = scenario.set(first, key, '2');
  await scenario.advance(200);
  t.is(write.answer, undefined);
  await scenario.advance(200);
  t.is(write.answer, 'done');
});

test.serial('a node that restarts on another machine keeps its partitions, and counts for that machine', async (t) => {
  const cluster = await Layout.begin('abcab');
  const { scenario } = cluster;
  const unnamed = await Layout.begin('', LOGGED, { nodes: 5 });
  const hosts = (of: Layout) => of.primaries().map((nodes) => nodes.map(({ host }) => host));
  t.deepEqual(hosts(cluster), hosts(unnamed), 'naming the machines moves nothing');
  t.is(await cluster.spread(), undefined);
  t.is(cluster.fewestMachines(), 3);
  const spread = hosts(cluster);
  scenario.node(4).crash('power');
  cluster.layout[3] = 'c';
  await scenario.advance(DETECTED_MS);
  scenario.node(4).start();
  await scenario.advance(2 * DETECTED_MS);
  t.deepEqual(hosts(cluster), spread);
  t.is(cluster.fewestMachines(), 2);
  t.is(Math.min(...(await machinesAtAcknowledgement(cluster, new Prng(0), () => undefined))), 2);
  await cluster.spread();
  t.is(cluster.fewestMachines(), 3);
});

test.serial('nodes that join spread the replicas over the machines, but not during an upgrade', async (t) => {
  for (const [protocolVersionMax, machines] of [
    [undefined, 3],
    [15, 2],
  ] as const) {
    const cluster = await Layout.begin('abcab', LOGGED, { nodes: 3, protocolVersionMax });
    cluster.scenario.join();
    cluster.scenario.join();
    await cluster.scenario.advance(8 * DETECTED_MS);
    t.is(cluster.fewestMachines(), machines);
    t.is((await cluster.spread())?.split(':')[0], protocolVersionMax && 'the upgrade is not finalized');
  }
});

/** A key whose primaries are the first three nodes. */
function keyOfFirstThree({ scenario }: Layout): string {
  const hostsOf = (key: string): string =>
    `${scenario
      .primariesOf(key)
      .map(({ host }) => host)
      .sort()}`;
  const key = Array.from({ length: 1_000 }, (_, at) => `k${at}`).find((each) => hostsOf(each) === 'n1,n2,n3');
  if (key === undefined) throw new Error('no key has these primaries');
  return key;
}

for (const isHandedOff of [true, false]) {
  const when = isHandedOff ? 'after' : 'before';
  test.serial(
    `a write that a fallback has acknowledged survives the loss of a machine ${when} its handoff`,
    async (t) => {
      const cluster = await Layout.begin('aabbc', LOGGED, SCATTERED);
      const [{ scenario }, key] = [cluster, keyOfFirstThree(cluster)];
      const [first, second, third] = scenario.machines;
      await scenario.run(first, 'set', key, '1');
      await scenario.advance(DETECTED_MS);
      second.crash('process');
      for (const node of cluster.on('b')) scenario.cutOff(node);
      await scenario.advance(DETECTED_MS);
      t.is(await scenario.run(first, 'set', key, '100'), '+OK');
      if (isHandedOff) second.start();
      await scenario.advance(2 * DETECTED_MS);
      for (const node of isHandedOff ? [first, second] : [first]) node.crash('power');
      scenario.heal();
      await scenario.advance(2 * DETECTED_MS);
      t.deepEqual(await scenario.read(third, key), ['100']);
    },
  );
}

test.serial('a node waits for a lost machine if both nodes with a write have since moved to it', async (t) => {
  const cluster = await Layout.begin('abcad', LOGGED, SCATTERED);
  const [{ scenario }, key] = [cluster, keyOfFirstThree(cluster)];
  const [first, second, third, , fifth] = scenario.machines;
  fifth.crash('process');
  scenario.cutOff(third);
  await scenario.advance(DETECTED_MS);
  t.is(await scenario.run(first, 'set', key, '100'), '+OK');
  fifth.start();
  second.crash('process');
  cluster.layout[1] = 'a';
  second.start();
  await scenario.advance(2 * DETECTED_MS);
  for (const node of cluster.on('a')) node.crash('power');
  scenario.heal();
  await scenario.advance(2 * DETECTED_MS);
  t.true(third.node?.isCatchingUp);
});

test.serial('a new cluster spreads its replicas, but not an old one in which a founder gets a new disk', async (t) => {
  const isSpread = ({ machines }: Scenario) => machines[0].node?.membership.self.ringMachine !== undefined;
  const fresh = await Scenario.begin([LOGGED, { ...LOGGED, prefix: 's:', sloppy: false, strict: true }], 5, {
    isElastic: true,
    machineOption: (host) => '-abcab'[Number(host[1])],
  });
  await fresh.until('the replicas are spread', () => isSpread(fresh));
  t.is(fresh.node(1).node?.strict.stats().keyspaces[0]?.isServed, true);
  const { scenario, layout } = await Layout.begin('abca', LOGGED, { nodes: 5 });
  layout.push('b');
  await scenario.emptyDisk(scenario.node(5), 100);
  await scenario.advance(2 * DETECTED_MS);
  t.deepEqual([fresh, scenario].map(isSpread), [true, false]);
});
