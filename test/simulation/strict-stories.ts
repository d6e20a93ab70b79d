/** What breaks the obvious designs of strict keys, staged. Each story gives what clients were told, and says what that has to be. */
import type { Keys } from '../../cluster/executor/keys.js';
import { isElastic } from '../../cluster/membership/membership.js';
import { runCommand } from './command.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { ROW } from './small-cluster.js';
import { add, put, REFUSED, type Story } from './story.js';
import { STRICT_KEYS } from './strict.js';
import { loseNothing, onlyTo, settle, strictStory } from './strict-stage.js';

const SECOND_MS = 1_000;
/** Others take a node for dead by then. */
const NOTICED_MS = 3 * SECOND_MS;

interface StrictStory {
  readonly told: readonly unknown[];
  readonly run: () => Promise<readonly unknown[]>;
}

export const STRICT_STORIES = {
  'a transaction that reads two keys sees no move between them': {
    told: [200, '90', '110'],
    async run() {
      const story = await strictStory();
      const [x, y] = [story.keyLedBy(story.node(1)), story.keyLedBy(story.node(2))];
      for (const key of [x, y]) await story.run(story.node(1), 'set', key, '100');
      let sum = 0;
      const reading = story.transact(story.node(3), [x, y], async (within) => {
        sum = Number(await shown(within, x));
        await story.later(100);
        sum += Number(await shown(within, y));
      });
      await story.pass(20);
      const moving = story.transact(story.node(4), [x, y], async (within) => move(within, x, y));
      await story.until('both', () => reading.answer === 'done' && moving.answer === 'done');
      return [sum, await story.run(story.node(5), 'get', x), await story.run(story.node(5), 'get', y)];
    },
  },

  'three nodes count on one key, and none is left behind': {
    told: [60, '60'],
    async run() {
      const story = await strictStory();
      const [key, ...primaries] = story.key();
      const asked = [];
      for (let turn = 0; turn < 20; turn++, await story.pass(1)) {
        asked.push(...primaries.map((machine) => story.command(machine, 'incrby', key, '1')));
      }
      await story.pass(SECOND_MS);
      return [new Set(asked.map(({ answer }) => answer)).size, await story.run(primaries[0], 'get', key)];
    },
  },

  'the node of a transaction dies after its answer, when no replica has the rows': {
    told: ['done', '-10', '11'],
    async run() {
      const { story, x, y, asker, answer } = await movedAndDied(() => []);
      return [answer, await story.run(asker, 'get', x), await story.run(asker, 'incrby', y, '1')];
    },
  },

  'it dies when one lead has its rows; that one is killed too, and starts again': {
    told: ['done', '-10', '10'],
    async run() {
      const { story, x, y, asker, answer } = await movedAndDied((lead) => [lead]);
      await story.pass(SECOND_MS / 10);
      story.leadOf(x).crash('process');
      story.leadOf(x).start();
      await story.pass(NOTICED_MS);
      return [answer, await story.run(asker, 'get', x), await story.run(asker, 'get', y)];
    },
  },

  'a vote that one voter has was found absent; that voter comes back, and another dies': {
    told: ['old', 'old', 'old'],
    async run() {
      const story = await strictStory();
      const [key, lead, second, third] = story.key();
      await story.run(lead, 'set', key, 'old');
      await votedAtAlone(story, third, key, ['set', key, 'new']);
      story.cutOff(third);
      await story.pass(NOTICED_MS);
      const told = [await story.run(lead, 'get', key)];
      lead.crash('power');
      story.heal();
      await story.pass(NOTICED_MS);
      return [...told, await story.run(third, 'get', key), await story.run(second, 'get', key)];
    },
  },

  'a write that only the lead has is not shown, and the lead dies': {
    told: [undefined, 'old'],
    async run() {
      const story = await strictStory();
      const [key, lead, second] = story.key();
      await story.run(lead, 'set', key, 'old');
      onlyTo([lead], 'vote');
      story.command(lead, 'set', key, 'new');
      await story.pass(20);
      const read = story.command(lead, 'get', key);
      await story.pass(100);
      lead.crash('power');
      loseNothing();
      return [read.answer, await story.run(second, 'get', key)];
    },
  },

  'the next lead has missed a write': {
    told: ['6'],
    async run() {
      const story = await strictStory();
      const [key, lead, second, third] = story.key();
      await story.run(lead, 'set', key, '1');
      await story.pass(100);
      onlyTo([lead, third], 'vote', 'apply');
      await story.run(lead, 'set', key, '5');
      await story.pass(100);
      lead.crash('process');
      loseNothing();
      return [await story.run(second, 'incrby', key, '1')];
    },
  },

  'a field has reached one voter; the next lead adds another to the empty hash; the first comes back': {
    told: ['g 2', 'g 2'],
    async run() {
      const story = await strictStory({ smallElementsMax: 0 });
      const [key, lead, second] = story.key();
      await votedAtAlone(story, lead, key, ['hset', key, 'f', '1']);
      lead.crash('process');
      await story.pass(NOTICED_MS);
      await story.run(second, 'hset', key, 'g', '2');
      lead.start();
      await story.pass(2 * NOTICED_MS);
      return [await story.run(lead, 'hgetall', key), await story.run(second, 'hgetall', key)];
    },
  },

  'the node of a key with N = 1 dies amid a transaction that has another key too': {
    told: ['Unavailable', '1'],
    async run() {
      const story = await strictStory({ rows: [STRICT_KEYS, { ...STRICT_KEYS, prefix: 'one', n: 1, r: 1, w: 1 }] });
      const [single, other] = [story.keyLedBy(story.node(1), 'one'), story.keyLedBy(story.node(2))];
      const moving = story.transact(story.node(3), [single, other], async (within) => {
        await story.later(100);
        move(within, single, other);
      });
      await story.pass(50);
      story.node(1).crash('power');
      await story.pass(2 * NOTICED_MS);
      const counted = await story.run(story.node(4), 'incrby', other, '1');
      await story.until('the transaction', () => moving.answer !== undefined);
      return [moving.answer, counted];
    },
  },

  'a script has read 5, a flush is answered, the script writes one more': {
    told: [undefined, '1'],
    async run() {
      const story = await strictStory();
      const [key, lead] = story.key();
      await story.run(lead, 'set', key, '5');
      const counting = story.transact(story.another(lead), [key], (within) => countSlowly(story, within, key, 200));
      await story.pass(50);
      const failure = await flush(story, lead);
      await story.until('the script', () => counting.answer === 'done');
      return [failure, await story.run(lead, 'get', key)];
    },
  },

  'a flush while a lead is cut off: refused there, and nothing old is read after it': {
    told: ['Unavailable', undefined, REFUSED, ''],
    async run() {
      const story = await strictStory({ nodes: 3 });
      const [key, lead, second] = story.key();
      await story.run(lead, 'set', key, 'old');
      story.cutOff(lead);
      await story.pass(NOTICED_MS);
      const told = [await flush(story, lead), await flush(story, second), await story.tells(lead, 'get', key)];
      story.heal();
      await story.pass(NOTICED_MS);
      return [...told, await story.tells(lead, 'get', key)];
    },
  },

  'a lead stands still amid a change, and another one counts meanwhile': {
    told: ['11', '12'],
    async run() {
      const story = await strictStory();
      const [key, lead, second] = story.key();
      await story.run(lead, 'set', key, '1');
      const counting = story.transact(lead, [key], (within) => countSlowly(story, within, key, 100));
      await story.pass(50);
      lead.freeze(NOTICED_MS * 1_000);
      const meanwhile = await story.run(second, 'incrby', key, '10');
      await story.until('the change', () => counting.answer !== undefined);
      await story.pass(NOTICED_MS);
      return [meanwhile, await story.run(lead, 'get', key)];
    },
  },

  'a lead is cut off, and does not know it yet or any more': {
    told: [REFUSED, '+OK', REFUSED, REFUSED, 'new'],
    async run() {
      const story = await strictStory();
      const [key, lead, second] = story.key();
      await story.run(lead, 'set', key, 'old');
      story.cutOff(lead);
      const told = [await story.tells(lead, 'get', key), await story.run(second, 'set', key, 'new')];
      told.push(await story.tells(lead, 'get', key), await story.tells(lead, 'set', key, 'never'));
      story.heal();
      await story.pass(NOTICED_MS);
      return [...told, await story.run(lead, 'get', key)];
    },
  },

  'a voter loses power right after a write, and then votes with one that has missed it': {
    told: ['new'],
    async run() {
      const { story, key, lead, second, third } = await writtenAtTwo();
      for (const machine of [lead, second]) machine.crash('power');
      loseNothing();
      second.start();
      await story.pass(NOTICED_MS);
      return [await story.tells(third, 'get', key)];
    },
  },

  'a voter comes back with an empty disk, and the only other one that has a write is dead': {
    told: [REFUSED, 'new'],
    run: () => forgotten(false),
  },

  'it comes back with an older copy of its disk': {
    told: [REFUSED, 'new'],
    run: () => forgotten(true),
  },

  'a voter that is new does not count before it has copied': {
    told: [REFUSED, 'new'],
    async run() {
      const { story, key, lead, second, third } = await writtenAtTwo();
      onlyTo([], 'copy');
      await story.emptyDisk(second, 0);
      await story.pass(NOTICED_MS);
      lead.crash('process');
      await story.pass(NOTICED_MS);
      const told = await story.tells(third, 'get', key);
      loseNothing();
      lead.start();
      await story.pass(NOTICED_MS);
      return [told, await story.tells(third, 'get', key)];
    },
  },

  'a majority has lost its disks: keys are refused until an operator decides': {
    told: [REFUSED, 8, undefined, 'kept'],
    async run() {
      const story = await strictStory({ nodes: 3 });
      const [key, lead, second, third] = story.key();
      await story.run(lead, 'set', key, 'kept');
      await story.pass(100);
      second.crash('power');
      await story.emptyDisk(lead, 0);
      await story.emptyDisk(second, 0);
      await story.pass(NOTICED_MS);
      const lost = story.machines.reduce((sum, machine) => sum + nodeOf(machine).strict.stats().withoutMajority, 0);
      const told = [await story.tells(lead, 'get', key), lost, await story.end(nodeOf(third).strict.reset())];
      await settle(story);
      return [...told, await story.tells(lead, 'get', key)];
    },
  },

  'the operator decides while the emptied nodes still receive their partitions': {
    told: [],
    async run() {
      for (const afterMs of [1_900, 2_000, 2_100]) {
        const story = await strictStory({ nodes: 3, isElastic: true });
        for (let at = 0; at < 20; at++) await story.run(story.node(1), 'set', `k${at}`, 'v');
        await story.pass(100);
        story.node(3).crash('power');
        for (const at of [2, 3]) await story.emptyDisk(story.node(at), 0);
        await story.pass(afterMs);
        await story.end(nodeOf(story.node(1)).strict.reset());
        await settle(story);
      }
      return [];
    },
  },

  'a node joins while two pairs can not see each other': {
    told: [[]],
    async run() {
      const wrong: string[] = [];
      for (const afterMs of [1_000, 1_300, 1_600, 2_000]) {
        const story = await strictStory({ nodes: 3, isElastic: true });
        story.join();
        await story.pass(afterMs);
        wrong.push(...(await takenByBoth(story, [1, 4], [2, 3], () => undefined)));
      }
      return [wrong];
    },
  },

  'a cluster is cut in two, and each half forgets the other': {
    told: [[]],
    async run() {
      const story = await strictStory({ isElastic: true });
      const forgets = (one: Machine, other: Machine): void => {
        const { membership } = nodeOf(one);
        if (isElastic(membership)) void membership.forget(other.id);
      };
      return [await takenByBoth(story, [1, 2], [3, 4, 5], forgets)];
    },
  },

  'one clock says that a lock has expired, and another does not': {
    told: ['', ''],
    async run() {
      const story = await strictStory();
      const [key, lead, second] = story.key();
      second.skewMs = 400;
      await story.pass(SECOND_MS);
      story.transact(lead, [key], async (within) => {
        const written = { tombstone: false, expiryMs: Math.round(story.nowMs) + 300, value: Buffer.from('mine') };
        within.put(within.addressOf(DB, Buffer.from(key)), undefined, written, undefined, () => undefined);
      });
      await story.pass(50);
      return [await story.run(second, 'get', key), await story.run(lead, 'get', key)];
    },
  },

  'keys become strict while a stand-in has a hint, and one has siblings': {
    told: [REFUSED, 'hinted', 'later', 1],
    async run() {
      const story = await strictStory({ rows: [{ ...ROW, durability: 'log' }] });
      const [key, ...primaries] = story.key();
      const standIn = story.another(...primaries);
      const other = story.another(standIn, ...primaries);
      for (const one of [standIn, other]) for (const primary of primaries) story.cut(one, primary);
      await story.pass(NOTICED_MS);
      await story.run(standIn, 'set', key, 'hinted');
      await story.run(standIn, 'set', 'both', 'earlier');
      await story.run(primaries[0], 'set', 'both', 'later');
      await restartWith(story, primaries[0], true);
      const told = await story.tells(primaries[0], 'get', key);
      story.heal();
      await settle(story);
      await story.pass(SECOND_MS);
      const settled = story.machines.reduce(
        (sum, machine) => sum + nodeOf(machine).counters.strict_siblings_settled,
        0,
      );
      return [told, await story.run(primaries[1], 'get', key), ...(await story.read(other, 'both')), settled];
    },
  },

  'keys stop being strict when no node has them so, and become so again': {
    told: ['1', '2', '3', '4', REFUSED],
    async run() {
      const story = await strictStory({ nodes: 3 });
      const [key, lead, second] = story.key();
      const told = [await story.run(lead, 'incrby', key, '1')];
      for (const machine of story.machines) {
        if (!story.machines.every((each) => nodeOf(each).strict.isOn)) return ['not strict, though a node has it so'];
        await restartWith(story, machine, false);
        await story.pass(NOTICED_MS);
      }
      told.push(await story.run(lead, 'incrby', key, '1'), await story.run(second, 'incrby', key, '1'));
      if (story.machines.some((machine) => nodeOf(machine).strict.isOn)) return ['still strict'];
      await restartWith(story, second, true);
      await settle(story);
      told.push(await story.run(lead, 'incrby', key, '1'));
      story.cutOff(lead);
      return [...told, await story.tells(lead, 'get', key)];
    },
  },
} as const satisfies Record<string, StrictStory>;

