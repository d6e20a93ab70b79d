/**
 * Scripted scenarios: a leader dies, stalls or is partitioned with updates in flight, while other nodes update the same
 * keys.
 */
import test from 'ava';
import { longTest } from '../../long-test.js';
import { sampledVariants } from '../../run-mode.js';
import { read } from '../fixtures/read-siblings.js';
import { type PendingRequest, put, REFUSED, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine, Tampering } from '../world/machine.js';

const SECOND_MS = 1_000;
/** The default durability, under which writes survive `kill -9`. */
const LOGGED = { ...ROW, durability: 'log' } as const;

/**
 * Each case has a command for the new leader, a concurrent command for the old leader, and the allowed final values.
 */
const LATE_UPDATES: readonly (readonly [changed: readonly string[], late: readonly string[], final: RegExp])[] = [
  [['setnx', 'new'], ['setnx', 'old'], /^new$/],
  [['append', 'new'], ['append', 'old'], /^(old)?new(old)?$/],
  [['incrby', '10'], ['incrby', '1'], /^1[01]$/],
];

for (const isStalled of [false, true]) {
  const how = isStalled ? 'resumes from a stall while isolated' : 'is cut off';
  test.serial(`a leader that ${how} does not overwrite writes acknowledged by other nodes`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (const [[name = '', ...args], [lateName = '', ...lateArgs], final] of LATE_UPDATES) {
      const scenario = await Scenario.begin([LOGGED]);
      const [key, leader, second] = scenario.key();
      if (isStalled) leader.freeze(4 * SECOND_MS * 1_000);
      else scenario.cutOff(leader);
      const late = scenario.command(leader, lateName, key, ...lateArgs);
      await scenario.advance(3 * SECOND_MS);
      const reply = await scenario.tryRun(second, name, key, ...args);
      t.not(reply, REFUSED);
      scenario.cutOff(leader);
      await scenario.advance(3 * SECOND_MS);
      scenario.heal();
      await scenario.advance(10 * SECOND_MS);
      t.not(late.answer, undefined);
      for (const value of await scenario.readEverywhere(key)) t.regex(value ?? '', final, `${name}, ${late.answer}`);
      if (name === 'setnx') t.is(await scenario.tryRun(leader, 'setnx', key, 'third'), ':0');
    }
  });
}

/** Stalls a leader during an APPEND and a SETNX, runs both commands on another node too, and returns the violations. */
async function raceWithStalledLeader(
  scenario: Scenario,
  afterMs: number,
  wakesAlone: boolean,
  onStall: (leader: Machine, forUs: number) => void = () => undefined,
): Promise<string[]> {
  const [text, leader, second] = scenario.key();
  const lock = `{${text}}lock`;
  const late = [scenario.command(leader, 'append', text, 'a'), scenario.command(leader, 'setnx', lock, 'a')];
  await scenario.advance(afterMs);
  const forUs = 3 * SECOND_MS * 1_000;
  onStall(leader, forUs);
  leader.freeze(forUs);
  await scenario.advance(2 * SECOND_MS);
  const reply = [await scenario.tryRun(second, 'append', text, 'b'), await scenario.tryRun(second, 'setnx', lock, 'b')];
  if (wakesAlone) {
    scenario.cutOff(leader);
    await scenario.advance(3 * SECOND_MS);
    scenario.heal();
  }
  await scenario.advance(5 * SECOND_MS);
  const [appended, locked] = late.map(({ answer }) => answer);
  const held = await scenario.tryRun(second, 'get', text);
  const isLost = !held.includes('b') || (/^\d+$/.test(appended ?? '') && !held.includes('a'));
  const holder = await scenario.tryRun(second, 'get', lock);
  const isShared = (locked === ':1' && holder !== 'a') || (reply[1] === ':1' && holder !== 'b');
  return [...(isLost ? ['lost append'] : []), ...(isShared ? ['two holders'] : [])];
}

