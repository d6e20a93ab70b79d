/**
 * Scenarios that break naive designs of strict keys. Each returns the replies that clients received, and lists the
 * expected ones.
 */
import type { Keys } from '../../../cluster/executor/keys.js';
import { isElastic } from '../../../cluster/membership/membership.js';
import { call } from '../fixtures/connection.js';
import { add, put, REFUSED, type Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';
import { STRICT_KEYS } from './strict.js';
import { deliverAll, deliverOnlyTo, restartWith, settle, strictScenario } from './strict-setup.js';

const SECOND_MS = 1_000;
/** Long enough to detect that a node is down. */
const DETECTION_MS = 3 * SECOND_MS;

interface StrictScenario {
  readonly expected: readonly unknown[];
  readonly run: () => Promise<readonly unknown[]>;
}

export const STRICT_SCENARIOS = {
  'a strict transaction that reads two keys never sees half of a transfer': {
    expected: [200, '90', '110'],
    async run() {
      const scenario = await strictScenario();
      const [x, y] = [scenario.keyLedBy(scenario.node(1)), scenario.keyLedBy(scenario.node(2))];
      for (const key of [x, y]) await scenario.run(scenario.node(1), 'set', key, '100');
      let sum = 0;
      const reading = scenario.transact(scenario.node(3), [x, y], async (within) => {
        sum = Number(await call(within, 'get', x));
        await scenario.sleep(100);
        sum += Number(await call(within, 'get', y));
      });
      await scenario.advance(20);
      const moving = scenario.transact(scenario.node(4), [x, y], async (within) => move(within, x, y));
      await scenario.until('both', () => reading.answer === 'done' && moving.answer === 'done');
      return [sum, await scenario.run(scenario.node(5), 'get', x), await scenario.run(scenario.node(5), 'get', y)];
    },
  },

  'concurrent increments of a strict key from three nodes all apply': {
    expected: [60, '60'],
    async run() {
      const scenario = await strictScenario();
      const [key, ...primaries] = scenario.key();
      const requests = [];
      for (let round = 0; round < 20; round++, await scenario.advance(1)) {
        requests.push(...primaries.map((machine) => scenario.command(machine, 'incrby', key, '1')));
      }
      await scenario.advance(SECOND_MS);
      return [new Set(requests.map(({ answer }) => answer)).size, await scenario.run(primaries[0], 'get', key)];
    },
  },

  'an acknowledged strict transaction survives if its coordinator dies before any replica applies it': {
    expected: ['done', '-10', '11'],
    async run() {
      const { scenario, x, y, client, answer } = await transferThenCrash(() => []);
      return [answer, await scenario.run(client, 'get', x), await scenario.run(client, 'incrby', y, '1')];
    },
  },

  'a strict transaction survives if its coordinator dies and the only leader that applied it restarts': {
    expected: ['done', '-10', '10'],
    async run() {
      const { scenario, x, y, client, answer } = await transferThenCrash((leader) => [leader]);
      await scenario.advance(SECOND_MS / 10);
      scenario.leaderOf(x).crash('process');
      scenario.leaderOf(x).start();
      await scenario.advance(DETECTION_MS);
      return [answer, await scenario.run(client, 'get', x), await scenario.run(client, 'get', y)];
    },
  },

  'an aborted prepared write stays aborted when its only voter returns and another voter dies': {
    expected: ['old', 'old', 'old'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second, third] = scenario.key();
      await scenario.run(leader, 'set', key, 'old');
      await prepareOnlyAt(scenario, third, key, ['set', key, 'new']);
      scenario.cutOff(third);
      await scenario.advance(DETECTION_MS);
      const observed = [await scenario.run(leader, 'get', key)];
      leader.crash('power');
      scenario.heal();
      await scenario.advance(DETECTION_MS);
      return [...observed, await scenario.run(third, 'get', key), await scenario.run(second, 'get', key)];
    },
  },

  'a strict write that only the leader holds is not visible before or after the leader dies': {
    expected: [undefined, 'old'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'set', key, 'old');
      deliverOnlyTo([leader], 'vote');
      scenario.command(leader, 'set', key, 'new');
      await scenario.advance(20);
      const read = scenario.command(leader, 'get', key);
      await scenario.advance(100);
      leader.crash('power');
      deliverAll();
      return [read.answer, await scenario.run(second, 'get', key)];
    },
  },

  'a new leader recovers a strict write that it missed': {
    expected: ['6'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second, third] = scenario.key();
      await scenario.run(leader, 'set', key, '1');
      await scenario.advance(100);
      deliverOnlyTo([leader, third], 'vote', 'apply');
      await scenario.run(leader, 'set', key, '5');
      await scenario.advance(100);
      leader.crash('process');
      deliverAll();
      return [await scenario.run(second, 'incrby', key, '1')];
    },
  },

  'a hash field prepared on only one voter does not appear after a new leader adds another': {
    expected: ['g 2', 'g 2'],
    async run() {
      const scenario = await strictScenario({ smallElementsMax: 0 });
      const [key, leader, second] = scenario.key();
      await prepareOnlyAt(scenario, leader, key, ['hset', key, 'f', '1']);
      leader.crash('process');
      await scenario.advance(DETECTION_MS);
      await scenario.run(second, 'hset', key, 'g', '2');
      leader.start();
      await scenario.advance(2 * DETECTION_MS);
      return [await scenario.run(leader, 'hgetall', key), await scenario.run(second, 'hgetall', key)];
    },
  },

  'a strict transaction releases its other key when the only replica of an N = 1 key dies': {
    expected: ['Unavailable', '1'],
    async run() {
      const scenario = await strictScenario({
        rows: [STRICT_KEYS, { ...STRICT_KEYS, prefix: 'one', n: 1, r: 1, w: 1 }],
      });
      const [single, other] = [scenario.keyLedBy(scenario.node(1), 'one'), scenario.keyLedBy(scenario.node(2))];
      const moving = scenario.transact(scenario.node(3), [single, other], async (within) => {
        await scenario.sleep(100);
        move(within, single, other);
      });
      await scenario.advance(50);
      scenario.node(1).crash('power');
      await scenario.advance(2 * DETECTION_MS);
      const counted = await scenario.run(scenario.node(4), 'incrby', other, '1');
      await scenario.until('the transaction', () => moving.answer !== undefined);
      return [moving.answer, counted];
    },
  },

  'a script that read a strict key before a flush does not write based on the old value': {
    expected: [undefined, '1'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader] = scenario.key();
      await scenario.run(leader, 'set', key, '5');
      const counting = scenario.transact(scenario.another(leader), [key], (within) =>
        countSlowly(scenario, within, key, 200),
      );
      await scenario.advance(50);
      const failure = await flush(scenario, leader);
      await scenario.until('the script', () => counting.answer === 'done');
      return [failure, await scenario.run(leader, 'get', key)];
    },
  },

  'an isolated leader of strict keys refuses a flush and never serves flushed values': {
    expected: ['Unavailable', undefined, REFUSED, ''],
    async run() {
      const scenario = await strictScenario({ nodes: 3 });
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'set', key, 'old');
      scenario.cutOff(leader);
      await scenario.advance(DETECTION_MS);
      const observed = [
        await flush(scenario, leader),
        await flush(scenario, second),
        await scenario.tryRun(leader, 'get', key),
      ];
      scenario.heal();
      await scenario.advance(DETECTION_MS);
      return [...observed, await scenario.tryRun(leader, 'get', key)];
    },
  },

  'no strict update is lost when a leader stalls mid-transaction and is replaced': {
    expected: ['11', '12'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'set', key, '1');
      const counting = scenario.transact(leader, [key], (within) => countSlowly(scenario, within, key, 100));
      await scenario.advance(50);
      leader.freeze(DETECTION_MS * 1_000);
      const meanwhile = await scenario.run(second, 'incrby', key, '10');
      await scenario.until('the change', () => counting.answer !== undefined);
      await scenario.advance(DETECTION_MS);
      return [meanwhile, await scenario.run(leader, 'get', key)];
    },
  },

  'an isolated leader refuses strict requests both before and after it detects the partition': {
    expected: [REFUSED, '+OK', REFUSED, REFUSED, 'new'],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second] = scenario.key();
      await scenario.run(leader, 'set', key, 'old');
      scenario.cutOff(leader);
      const observed = [await scenario.tryRun(leader, 'get', key), await scenario.run(second, 'set', key, 'new')];
      observed.push(await scenario.tryRun(leader, 'get', key), await scenario.tryRun(leader, 'set', key, 'never'));
      scenario.heal();
      await scenario.advance(DETECTION_MS);
      return [...observed, await scenario.run(leader, 'get', key)];
    },
  },

  'a strict write survives a power loss when the next majority includes a voter that missed it': {
    expected: ['new'],
    async run() {
      const { scenario, key, leader, second, third } = await writtenAtTwo();
      for (const machine of [leader, second]) machine.crash('power');
      deliverAll();
      second.start();
      await scenario.advance(DETECTION_MS);
      return [await scenario.tryRun(third, 'get', key)];
    },
  },

  'strict reads are refused while one voter with a write has lost its disk and the other is down': {
    expected: [REFUSED, 'new'],
    run: () => restartWithDataLoss(false),
  },

  'a voter restored from an old disk does not count towards a majority': {
    expected: [REFUSED, 'new'],
    run: () => restartWithDataLoss(true),
  },

  'a new voter does not count until it has copied the data': {
    expected: [REFUSED, 'new'],
    async run() {
      const { scenario, key, leader, second, third } = await writtenAtTwo();
      deliverOnlyTo([], 'copy');
      await scenario.emptyDisk(second, 0);
      await scenario.advance(DETECTION_MS);
      leader.crash('process');
      await scenario.advance(DETECTION_MS);
      const observed = await scenario.tryRun(third, 'get', key);
      deliverAll();
      leader.start();
      await scenario.advance(DETECTION_MS);
      return [observed, await scenario.tryRun(third, 'get', key)];
    },
  },

  'after a majority loses its disks, strict keys are refused until an operator resets them': {
    expected: [REFUSED, 8, undefined, 'kept'],
    async run() {
      const scenario = await strictScenario({ nodes: 3 });
      const [key, leader, second, third] = scenario.key();
      await scenario.run(leader, 'set', key, 'kept');
      await scenario.advance(100);
      second.crash('power');
      await scenario.emptyDisk(leader, 0);
      await scenario.emptyDisk(second, 0);
      await scenario.advance(DETECTION_MS);
      const lost = scenario.machines.reduce((sum, machine) => sum + nodeOf(machine).strict.stats().withoutMajority, 0);
      const observed = [
        await scenario.tryRun(leader, 'get', key),
        lost,
        await scenario.waitFor(nodeOf(third).strict.reset()),
      ];
      await settle(scenario);
      return [...observed, await scenario.tryRun(leader, 'get', key)];
    },
  },

  'a strict reset succeeds while the wiped nodes are still receiving their partitions': {
    expected: [],
    async run() {
      for (const afterMs of [1_900, 2_000, 2_100]) {
        const scenario = await strictScenario({ nodes: 3, isElastic: true });
        for (let at = 0; at < 20; at++) await scenario.run(scenario.node(1), 'set', `k${at}`, 'v');
        await scenario.advance(100);
        scenario.node(3).crash('power');
        for (const at of [2, 3]) await scenario.emptyDisk(scenario.node(at), 0);
        await scenario.advance(afterMs);
        await scenario.waitFor(nodeOf(scenario.node(1)).strict.reset());
        await settle(scenario);
      }
      return [];
    },
  },

  'no strict key is writable on both sides of a network partition during a join': {
    expected: [[]],
    async run() {
      const wrong: string[] = [];
      for (const afterMs of [1_000, 1_300, 1_600, 2_000]) {
        const scenario = await strictScenario({ nodes: 3, isElastic: true });
        scenario.join();
        await scenario.advance(afterMs);
        wrong.push(...(await writtenByBothSides(scenario, [1, 4], [2, 3], () => undefined)));
      }
      return [wrong];
    },
  },

  'no strict key is writable on both sides of a network partition after each side forgets the other': {
    expected: [[]],
    async run() {
      const scenario = await strictScenario({ isElastic: true });
      const forgets = (one: Machine, other: Machine): void => {
        const { membership } = nodeOf(one);
        if (isElastic(membership)) void membership.forget(other.id);
      };
      return [await writtenByBothSides(scenario, [1, 2], [3, 4, 5], forgets)];
    },
  },

  'an expired strict lock stays expired on a node whose clock is behind': {
    expected: ['mine', '', ''],
    async run() {
      const scenario = await strictScenario();
      const [key, leader, second] = scenario.key();
      leader.skewMs = 400;
      await scenario.advance(SECOND_MS);
      scenario.transact(leader, [key], async (within) => {
        const written = { tombstone: false, expiryMs: Math.round(scenario.nowMs) + 600, value: Buffer.from('mine') };
        within.put(within.addressOf(DB, Buffer.from(key)), undefined, written, undefined, () => undefined);
      });
      await scenario.advance(50);
      const held = await scenario.run(leader, 'get', key);
      // The deadline then has passed only by the leader's clock.
      await scenario.advance(200);
      return [held, await scenario.run(leader, 'get', key), await scenario.run(second, 'get', key)];
    },
  },

  'the transition to strict mode waits for hints and resolves siblings': {
    expected: [REFUSED, 'hinted', 'later', 1],
    async run() {
      const scenario = await strictScenario({ rows: [{ ...ROW, durability: 'log' }] });
      const [key, ...primaries] = scenario.key();
      const fallback = scenario.another(...primaries);
      const other = scenario.another(fallback, ...primaries);
      for (const one of [fallback, other]) for (const primary of primaries) scenario.cut(one, primary);
      await scenario.advance(DETECTION_MS);
      await scenario.run(fallback, 'set', key, 'hinted');
      await scenario.run(fallback, 'set', 'both', 'earlier');
      await scenario.run(primaries[0], 'set', 'both', 'later');
      await restartWith(scenario, primaries[0], true);
      const observed = await scenario.tryRun(primaries[0], 'get', key);
      scenario.heal();
      await settle(scenario);
      await scenario.advance(SECOND_MS);
      const settled = scenario.machines.reduce(
        (sum, machine) => sum + nodeOf(machine).counters.strict_siblings_settled,
        0,
      );
      return [observed, await scenario.run(primaries[1], 'get', key), ...(await scenario.read(other, 'both')), settled];
    },
  },

  'strict mode ends once no node configures it, and can be enabled again': {
    expected: ['1', '2', '3', '4', REFUSED],
    async run() {
      const scenario = await strictScenario({ nodes: 3 });
      const [key, leader, second] = scenario.key();
      const observed = [await scenario.run(leader, 'incrby', key, '1')];
      for (const machine of scenario.machines) {
        if (!scenario.machines.every((each) => nodeOf(each).strict.isOn))
          return ['not strict, although a node still configures it'];
        await restartWith(scenario, machine, false);
        await scenario.advance(DETECTION_MS);
      }
      observed.push(await scenario.run(leader, 'incrby', key, '1'), await scenario.run(second, 'incrby', key, '1'));
      if (scenario.machines.some((machine) => nodeOf(machine).strict.isOn)) return ['still strict'];
      await restartWith(scenario, second, true);
      await settle(scenario);
      observed.push(await scenario.run(leader, 'incrby', key, '1'));
      scenario.cutOff(leader);
      return [...observed, await scenario.tryRun(leader, 'get', key)];
    },
  },
} as const satisfies Record<string, StrictScenario>;

