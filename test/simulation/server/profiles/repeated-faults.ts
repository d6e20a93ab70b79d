/** Transactions or collections under steady load, while faults repeat without a wait for the cluster to recover. */
import { INJECTORS, type InjectorKind } from '../../fixtures/fault-injectors.js';
import { ROW, STRICT_ROW } from '../../fixtures/small-cluster.js';
import { Prng } from '../../world/prng.js';
import type { CreateWorkload, RunOptions, ServerResult } from '../run-workloads.js';
import { markedWords, members, recreatedSet } from '../workloads/elements.js';
import { increments, pushesAndPops } from '../workloads/traced-commands.js';
import { transactions, undeclaredScripts } from '../workloads/transactions.js';
import { type Load, runProfile, underLoad } from './run-profile.js';

/** Consecutive seeds take these in turn. */
export const FAULT_MIXES: readonly (readonly InjectorKind[])[] = [
  ['pauses'],
  ['splits'],
  ['kills', 'wrongClocks'],
  ['freezes'],
  ['members'],
  ['cutsOff'],
  ['kills'],
  ['fullDisks'],
  ['pauses', 'wrongClocks'],
  ['fullDisks', 'pauses'],
  ['kills', 'fullDisks'],
];

/** The first fault finds requests in flight. */
const LEAD_IN_US = 50_000;
const REPLY_US_MAX = 30_000_000;

interface Subject {
  readonly workloads: readonly CreateWorkload[];
  readonly load: Load;
  readonly durationUs: number;
  readonly settleUs: number;
  readonly nodeCounts: readonly number[];
  /** Half of the runs use this limit in place of the default. */
  readonly smallElementsMax: number;
  /** The faults under which writes must be logged, and must not go to fallbacks. */
  readonly needStrictQuorums: readonly InjectorKind[];
}

const TRANSACTIONS: Subject = {
  workloads: [transactions, increments('transfer')],
  load: { clients: 5, thinkUsMax: 20_000, successesMin: 10 },
  durationUs: 3_000_000,
  settleUs: 8_000_000,
  nodeCounts: [3, 5],
  smallElementsMax: 2,
  needStrictQuorums: ['kills', 'cutsOff', 'splits', 'members'],
};

const UNDECLARED: Subject = { ...TRANSACTIONS, workloads: [undeclaredScripts] };
const UNDECLARED_SEED_PERIOD = 3;
/** This many consecutive seeds run every mix of faults with both declared and undeclared keys. */
export const TRANSACTION_SEEDS = UNDECLARED_SEED_PERIOD * FAULT_MIXES.length;

const COLLECTIONS: Subject = {
  workloads: [members, pushesAndPops, increments('field'), increments('score'), recreatedSet, markedWords],
  load: { clients: 6, thinkUsMax: 1_000, successesMin: 10 },
  durationUs: 2_000_000,
  // Long enough for the rows of deleted collections to be swept.
  settleUs: 15_000_000,
  nodeCounts: [4],
  smallElementsMax: 30,
  needStrictQuorums: ['kills'],
};

export const simulateTransactions = (options: RunOptions): Promise<ServerResult> =>
  simulate(options.seed % UNDECLARED_SEED_PERIOD === 0 ? UNDECLARED : TRANSACTIONS, options);
export const simulateCollections = (options: RunOptions): Promise<ServerResult> => simulate(COLLECTIONS, options);

function simulate(subject: Subject, { seed, print }: RunOptions): Promise<ServerResult> {
  const random = new Prng(seed);
  const faults = FAULT_MIXES[seed % FAULT_MIXES.length];
  const settings = {
    nodes: random.pick(subject.nodeCounts),
    keyspace: faults.some((kind) => subject.needStrictQuorums.includes(kind)) ? STRICT_ROW : ROW,
    isElastic: faults.includes('members'),
    smallElementsMax: random.chance(0.5) ? subject.smallElementsMax : undefined,
  };
  const mayPartition = faults.some((kind) => !INJECTORS[kind].isSteady);
  const plan = { random, settings, workloads: subject.workloads, title: faults.join(', '), mayPartition, print };
  return runProfile(plan, async (stage, step) => {
    stage.replyUsMax = REPLY_US_MAX;
    await underLoad(stage, step, subject.load, async () => {
      await stage.sleep(LEAD_IN_US);
      for (const kind of faults) INJECTORS[kind].begin(stage.cluster.small, random.fork());
      await stage.sleep(subject.durationUs);
    });
    await stage.sleep(subject.settleUs);
  });
}