/** Faults that hit the leader in the middle of a forwarded update. */
const LEADER_FAULTS: Readonly<Record<string, (leader: Machine) => void>> = {
  dies: (leader) => leader.crash('process'),
  stalls: (leader) => leader.freeze(3 * SECOND_MS * 1_000),
};
const INSTANTS_MS = Array.from({ length: 12 }, (_, at) => at / 4);

for (const [how, inject] of Object.entries(LEADER_FAULTS)) {
  test.serial(`a push whose leader ${how} takes effect at most once, and a lock has one holder`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    for (const afterMs of INSTANTS_MS) {
      const [queue, leader, second, third] = scenario.key();
      const lock = `{${queue}}lock`;
      const origin = scenario.another(leader, second, third);
      const pushed = scenario.command(origin, 'LPUSH', queue, 'x');
      const taken = scenario.command(origin, 'setnx', lock, 'first');
      await scenario.advance(afterMs);
      inject(leader);
      await scenario.advance(2 * SECOND_MS);
      const other = await scenario.tryRun(second, 'setnx', lock, 'second');
      await scenario.advance(2 * SECOND_MS);
      leader.start();
      await scenario.until('an answer', () => pushed.answer !== undefined && taken.answer !== undefined);
      await scenario.advance(3 * SECOND_MS);
      const length = await scenario.tryRun(leader, 'LLEN', queue);
      t.regex(length, pushed.answer === ':1' ? /^:1$/ : /^:[01]$/, `${afterMs} ms, ${pushed.answer}`);
      const holders = [taken.answer === ':1' ? 'first' : '', other === ':1' ? 'second' : ''].filter(Boolean);
      t.true(holders.length <= 1, `${afterMs} ms: ${taken.answer} and ${other}`);
      if (holders[0] !== undefined) t.is(await scenario.tryRun(leader, 'get', lock), holders[0], `${afterMs} ms`);
    }
  });
}

for (const wakesAlone of [false, true]) {
  const how = wakesAlone ? 'and resumes while isolated' : 'in the middle of a local update';
  longTest(`a leader that stalls ${how} does not overwrite newer writes`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    for (const afterMs of INSTANTS_MS) t.deepEqual(await raceWithStalledLeader(scenario, afterMs, wakesAlone), []);
  });
}

test.serial('a leader whose monotonic clock was paused with its machine does not overwrite newer writes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  let asleep: Machine | undefined;
  let asleepUs = 0;
  const world: Tampering['world'] = (machine, { clock, ...others }) => ({
    ...others,
    clock: { ...clock, monotonicUs: () => clock.monotonicUs() - (machine === asleep ? asleepUs : 0) },
  });
  const scenario = await Scenario.begin([LOGGED], undefined, { tampering: { world } });
  await scenario.advance(SECOND_MS);
  const pauses = (leader: Machine, forUs: number): void => {
    asleep = leader;
    asleepUs = forUs;
  };
  t.deepEqual(await raceWithStalledLeader(scenario, 0, false, pauses), []);
});

test.serial(
  'a leader with a stale counter increments the value that other nodes have since acknowledged',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    for (const asked of [0, 2]) {
      const [key, ...holders] = scenario.key();
      const [leader, second] = holders;
      t.is(await scenario.tryRun(leader, 'incrby', key, '1'), '1');
      await scenario.advance(SECOND_MS);
      scenario.delay(second, leader, SECOND_MS / 2);
      t.is(await scenario.tryRun(second, 'set', key, '5'), '+OK');
      t.is(await scenario.tryRun(holders[asked] ?? leader, 'incrby', key, '1'), '6');
      await scenario.advance(SECOND_MS);
      t.deepEqual(new Set(await scenario.readEverywhere(key)), new Set(['6']));
    }
  },
);