function nodeOf({ host, node }: Machine): NonNullable<Machine['node']> {
  if (node === undefined) throw new Error(`${host} is down`);
  return node;
}

function move(within: Keys, from: string, to: string): void {
  add(within, from, -10);
  add(within, to, 10);
}

async function countSlowly(scenario: Scenario, within: Keys, key: string, ms: number): Promise<void> {
  const number = Number(await call(within, 'get', key));
  await scenario.sleep(ms);
  put(within, key, `${number + 1}`);
}

/** Flushes like `FLUSHDB`. Returns the failure code, if any. */
async function flush(scenario: Scenario, machine: Machine): Promise<string | undefined> {
  const { databases, strict } = nodeOf(machine);
  const change = () => databases.flush([DB]).then((outcome) => (typeof outcome === 'object' ? outcome : undefined));
  return (await scenario.waitFor(strict.atVoters(change)))?.code;
}

/**
 * Commits a transfer from x to y, then crashes its coordinator. Given the leader of x, `applying` returns the nodes
 * that receive the rows.
 */
async function transferThenCrash(applying: (leader: Machine) => readonly Machine[]) {
  const scenario = await strictScenario({ nodes: 7 });
  const [x, ...ofX] = scenario.key();
  const y = scenario.keyLedBy(ofX[1]);
  const coordinator = scenario.another(...ofX, ...scenario.primariesOf(y));
  deliverOnlyTo(applying(ofX[0]), 'apply');
  const moving = scenario.transact(coordinator, [x, y], async (within) => move(within, x, y));
  await scenario.until('the transaction', () => moving.answer !== undefined);
  await scenario.advance(10);
  coordinator.crash('power');
  deliverAll();
  return { scenario, x, y, client: ofX[2], answer: moving.answer };
}

