/** Staged: changes that ask a lead while it dies, sleeps or is cut off, and what others change meanwhile. */
import test from 'ava';
import { sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import type { Machine, Tampering } from './machine.js';
import { ROW } from './small-cluster.js';
import { type Asked, put, REFUSED, Story } from './story.js';
import { read } from './transfer-loads.js';

const SECOND_MS = 1_000;
/** What `kill -9` leaves on the disks, as by default. */
const LOGGED = { ...ROW, durability: 'log' } as const;

/** What somebody else changes, what the old lead is asked for meanwhile, and what may be there in the end. */
const LATE_CHANGES: readonly (readonly [changed: readonly string[], late: readonly string[], final: RegExp])[] = [
  [['setnx', 'new'], ['setnx', 'old'], /^new$/],
  [['append', 'new'], ['append', 'old'], /^(old)?new(old)?$/],
  [['incrby', '10'], ['incrby', '1'], /^1[01]$/],
];

for (const isAsleep of [false, true]) {
  const how = isAsleep ? 'wakes up alone' : 'is cut off';
  test.serial(`what a lead writes that ${how} hides nothing that others have acknowledged`, async (t) => {
    t.timeout(BUSY_MS);
    for (const [[name = '', ...args], [lateName = '', ...lateArgs], final] of LATE_CHANGES) {
      const story = await Story.begin([LOGGED]);
      const [key, lead, second] = story.key();
      if (isAsleep) lead.freeze(4 * SECOND_MS * 1_000);
      else story.cutOff(lead);
      const late = story.command(lead, lateName, key, ...lateArgs);
      await story.pass(3 * SECOND_MS);
      const told = await story.tells(second, name, key, ...args);
      t.not(told, REFUSED);
      story.cutOff(lead);
      await story.pass(3 * SECOND_MS);
      story.heal();
      await story.pass(10 * SECOND_MS);
      t.not(late.answer, undefined);
      for (const shown of await story.readEverywhere(key)) t.regex(shown ?? '', final, `${name}, ${late.answer}`);
      if (name === 'setnx') t.is(await story.tells(lead, 'setnx', key, 'third'), ':0');
    }
  });
}

/** What is wrong after a lead stood still that had begun an append and a lock, while another node did the same. */
async function whileLeadStoodStill(
  story: Story,
  afterMs: number,
  wakesAlone: boolean,
  sleeps: (lead: Machine, forUs: number) => void = () => undefined,
): Promise<string[]> {
  const [text, lead, second] = story.key();
  const lock = `{${text}}lock`;
  const late = [story.command(lead, 'append', text, 'a'), story.command(lead, 'setnx', lock, 'a')];
  await story.pass(afterMs);
  const forUs = 3 * SECOND_MS * 1_000;
  sleeps(lead, forUs);
  lead.freeze(forUs);
  await story.pass(2 * SECOND_MS);
  const told = [await story.tells(second, 'append', text, 'b'), await story.tells(second, 'setnx', lock, 'b')];
  if (wakesAlone) {
    story.cutOff(lead);
    await story.pass(3 * SECOND_MS);
    story.heal();
  }
  await story.pass(5 * SECOND_MS);
  const [appended, locked] = late.map(({ answer }) => answer);
  const held = await story.tells(second, 'get', text);
  const isLost = !held.includes('b') || (/^\d+$/.test(appended ?? '') && !held.includes('a'));
  const holder = await story.tells(second, 'get', lock);
  const isShared = (locked === ':1' && holder !== 'a') || (told[1] === ':1' && holder !== 'b');
  return [...(isLost ? ['lost append'] : []), ...(isShared ? ['two holders'] : [])];
}

/** What happens to the lead in the middle of a change that another node has asked it for. */
const ENDS: Readonly<Record<string, (lead: Machine) => void>> = {
  dies: (lead) => lead.crash('process'),
  'stands still': (lead) => lead.freeze(3 * SECOND_MS * 1_000),
};
const INSTANTS_MS = Array.from({ length: 12 }, (_, at) => at / 4);

for (const [how, ends] of Object.entries(ENDS)) {
  test.serial(`a push whose lead ${how} takes effect once at most, and a lock has one holder`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED]);
    for (const afterMs of INSTANTS_MS) {
      const [queue, lead, second, third] = story.key();
      const lock = `{${queue}}lock`;
      const asking = story.another(lead, second, third);
      const pushed = story.command(asking, 'LPUSH', queue, 'x');
      const taken = story.command(asking, 'setnx', lock, 'first');
      await story.pass(afterMs);
      ends(lead);
      await story.pass(2 * SECOND_MS);
      const other = await story.tells(second, 'setnx', lock, 'second');
      await story.pass(2 * SECOND_MS);
      lead.start();
      await story.until('an answer', () => pushed.answer !== undefined && taken.answer !== undefined);
      await story.pass(3 * SECOND_MS);
      const length = await story.tells(lead, 'LLEN', queue);
      t.regex(length, pushed.answer === ':1' ? /^:1$/ : /^:[01]$/, `${afterMs} ms, ${pushed.answer}`);
      const holders = [taken.answer === ':1' ? 'first' : '', other === ':1' ? 'second' : ''].filter(Boolean);
      t.true(holders.length <= 1, `${afterMs} ms: ${taken.answer} and ${other}`);
      if (holders[0] !== undefined) t.is(await story.tells(lead, 'get', lock), holders[0], `${afterMs} ms`);
    }
  });
}