function nodeOf({ host, node }: Machine): NonNullable<Machine['node']> {
  if (node === undefined) throw new Error(`${host} is down`);
  return node;
}

function shown(within: Keys, key: string): Promise<string> {
  return new Promise((resolve) => runCommand(within, ['get', key], (_failure, told) => resolve(told)));
}

function move(within: Keys, from: string, to: string): void {
  add(within, from, -10);
  add(within, to, 10);
}

async function countSlowly(story: Story, within: Keys, key: string, ms: number): Promise<void> {
  const number = Number(await shown(within, key));
  await story.later(ms);
  put(within, key, `${number + 1}`);
}

/** As `FLUSHDB`. The answer is why it has failed. */
async function flush(story: Story, machine: Machine): Promise<string | undefined> {
  const { databases, strict } = nodeOf(machine);
  const change = () => databases.flush([DB]).then((outcome) => (typeof outcome === 'object' ? outcome : undefined));
  return (await story.end(strict.atVoters(change)))?.code;
}

async function restartWith(story: Story, machine: Machine, strict: boolean): Promise<void> {
  machine.crash('process');
  machine.options = { ...machine.options, keyspaces: machine.options.keyspaces.map((row) => ({ ...row, strict })) };
  machine.start();
  await story.until('a start', () => machine.node !== undefined);
}