/** Prepares a write on a single voter, then crashes its coordinator. */
async function prepareOnlyAt(scenario: Scenario, voter: Machine, key: string, words: readonly string[]): Promise<void> {
  const coordinator = scenario.another(...scenario.primariesOf(key));
  await scenario.advance(100);
  deliverOnlyTo([voter], 'vote');
  scenario.command(coordinator, ...words);
  await scenario.advance(100);
  coordinator.crash('power');
  deliverAll();
}

/**
 * Sets a key to `old`, then to `new` on all but the third voter. `copy` is a snapshot of the second voter's disk from
 * before both writes.
 */
async function writtenAtTwo() {
  const scenario = await strictScenario({ nodes: 3 });
  const [key, leader, second, third] = scenario.key();
  const copy = second.snapshotDisk();
  for (const machine of [leader, second, third, third]) await scenario.run(machine, 'set', key, 'old');
  await scenario.advance(100);
  deliverOnlyTo([leader, second], 'vote', 'apply');
  await scenario.run(leader, 'set', key, 'new');
  return { scenario, key, leader, second, third, copy };
}

async function restartWithDataLoss(hasCopy: boolean): Promise<readonly string[]> {
  const { scenario, key, leader, second, third, copy } = await writtenAtTwo();
  for (const machine of [leader, second]) machine.crash('power');
  deliverAll();
  second.replaceDisk(hasCopy ? copy : undefined);
  second.start();
  await scenario.advance(DETECTION_MS);
  const observed = await scenario.tryRun(third, 'get', key);
  leader.start();
  await settle(scenario);
  return [observed, await scenario.tryRun(second, 'get', key)];
}

/**
 * Partitions the network and returns the keys that both sides could write. Once the partition is detected, calls
 * `onPartition` for each pair of nodes on opposite sides.
 */
async function writtenByBothSides(
  scenario: Scenario,
  one: readonly number[],
  other: readonly number[],
  onPartition: (one: Machine, other: Machine) => void,
): Promise<string[]> {
  const pairs = one.flatMap((at) => other.map((to) => [scenario.node(at), scenario.node(to)] as const));
  for (const pair of pairs) scenario.cut(...pair);
  await scenario.advance(DETECTION_MS);
  for (const [first, second] of pairs) {
    onPartition(first, second);
    onPartition(second, first);
  }
  await scenario.advance(3 * DETECTION_MS);
  const keys = Array.from({ length: 24 }, (_, at) => `key ${at}`);
  const requests = keys.map((key) => pairs[0].map((machine) => scenario.set(machine, key, machine.host)));
  await scenario.until('all answers', () => requests.flat().every(({ answer }) => answer !== undefined));
  return keys.filter((_, at) => requests[at].every(({ answer }) => answer === 'done'));
}