for (const wakesAlone of [false, true]) {
  const how = wakesAlone ? 'and then wakes up alone' : 'in the middle of its own change';
  test.serial(`a lead that stands still ${how} hides nothing newer`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED]);
    for (const afterMs of INSTANTS_MS) t.deepEqual(await whileLeadStoodStill(story, afterMs, wakesAlone), []);
  });
}

test.serial('a lead whose machine was paused with its clock hides nothing newer', async (t) => {
  t.timeout(BUSY_MS);
  let asleep: Machine | undefined;
  let asleepUs = 0;
  const world: Tampering['world'] = (machine, { clock, ...others }) => ({
    ...others,
    clock: { ...clock, monotonicUs: () => clock.monotonicUs() - (machine === asleep ? asleepUs : 0) },
  });
  const story = await Story.begin([LOGGED], undefined, { tampering: { world } });
  await story.pass(SECOND_MS);
  const pauses = (lead: Machine, forUs: number): void => {
    asleep = lead;
    asleepUs = forUs;
  };
  t.deepEqual(await whileLeadStoodStill(story, 0, false, pauses), []);
});

test.serial('a lead that knows an old number adds to the one that others have acknowledged since', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  for (const asked of [0, 2]) {
    const [key, ...holders] = story.key();
    const [lead, second] = holders;
    t.is(await story.tells(lead, 'incrby', key, '1'), '1');
    await story.pass(SECOND_MS);
    story.delay(second, lead, SECOND_MS / 2);
    t.is(await story.tells(second, 'set', key, '5'), '+OK');
    t.is(await story.tells(holders[asked] ?? lead, 'incrby', key, '1'), '6');
    await story.pass(SECOND_MS);
    t.deepEqual(new Set(await story.readEverywhere(key)), new Set(['6']));
  }
});

for (const quorum of [
  { n: 3, r: 3, w: 1 },
  { n: 1, r: 1, w: 1 },
]) {
  test.serial(
    `a lead that wakes up asks the others before it builds on its copy, with N=${quorum.n} and W=1`,
    async (t) => {
      t.timeout(BUSY_MS);
      const story = await Story.begin([{ ...LOGGED, ...quorum }]);
      const [key, lead, second] = story.key();
      t.is(await story.tells(lead, 'set', key, '5'), '+OK');
      await story.pass(SECOND_MS);
      lead.freeze(4 * SECOND_MS * 1_000);
      const late = story.command(lead, 'incrby', key, '1');
      await story.pass(3 * SECOND_MS);
      t.is(await story.tells(second, 'set', key, '7'), '+OK');
      await story.until('the late change', () => late.answer !== undefined);
      t.not(late.answer, '6');
      await story.pass(5 * SECOND_MS);
      for (const shown of await story.readEverywhere(key)) t.regex(shown ?? '', late.answer === '8' ? /^8$/ : /^[78]$/);
    },
  );
}

/** What happens while a script runs at the second primary, whose first one is down. */
const MEANWHILE: Readonly<Record<string, (story: Story, lead: Machine) => void>> = {
  'the first primary comes back': (_story, lead) => lead.start(),
  'two nodes join': (story) => {
    story.join();
    story.join();
  },
};

for (const [what, happens] of sampledVariants(Object.entries(MEANWHILE), 2)) {
  test.serial(`while ${what}, nothing comes between what a slow script reads and writes`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED], 5, { isElastic: true });
    for (let at = 0; at < 2; at++) {
      const [key, lead, second, third] = story.key();
      lead.crash('process');
      await story.pass(2 * SECOND_MS);
      const script = story.transact(second, [key], async (within) => {
        const [held = ''] = await read(within, key);
        await story.later(5 * SECOND_MS);
        put(within, key, `${held}s`);
      });
      await story.pass(SECOND_MS);
      happens(story, lead);
      const asked = new Map<string, Asked<string>>();
      for (const name of ['a', 'b', 'c', 'd']) {
        await story.pass(SECOND_MS / 2);
        const machine = lead.node !== undefined && name > 'b' ? lead : third;
        asked.set(name, story.command(machine, 'append', key, name));
      }
      await story.pass(4 * SECOND_MS);
      await story.until('all', () => [script, ...asked.values()].every(({ answer }) => answer !== undefined));
      lead.start();
      await story.pass(5 * SECOND_MS);
      const names = [...asked].flatMap(([name, { answer }]) => (/^\d+$/.test(answer ?? '') ? [name] : []));
      const expected = [...names, ...(script.answer === 'done' ? ['s'] : [])].sort().join('');
      for (const shown of await story.readEverywhere(key)) t.is([...(shown ?? '')].sort().join(''), expected);
    }
  });
}