for (const quorum of [
  { n: 3, r: 3, w: 1 },
  { n: 1, r: 1, w: 1 },
]) {
  test.serial(
    `a leader that resumes from a stall consults its peers before updating its local replica, with N=${quorum.n} and W=1`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin([{ ...LOGGED, ...quorum }]);
      const [key, leader, second] = scenario.key();
      t.is(await scenario.tryRun(leader, 'set', key, '5'), '+OK');
      await scenario.advance(SECOND_MS);
      leader.freeze(4 * SECOND_MS * 1_000);
      const late = scenario.command(leader, 'incrby', key, '1');
      await scenario.advance(3 * SECOND_MS);
      t.is(await scenario.tryRun(second, 'set', key, '7'), '+OK');
      await scenario.until('the late update', () => late.answer !== undefined);
      t.not(late.answer, '6');
      await scenario.advance(5 * SECOND_MS);
      for (const value of await scenario.readEverywhere(key))
        t.regex(value ?? '', late.answer === '8' ? /^8$/ : /^[78]$/);
    },
  );
}

/** Events that happen while the first primary is down and a script runs on the second. */
const MEANWHILE: Readonly<Record<string, (scenario: Scenario, leader: Machine) => void>> = {
  'the first primary comes back': (_scenario, leader) => leader.start(),
  'two nodes join': (scenario) => {
    scenario.join();
    scenario.join();
  },
};

