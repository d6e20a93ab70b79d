/**
 * Clients run transactions on a few keys through all nodes, while something happens to these. `transfer-loads.ts` says what
 * the transactions do, `troubles.ts` what happens to the nodes.
 */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { runCommand } from './command.js';
import type { Transaction } from './contradictions.js';
import type { Tampering } from './machine.js';
import { Prng } from './prng.js';
import { ROW, SmallCluster, STRICT_ROW } from './small-cluster.js';
import { LOADS, namesIn, type Plan, read } from './transfer-loads.js';
import { TROUBLES, type TroubleKind } from './troubles.js';

export interface TransfersOptions {
  readonly seed: number;
  /** For how long clients work, in simulated ms. */
  readonly durationMs: number;
  readonly load: keyof typeof LOADS;
  readonly troubles: readonly TroubleKind[];
  /** Transactions name their first key only, as scripts may. */
  readonly namesOneKey?: true;
  /** They also lock a many-row collection, of which their node may be no replica. */
  readonly locksManyRows?: true;
  readonly tampering?: Tampering;
}

/** What is run together: each load under what its promises bear. */
export const SCENES: Readonly<Record<string, Omit<TransfersOptions, 'seed' | 'durationMs'>>> = {
  'transactions that lock a many-row collection are there once, and in one order, while nodes stand still until others have taken their place':
    { load: 'appended', troubles: ['freezes'], locksManyRows: true },
  'a transaction that locks a many-row collection takes effect as a whole or not at all, whichever node is killed meanwhile':
    {
      load: 'merged',
      troubles: ['kills'],
      locksManyRows: true,
    },
  'nothing is lost of transactions that lock a many-row collection while one node after the other is cut off': {
    load: 'merged',
    troubles: ['cutsOff'],
    namesOneKey: true,
    locksManyRows: true,
  },
  'transactions on keys that they do not name come one after the other while clocks are wrong': {
    load: 'appended',
    troubles: ['pauses', 'wrongClocks'],
    namesOneKey: true,
  },
  'nothing is lost of transactions on keys that they do not name, while nodes join and leave': {
    load: 'merged',
    troubles: ['members'],
    namesOneKey: true,
  },
  'what is moved between keys that are not named adds up while nodes are killed and disks are nearly full': {
    load: 'moved',
    troubles: ['kills', 'fullDisks'],
    namesOneKey: true,
  },
  'transactions come one after the other while nodes stand still for a moment and clocks are wrong': {
    load: 'merged',
    troubles: ['pauses', 'wrongClocks'],
  },
  'what transactions append is there once, and in one order, while nodes stand still and clocks are wrong': {
    load: 'appended',
    troubles: ['pauses', 'wrongClocks'],
  },
  'transactions come one after the other while disks are nearly full': { load: 'appended', troubles: ['fullDisks'] },
  'nothing of a transaction is lost while disks are nearly full and nodes stand still': {
    load: 'merged',
    troubles: ['fullDisks', 'pauses'],
  },
  'what transactions append is there once, and in one order, while nodes stand still until others have taken their place':
    {
      load: 'appended',
      troubles: ['freezes'],
    },
  'a transaction takes effect as a whole or not at all, whichever node is killed meanwhile': {
    load: 'merged',
    troubles: ['kills'],
  },
  'nothing of a transaction is lost while one node after the other is cut off': {
    load: 'merged',
    troubles: ['cutsOff'],
  },
  'nothing of a transaction is lost while nodes join and leave': { load: 'merged', troubles: ['members'] },
  'what is moved from one number to another adds up while the cluster falls into two parts': {
    load: 'moved',
    troubles: ['splits'],
  },
  'what is moved adds up while nodes are killed and clocks are wrong': {
    load: 'moved',
    troubles: ['kills', 'wrongClocks'],
  },
};

export interface TransfersResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly acknowledged: number;
}

/** On three nodes all keys have the same replicas. */
const NODES = [3, 5];
const CLIENTS = 5;
const KEYS = ['a', 'b', 'c', 'd'];
const LONG_KEY = 'long';
const FEW = 2;
const THINK_US_MAX = 8_000;
/** Until what was begun is written everywhere. */
const SETTLE_US = 8_000_000;
const READ_US = 2_000_000;
const RECONNECT_US = 50_000;
const ANSWER_US_MAX = 30_000_000;