/** How a node loses all links. */
const ABSENCES: Readonly<Record<string, (story: Story, machine: Machine) => Promise<void>>> = {
  'was cut off': async (story, machine) => {
    story.cutOff(machine);
    await story.pass(3 * SECOND_MS);
    story.heal();
  },
  'slept for a minute': async (story, machine) => {
    machine.freeze(60 * SECOND_MS * 1_000);
    await story.pass(59 * SECOND_MS);
  },
};

for (const [how, isAway] of Object.entries(ABSENCES)) {
  test.serial(`a node that ${how} does not have scripts of healthy leads begin anew`, async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED]);
    const [away, ...leads] = story.machines;
    if (away === undefined) return t.fail();
    await isAway(story, away);
    const began: string[] = [];
    const scripts = leads.map((lead) => {
      const key = story.keyLedBy(lead);
      return story.transact(lead, [key], async (within) => {
        began.push(lead.host);
        await read(within, key);
        await story.later(5 * SECOND_MS);
        put(within, key, 'done');
      });
    });
    await story.until('all scripts', () => scripts.every(({ answer }) => answer !== undefined));
    t.deepEqual(
      began,
      leads.map(({ host }) => host),
    );
  });
}

test.serial(
  'a lead that slept and reaches only a stand-in at first hides nothing that others have acknowledged',
  async (t) => {
    t.timeout(BUSY_MS);
    const story = await Story.begin([LOGGED]);
    const [text, lead, second, third] = story.key();
    const lock = `{${text}}lock`;
    const standIn = story.another(lead, second, third);
    lead.freeze(20 * SECOND_MS * 1_000);
    await story.pass(19 * SECOND_MS);
    t.is(await story.tells(second, 'append', text, 'b'), '1');
    t.is(await story.tells(second, 'setnx', lock, 'b'), ':1');
    for (const machine of story.machines) if (machine !== lead && machine !== standIn) story.cut(lead, machine);
    const late = [story.command(lead, 'append', text, 'a'), story.command(lead, 'setnx', lock, 'a')];
    await story.pass(4 * SECOND_MS);
    story.heal();
    await story.until('both', () => late.every(({ answer }) => answer !== undefined));
    await story.pass(5 * SECOND_MS);
    t.not(late[1]?.answer, ':1');
    for (const shown of await story.readEverywhere(text))
      t.regex(shown ?? '', late[0]?.answer === '2' ? /^ba$/ : /^ba?$/);
    t.deepEqual(new Set(await story.readEverywhere(lock)), new Set(['b']));
  },
);

test.serial('an increment counts once though what asks for it arrives late', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  for (const lateMs of [40, 80, 200, 700, 1_500]) {
    const [number, lead, second, third] = story.key();
    t.is(await story.tells(lead, 'incrby', number, '1'), '1');
    const asking = story.another(lead, second, third);
    story.delay(asking, lead, lateMs);
    const told = await story.tells(asking, 'incrby', number, '1');
    await story.pass(3 * SECOND_MS);
    t.regex(await story.tells(third, 'get', number), told === '2' ? /^2$/ : /^[12]$/, `${lateMs} ms`);
  }
});

test.serial('changes of all kinds that other nodes ask for wait for a slow script, and count once', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED]);
  // They come before the lead has noticed that it is slow, or after that.
  for (const afterMs of [50, SECOND_MS]) {
    const [key, lead, second, third] = story.key();
    const script = story.transact(second, [key], async (within) => {
      await story.later(5 * SECOND_MS);
      put(within, key, '10');
    });
    await story.pass(afterMs);
    const asked = [
      story.command(second, 'incrby', key, '1'),
      story.command(third, 'setnx', key, 'other'),
      story.command(story.another(lead, second, third), 'incrby', key, '1'),
    ];
    await story.until('all', () => [script, ...asked].every(({ answer }) => answer !== undefined));
    t.deepEqual(asked.map(({ answer }) => answer).sort(), ['11', '12', ':0']);
    t.is(await story.tells(third, 'get', key), '12');
  }
});

test.serial('a slow script ends once though its lead dies that hands its keys over to two new nodes', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([LOGGED], 5, { isElastic: true });
  const [key, lead, second, third] = story.key();
  const script = story.transact(third, [key], async (within) => {
    const [held = ''] = await read(within, key);
    await story.later(8 * SECOND_MS);
    put(within, key, `${held}s`);
  });
  await story.pass(SECOND_MS);
  story.join();
  story.join();
  await story.pass(SECOND_MS / 2);
  lead.crash('process');
  const asked: Asked<string>[] = [];
  for (const name of 'abcd') {
    await story.pass(SECOND_MS);
    asked.push(story.command(second, 'append', key, name));
  }
  await story.until('all', () => [script, ...asked].every(({ answer }) => answer !== undefined));
  lead.start();
  await story.pass(5 * SECOND_MS);
  const done = [...'abcd'].filter((_, at) => /^\d+$/.test(asked[at]?.answer ?? ''));
  const expected = [...done, ...(script.answer === 'done' ? ['s'] : [])].join('');
  t.not(expected, '');
  for (const shown of await story.readEverywhere(key)) t.is([...(shown ?? '')].sort().join(''), expected);
});
