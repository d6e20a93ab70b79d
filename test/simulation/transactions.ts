/**
 * Clients run transactions on a few keys through all nodes while faults are injected. See `transaction-workloads.ts`
 * for the workloads and `fault-injectors.ts` for the faults.
 */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { INJECTORS, type InjectorKind } from './fault-injectors.js';
import type { Tampering } from './machine.js';
import { Prng } from './prng.js';
import { runCommand } from './run-handler.js';
import type { Transaction } from './serializability.js';
import { ROW, SmallCluster, STRICT_ROW } from './small-cluster.js';
import { namesIn, type Plan, read, WORKLOADS } from './transaction-workloads.js';

export interface TransactionsOptions {
  readonly seed: number;
  /** How long the clients run, in simulated ms. */
  readonly durationMs: number;
  readonly load: keyof typeof WORKLOADS;
  readonly faults: readonly InjectorKind[];
  /** Transactions declare only their first key, as scripts may. */
  readonly namesOneKey?: true;
  /** Transactions also lock a many-row collection, which their coordinator may not replicate. */
  readonly locksManyRows?: true;
  readonly tampering?: Tampering;
}

/** Pairs each workload with faults under which its guarantees must hold. */
export const VARIANTS: Readonly<Record<string, Omit<TransactionsOptions, 'seed' | 'durationMs'>>> = {
  'transactions that lock a many-row collection apply once and in one order while stalled leaders are replaced': {
    load: 'appended',
    faults: ['freezes'],
    locksManyRows: true,
  },
  'transactions that lock a many-row collection are atomic whichever node is killed': {
    load: 'merged',
    faults: ['kills'],
    locksManyRows: true,
  },
  'transactions that lock a many-row collection lose no writes while nodes are isolated one by one': {
    load: 'merged',
    faults: ['cutsOff'],
    namesOneKey: true,
    locksManyRows: true,
  },
  'transactions on undeclared keys are serializable under clock skew': {
    load: 'appended',
    faults: ['pauses', 'wrongClocks'],
    namesOneKey: true,
  },
  'transactions on undeclared keys lose no writes while nodes join and leave': {
    load: 'merged',
    faults: ['members'],
    namesOneKey: true,
  },
  'transfers between undeclared keys preserve the sum while nodes are killed and disks are nearly full': {
    load: 'moved',
    faults: ['kills', 'fullDisks'],
    namesOneKey: true,
  },
  'transactions are serializable under brief pauses and clock skew': {
    load: 'merged',
    faults: ['pauses', 'wrongClocks'],
  },
  'transactional appends apply once and in one order under pauses and clock skew': {
    load: 'appended',
    faults: ['pauses', 'wrongClocks'],
  },
  'transactions are serializable while disks are nearly full': { load: 'appended', faults: ['fullDisks'] },
  'transactions lose no writes while disks are nearly full and nodes pause': {
    load: 'merged',
    faults: ['fullDisks', 'pauses'],
  },
  'transactional appends apply once and in one order while stalled leaders are replaced': {
    load: 'appended',
    faults: ['freezes'],
  },
  'transactions are atomic whichever node is killed': {
    load: 'merged',
    faults: ['kills'],
  },
  'transactions lose no writes while nodes are isolated one by one': {
    load: 'merged',
    faults: ['cutsOff'],
  },
  'transactions lose no writes while nodes join and leave': { load: 'merged', faults: ['members'] },
  'transfers preserve the sum under network partitions': {
    load: 'moved',
    faults: ['splits'],
  },
  'transfers preserve the sum under crashes and clock skew': {
    load: 'moved',
    faults: ['kills', 'wrongClocks'],
  },
};

export interface TransactionsResult {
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
/** Time for pending writes to reach all replicas. */
const SETTLE_US = 8_000_000;
const READ_US = 2_000_000;
const RECONNECT_US = 50_000;
const ANSWER_US_MAX = 30_000_000;

/** A transaction as observed by its client. */
interface Attempt extends Transaction, Plan {
  endUs: number | undefined;
  readonly saw: Map<string, readonly string[]>;
}

export async function simulateTransactions(options: TransactionsOptions): Promise<TransactionsResult> {
  const { seed, durationMs, load, faults, namesOneKey = false, locksManyRows = false, tampering = {} } = options;
  const random = new Prng(seed);
  const isSteady = faults.every((kind) => INJECTORS[kind].isSteady);
  const isElastic = faults.includes('members');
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
    let isCreated = false;
    const fill = (session: Keys, done: (failure: Failure | undefined) => void): void =>
      runCommand(session, ['SADD', LONG_KEY, ...'abcdefgh'], done);
    small.request(cluster.machines[0], fill, () => {
      isCreated = true;
    });
    await scheduler.run(scheduler.nowUs + READ_US, () => isCreated);
  }
  const attempts: Attempt[] = [];
  const act = (rng: Prng): void => {
    if (small.isOver) return;
    const machine = rng.pick(cluster.machines);
    const plan = draw(rng, load, `${attempts.length}`);
    const attempt: Attempt = { ...plan, saw: new Map(), startUs: scheduler.nowUs, endUs: undefined };
    const limit = scheduler.after(ANSWER_US_MAX, undefined, () => {
      violations.push(`no answer: transaction ${plan.name} at ${machine.host}`);
    });
    const ended = (failure: Failure | 'none' | undefined): void => {
      limit.stop();
      if (failure === 'none') attempt.endUs = scheduler.nowUs;
      scheduler.after(rng.below(THINK_US_MAX), undefined, () => act(rng));
    };
    const isSent = small.request<Failure | 'none'>(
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
    if (isSent) attempts.push(attempt);
    else {
      limit.stop();
      scheduler.after(RECONNECT_US, undefined, () => act(rng));
    }
  };
  for (let client = 0; client < CLIENTS; client++) act(random.fork());
  for (const kind of faults) INJECTORS[kind].begin(small, random.fork());
  await small.runFor(durationMs);
  await small.recover(SETTLE_US);
  const final = new Map<string, readonly string[]>();
  const session = cluster.machines.find(({ status }) => status === 'in')?.node?.openSession();
  if (session === undefined) throw new Error('no node is open at the end');
  for (const key of KEYS) void read(session, key).then((siblings) => final.set(key, namesIn(siblings)));
  await scheduler.run(scheduler.nowUs + READ_US, () => final.size === KEYS.length);
  violations.push(...WORKLOADS[load].check(attempts, final, isSteady));
  const acknowledged = attempts.filter(({ endUs }) => endUs !== undefined).length;
  return { violations, events: scheduler.executed, acknowledged };
}

function draw(rng: Prng, load: TransactionsOptions['load'], name: string): Plan {
  const first = rng.below(KEYS.length);
  const [keyCount, addCount] = WORKLOADS[load].draw(rng);
  const keys = KEYS.map((_, at) => KEYS[(first + at) % KEYS.length] ?? '').slice(0, keyCount);
  return { name, keys, adds: keys.slice(0, addCount) };
}

/** The transaction body. It may be retried, and only the last attempt counts. */
async function transfer(
  within: Keys,
  load: TransactionsOptions['load'],
  plan: Plan,
  saw: Map<string, readonly string[]>,
): Promise<void> {
  for (const key of plan.keys) {
    const held = await read(within, key);
    saw.set(key, namesIn(held));
    if (plan.adds.includes(key)) WORKLOADS[load].write(within, key, plan, held);
  }
}