/** What the client of a transaction knows of it. */
interface Attempt extends Transaction, Plan {
  endUs: number | undefined;
  readonly saw: Map<string, readonly string[]>;
}

export async function simulateTransfers(asked: TransfersOptions): Promise<TransfersResult> {
  const { seed, durationMs, load, troubles, namesOneKey = false, locksManyRows = false, tampering = {} } = asked;
  const random = new Prng(seed);
  const isSteady = troubles.every((kind) => TROUBLES[kind].isSteady);
  const isElastic = troubles.includes('members');
  const small = new SmallCluster({
    nodes: locksManyRows ? Math.max(...NODES) : random.pick(NODES),
    smallElementsMax: locksManyRows ? FEW : undefined,
    random,
    keyspaces: [isSteady ? ROW : STRICT_ROW],
    isElastic,
    tampering,
  });
  const { cluster, scheduler, violations } = small;
  await small.open();
  if (locksManyRows) {
    let isThere = false;
    const fill = (session: Keys, done: (failure: Failure | undefined) => void): void =>
      runCommand(session, ['SADD', LONG_KEY, ...'abcdefgh'], done);
    small.ask(cluster.machines[0], fill, () => {
      isThere = true;
    });
    await scheduler.run(scheduler.nowUs + READ_US, () => isThere);
  }
  const attempts: Attempt[] = [];
  const act = (chance: Prng): void => {
    if (small.isOver) return;
    const machine = chance.pick(cluster.machines);
    const plan = draw(chance, load, `${attempts.length}`);
    const attempt: Attempt = { ...plan, saw: new Map(), startUs: scheduler.nowUs, endUs: undefined };
    const limit = scheduler.after(ANSWER_US_MAX, undefined, () => {
      violations.push(`no answer: transaction ${plan.name} at ${machine.host}`);
    });
    const ended = (failure: Failure | 'none' | undefined): void => {
      limit.stop();
      if (failure === 'none') attempt.endUs = scheduler.nowUs;
      scheduler.after(chance.below(THINK_US_MAX), undefined, () => act(chance));
    };
    const isAsked = small.ask<Failure | 'none'>(
      machine,
      (session, answer) => {
        const names = [...plan.keys.slice(0, namesOneKey ? 1 : undefined), ...(locksManyRows ? [LONG_KEY] : [])];
        session.transact(
          names.map((key) => ({ address: cluster.addressOf(key), reads: true })),
          (within, end) => void transfer(within, load, attempt, attempt.saw).then(end),
          (failure) => answer(failure ?? 'none'),
          namesOneKey,
        );
      },
      ended,
    );
    if (isAsked) attempts.push(attempt);
    else {
      limit.stop();
      scheduler.after(RECONNECT_US, undefined, () => act(chance));
    }
  };
  for (let client = 0; client < CLIENTS; client++) act(random.fork());
  for (const kind of troubles) TROUBLES[kind].begin(small, random.fork());
  await small.live(durationMs);
  await small.calm(SETTLE_US);
  const final = new Map<string, readonly string[]>();
  const session = cluster.machines.find(({ standing }) => standing === 'in')?.node?.openSession();
  if (session === undefined) throw new Error('no node is open at the end');
  for (const key of KEYS) void read(session, key).then((siblings) => final.set(key, namesIn(siblings)));
  await scheduler.run(scheduler.nowUs + READ_US, () => final.size === KEYS.length);
  violations.push(...LOADS[load].judge(attempts, final, isSteady));
  const acknowledged = attempts.filter(({ endUs }) => endUs !== undefined).length;
  return { violations, events: scheduler.executed, acknowledged };
}

function draw(chance: Prng, load: TransfersOptions['load'], name: string): Plan {
  const first = chance.below(KEYS.length);
  const [keyCount, addCount] = LOADS[load].draw(chance);
  const keys = KEYS.map((_, at) => KEYS[(first + at) % KEYS.length] ?? '').slice(0, keyCount);
  return { name, keys, adds: keys.slice(0, addCount) };
}

/** What runs as one step. It may run more than once, and only the last run counts. */
async function transfer(
  within: Keys,
  load: TransfersOptions['load'],
  plan: Plan,
  saw: Map<string, readonly string[]>,
): Promise<void> {
  for (const key of plan.keys) {
    const held = await read(within, key);
    saw.set(key, namesIn(held));
    if (plan.adds.includes(key)) LOADS[load].write(within, key, plan, held);
  }
}