/** `applying`: of the lead of x, which nodes get the rows. */
async function movedAndDied(applying: (lead: Machine) => readonly Machine[]) {
  const story = await strictStory({ nodes: 7 });
  const [x, ...ofX] = story.key();
  const y = story.keyLedBy(ofX[1]);
  const own = story.another(...ofX, ...story.primariesOf(y));
  onlyTo(applying(ofX[0]), 'apply');
  const moving = story.transact(own, [x, y], async (within) => move(within, x, y));
  await story.until('the transaction', () => moving.answer !== undefined);
  await story.pass(10);
  own.crash('power');
  loseNothing();
  return { story, x, y, asker: ofX[2], answer: moving.answer };
}

/** The node that has asked for it dies. */
async function votedAtAlone(story: Story, voter: Machine, key: string, words: readonly string[]): Promise<void> {
  const own = story.another(...story.primariesOf(key));
  await story.pass(100);
  onlyTo([voter], 'vote');
  story.command(own, ...words);
  await story.pass(100);
  own.crash('power');
  loseNothing();
}

/** A key was `old`. The third voter has missed that it is `new`. `copy`: of the disk of the second, from before both. */
async function writtenAtTwo() {
  const story = await strictStory({ nodes: 3 });
  const [key, lead, second, third] = story.key();
  const copy = second.copyOfDisk();
  for (const machine of [lead, second, third, third]) await story.run(machine, 'set', key, 'old');
  await story.pass(100);
  onlyTo([lead, second], 'vote', 'apply');
  await story.run(lead, 'set', key, 'new');
  return { story, key, lead, second, third, copy };
}

