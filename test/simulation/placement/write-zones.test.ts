import test from 'ava';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { sendTo } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import { put, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const ZONED = { ...LOGGED, writeZones: 2 } as const;
const DETECTED_MS = 5_000;
const TOO_FEW_ZONES = '-NOREPLICAS 1 of 2 required zones can be reached; nothing was written';
const COMMANDS = ['set', 'incrby', 'append', 'SADD', 'RPUSH'];

function zoneMates(scenario: Scenario, machine: Machine): Machine[] {
  const { cluster } = scenario.small;
  return scenario.machines.filter((other) => cluster.zoneOf(other) === cluster.zoneOf(machine));
}

/** Writes new keys under random faults. Returns, for each acknowledged key, the zones that had it at that moment. */
async function zonesAtAcknowledgement(scenario: Scenario, random: Prng): Promise<number[]> {
  const counts: number[] = [];
  const record = (keys: readonly string[]): void => {
    for (const key of keys) {
      const holders = scenario.machines.filter((machine) => scenario.holds(machine, key));
      counts.push(new Set(holders.map((machine) => scenario.small.cluster.zoneOf(machine))).size);
    }
  };
  for (let step = 0; step < byMode(120, 240); step++) {
    const [machine, other] = [random.pick(scenario.machines), random.pick(scenario.machines)];
    if (step === 20) scenario.join();
    if (step % 80 === 30) scenario.cutOff(other);
    if (step % 80 === 79) scenario.heal();
    if (other !== machine) scenario.delay(machine, other, random.between(1, 100));
    if (machine.node === undefined) continue;
    const keys = [`a${step}`, `b${step}`];
    const wanted = keys.map((key) => ({ address: scenario.small.cluster.addressOf(key), reads: true }));
    void sendTo(machine.node, [random.pick(COMMANDS), `c${step}`, '1']).then(
      (reply) => isFailure(reply) || record([`c${step}`]),
    );
    machine.node.openSession().transact(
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

for (const [nodes, zones, sloppy] of [
  [3, 2, true],
  [4, 2, false],
  [6, 3, true],
] as const) {
  test.serial(
    `every acknowledged write is in two of ${zones} zones, while ${nodes} nodes are cut off in turn and one joins`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      for (let seed = 0; seed < byMode(1, 4); seed++) {
        const scenario = await Scenario.begin([{ ...ZONED, sloppy }], nodes, {
          zones,
          isElastic: true,
          jitterUs: 5_000,
        });
        const counts = await zonesAtAcknowledgement(scenario, new Prng(seed));
        t.true(counts.length > 100, `seed ${seed}: ${counts.length} writes`);
        t.is(Math.min(...counts), 2, `seed ${seed}`);
      }
    },
  );
}

test.serial('without write-zones, some acknowledged writes are in one zone', async (t) => {
  const scenario = await Scenario.begin([LOGGED], 3, { zones: 2, isElastic: true, jitterUs: 5_000 });
  t.is(Math.min(...(await zonesAtAcknowledgement(scenario, new Prng(0)))), 1);
});

test.serial(
  'a fallback substitutes for the only replica in its zone, and writes stop with the last node there',
  async (t) => {
    const scenario = await Scenario.begin([ZONED], 6, { zones: 2 });
    const [key, ...primaries] = scenario.key();
    const [alone] = primaries.filter(
      (one) => zoneMates(scenario, one).filter((mate) => primaries.includes(mate)).length === 1,
    );
    const zone = zoneMates(scenario, alone);
    const survivors = scenario.machines.filter((machine) => !zone.includes(machine));
    const writeEverywhere = async (round: string): Promise<Set<string>> => {
      await scenario.advance(DETECTED_MS);
      const outcomes = survivors.flatMap(({ host, node }) =>
        COMMANDS.map(async (name) => {
          const reply = node ? await sendTo(node, [name, `{${key}}${round}${host}${name}`, '1']) : `-${host} is down`;
          return reply.startsWith('-') ? reply : 'done';
        }),
      );
      return new Set(await scenario.waitFor(Promise.all(outcomes)));
    };
    alone.crash('power');
    t.deepEqual(await writeEverywhere('first'), new Set(['done']));
    t.is(survivors[0].node?.readiness.check(), undefined);
    for (const machine of zone) if (machine !== alone) machine.crash('power');
    t.deepEqual(await writeEverywhere('second'), new Set([TOO_FEW_ZONES]));
    t.is(survivors[0].node?.readiness.check(), undefined, 'it still serves reads');
    for (const { host } of survivors)
      for (const name of COMMANDS)
        t.false(survivors.some((one) => scenario.holds(one, `{${key}}second${host}${name}`)));
  },
);

test.serial('a lone node does not acknowledge writes that need two zones', async (t) => {
  const scenario = await Scenario.begin([{ ...ROW, writeZones: 2 }], 1, { zones: 2 });
  for (const name of COMMANDS) t.is(await scenario.run(scenario.node(1), name, name, '1'), TOO_FEW_ZONES);
});

test.serial('a strict write is rejected if a majority of its replicas shares a zone', async (t) => {
  for (const [zones, reply] of [
    [3, '+OK'],
    [
      2,
      '-ERR a majority of the replicas of a strict key is in fewer zones than write-zones requires; nothing was written',
    ],
  ] as const) {
    const scenario = await Scenario.begin([{ ...ZONED, strict: true }], 3, { zones });
    await scenario.advance(DETECTED_MS);
    t.is(await scenario.run(scenario.node(1), 'set', 'key', '1'), reply);
  }
});

for (const [zones, strict] of [
  [2, false],
  [3, true],
] as const) {
  longTest(
    `with ${zones} zones, ${strict ? 'strict' : 'ordinary'} writes go on while several nodes join and leave at once`,
    async (t) => {
      const scenario = await Scenario.begin([{ ...ZONED, strict }], 3, { zones, isElastic: true, jitterUs: 5_000 });
      const [first] = scenario.machines;
      await scenario.advance(DETECTED_MS);
      const outcomes = new Set<string | undefined>();
      const write = async (): Promise<void> => {
        for (let step = 0; step < 60; step++) {
          outcomes.add(await scenario.run(first, 'set', `key${step}`, '1')).add(first.node?.readiness.check()?.reason);
          await scenario.advance(100);
        }
      };
      for (let count = 0; count < 4; count++) scenario.join();
      await write();
      for (const machine of scenario.machines.slice(3)) scenario.leave(machine);
      await write();
      t.deepEqual(outcomes, new Set(['+OK', undefined]));
    },
  );
}