for (const [what, inject] of sampledVariants(Object.entries(MEANWHILE), 2)) {
  longTest(`a slow script stays isolated while ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED], 5, { isElastic: true });
    for (let at = 0; at < 2; at++) {
      const [key, leader, second, third] = scenario.key();
      leader.crash('process');
      await scenario.advance(2 * SECOND_MS);
      const script = scenario.transact(second, [key], async (within) => {
        const [held = ''] = await read(within, key);
        await scenario.sleep(5 * SECOND_MS);
        put(within, key, `${held}s`);
      });
      await scenario.advance(SECOND_MS);
      inject(scenario, leader);
      const asked = new Map<string, PendingRequest<string>>();
      for (const name of ['a', 'b', 'c', 'd']) {
        await scenario.advance(SECOND_MS / 2);
        const machine = leader.node !== undefined && name > 'b' ? leader : third;
        asked.set(name, scenario.command(machine, 'append', key, name));
      }
      await scenario.advance(4 * SECOND_MS);
      await scenario.until('all', () => [script, ...asked.values()].every(({ answer }) => answer !== undefined));
      leader.start();
      await scenario.advance(5 * SECOND_MS);
      const names = [...asked].flatMap(([name, { answer }]) => (/^\d+$/.test(answer ?? '') ? [name] : []));
      const expected = [...names, ...(script.answer === 'done' ? ['s'] : [])].sort().join('');
      for (const value of await scenario.readEverywhere(key)) t.is([...(value ?? '')].sort().join(''), expected);
    }
  });
}

/** Ways in which a node loses all its links. */
const DISCONNECTIONS: Readonly<Record<string, (scenario: Scenario, machine: Machine) => Promise<void>>> = {
  'was cut off': async (scenario, machine) => {
    scenario.cutOff(machine);
    await scenario.advance(3 * SECOND_MS);
    scenario.heal();
  },
  'stalled for a minute': async (scenario, machine) => {
    machine.freeze(60 * SECOND_MS * 1_000);
    await scenario.advance(59 * SECOND_MS);
  },
};

for (const [how, disconnect] of Object.entries(DISCONNECTIONS)) {
  longTest(`the return of a node that ${how} does not restart scripts on healthy leaders`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [disconnected, ...leaders] = scenario.machines;
    if (disconnected === undefined) return t.fail();
    await disconnect(scenario, disconnected);
    const began: string[] = [];
    const scripts = leaders.map((leader) => {
      const key = scenario.keyLedBy(leader);
      return scenario.transact(leader, [key], async (within) => {
        began.push(leader.host);
        await read(within, key);
        await scenario.sleep(5 * SECOND_MS);
        put(within, key, 'done');
      });
    });
    await scenario.until('all scripts', () => scripts.every(({ answer }) => answer !== undefined));
    t.deepEqual(
      began.toSorted(),
      leaders.map(({ host }) => host),
    );
  });
}

test.serial(
  'a leader that resumes from a stall and reaches only a fallback does not overwrite acknowledged writes',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED]);
    const [text, leader, second, third] = scenario.key();
    const lock = `{${text}}lock`;
    const fallback = scenario.another(leader, second, third);
    leader.freeze(20 * SECOND_MS * 1_000);
    await scenario.advance(19 * SECOND_MS);
    t.is(await scenario.tryRun(second, 'append', text, 'b'), '1');
    t.is(await scenario.tryRun(second, 'setnx', lock, 'b'), ':1');
    for (const machine of scenario.machines)
      if (machine !== leader && machine !== fallback) scenario.cut(leader, machine);
    const late = [scenario.command(leader, 'append', text, 'a'), scenario.command(leader, 'setnx', lock, 'a')];
    await scenario.advance(4 * SECOND_MS);
    scenario.heal();
    await scenario.until('both', () => late.every(({ answer }) => answer !== undefined));
    await scenario.advance(5 * SECOND_MS);
    t.not(late[1]?.answer, ':1');
    for (const value of await scenario.readEverywhere(text))
      t.regex(value ?? '', late[0]?.answer === '2' ? /^ba$/ : /^ba?$/);
    t.deepEqual(new Set(await scenario.readEverywhere(lock)), new Set(['b']));
  },
);

test.serial('an increment counts once even if its forwarded request is delayed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  for (const lateMs of [40, 80, 200, 700, 1_500]) {
    const [number, leader, second, third] = scenario.key();
    t.is(await scenario.tryRun(leader, 'incrby', number, '1'), '1');
    const origin = scenario.another(leader, second, third);
    scenario.delay(origin, leader, lateMs);
    const reply = await scenario.tryRun(origin, 'incrby', number, '1');
    await scenario.advance(3 * SECOND_MS);
    t.regex(await scenario.tryRun(third, 'get', number), reply === '2' ? /^2$/ : /^[12]$/, `${lateMs} ms`);
  }
});

longTest('forwarded updates of all kinds wait for a slow script and take effect once', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([LOGGED]);
  // The updates arrive either before or after the leader notices that the script is slow.
  for (const afterMs of [50, SECOND_MS]) {
    const [key, leader, second, third] = scenario.key();
    const script = scenario.transact(second, [key], async (within) => {
      await scenario.sleep(5 * SECOND_MS);
      put(within, key, '10');
    });
    await scenario.advance(afterMs);
    const asked = [
      scenario.command(second, 'incrby', key, '1'),
      scenario.command(third, 'setnx', key, 'other'),
      scenario.command(scenario.another(leader, second, third), 'incrby', key, '1'),
    ];
    await scenario.until('all', () => [script, ...asked].every(({ answer }) => answer !== undefined));
    t.deepEqual(asked.map(({ answer }) => answer).sort(), ['11', '12', ':0']);
    t.is(await scenario.tryRun(third, 'get', key), '12');
  }
});

test.serial(
  'a slow script takes effect at most once if its leader dies while moving keys to two new nodes',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const scenario = await Scenario.begin([LOGGED], 5, { isElastic: true });
    const [key, leader, second, third] = scenario.key();
    const script = scenario.transact(third, [key], async (within) => {
      const [held = ''] = await read(within, key);
      await scenario.sleep(8 * SECOND_MS);
      put(within, key, `${held}s`);
    });
    await scenario.advance(SECOND_MS);
    scenario.join();
    scenario.join();
    await scenario.advance(SECOND_MS / 2);
    leader.crash('process');
    const asked: PendingRequest<string>[] = [];
    for (const name of 'abcd') {
      await scenario.advance(SECOND_MS);
      asked.push(scenario.command(second, 'append', key, name));
    }
    await scenario.until('all', () => [script, ...asked].every(({ answer }) => answer !== undefined));
    leader.start();
    await scenario.advance(5 * SECOND_MS);
    const done = [...'abcd'].filter((_, at) => /^\d+$/.test(asked[at]?.answer ?? ''));
    const expected = [...done, ...(script.answer === 'done' ? ['s'] : [])].join('');
    t.not(expected, '');
    for (const value of await scenario.readEverywhere(key)) t.is([...(value ?? '')].sort().join(''), expected);
  },
);