async function forgotten(hasCopy: boolean): Promise<readonly string[]> {
  const { story, key, lead, second, third, copy } = await writtenAtTwo();
  for (const machine of [lead, second]) machine.crash('power');
  loseNothing();
  second.replaceDisk(hasCopy ? copy : undefined);
  second.start();
  await story.pass(NOTICED_MS);
  const told = await story.tells(third, 'get', key);
  lead.start();
  await settle(story);
  return [told, await story.tells(second, 'get', key)];
}

/** The keys that both sides of a cut have written. `hostile` is called with each pair of them, when they have noticed it. */
async function takenByBoth(
  story: Story,
  one: readonly number[],
  other: readonly number[],
  hostile: (one: Machine, other: Machine) => void,
): Promise<string[]> {
  const pairs = one.flatMap((at) => other.map((to) => [story.node(at), story.node(to)] as const));
  for (const pair of pairs) story.cut(...pair);
  await story.pass(NOTICED_MS);
  for (const [first, second] of pairs) {
    hostile(first, second);
    hostile(second, first);
  }
  await story.pass(3 * NOTICED_MS);
  const keys = Array.from({ length: 24 }, (_, at) => `key ${at}`);
  const asked = keys.map((key) => pairs[0].map((machine) => story.set(machine, key, machine.host)));
  await story.until('all answers', () => asked.flat().every(({ answer }) => answer !== undefined));
  return keys.filter((_, at) => asked[at].every(({ answer }) => answer === 'done'));
}
