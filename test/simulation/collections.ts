/**
 * Simulates clients that use collections through all nodes while faults are injected. Some collections are large, with
 * one row per element. At the end all nodes must agree and the invariants in `collection-workloads.ts` must hold.
 */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { COLLECTION_WORKLOADS, type CollectionWorkload } from './collection-workloads.js';
import { INJECTORS, type InjectorKind } from './fault-injectors.js';
import type { Tampering } from './machine.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { runCommand } from './run-handler.js';
import { ROW, SmallCluster, STRICT_ROW } from './small-cluster.js';

export interface CollectionsOptions {
  readonly seed: number;
  /** How long the clients run, in simulated time. */
  readonly durationMs: number;
  readonly faults: readonly InjectorKind[];
  readonly tampering?: Tampering;
}

export interface CollectionsResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly acknowledged: number;
}

const NODES = 4;
const CLIENTS = 6;
const SMALL_ELEMENTS_MAX = 30;
const THINK_US_MAX = 6_000;
/** Long enough for the rows of deleted collections to be swept. */
const SETTLE_US = 15_000_000;
const ANSWER_US_MAX = 5_000_000;
const RECONNECT_US = 50_000;

export async function simulateCollections(options: CollectionsOptions): Promise<CollectionsResult> {
  const { seed, durationMs, faults, tampering = {} } = options;
  const random = new Prng(seed);
  const isSteady = faults.every((kind) => INJECTORS[kind].isSteady);
  const keyspaces = [faults.includes('kills') ? STRICT_ROW : ROW];
  const isElastic = faults.includes('members');
  // Odd seeds lower the threshold for large collections, of which the leader reads only the elements that a command
  // names.
  const smallElementsMax = seed % 2 === 0 ? undefined : SMALL_ELEMENTS_MAX;
  const small = new SmallCluster({ nodes: NODES, random, keyspaces, isElastic, tampering, smallElementsMax });
  const { cluster, scheduler, violations } = small;
  const workloads = Object.values(COLLECTION_WORKLOADS).map((make) => make(isSteady));
  await small.open();
  let acknowledged = 0;

  const act = (rng: Prng): void => {
    if (small.isOver) return;
    const request = rng.pick(workloads).draw(rng);
    const next = (): void => void scheduler.after(rng.below(THINK_US_MAX), undefined, () => act(rng));
    const isSent = small.request<readonly string[] | undefined>(
      random.pick(cluster.machines),
      (session, answer) => run(session, request.commands, answer),
      (replies) => {
        if (replies !== undefined) acknowledged++;
        const wrong = request.ended(replies);
        if (wrong !== undefined) violations.push(wrong);
        next();
      },
    );
    if (isSent) return;
    request.notSent?.();
    scheduler.after(RECONNECT_US, undefined, () => act(rng));
  };

  const [first] = cluster.machines;
  for (const command of workloads.flatMap(({ setup }) => setup)) {
    const answer = first && (await replyOf(small, first.node?.openSession(), command));
    if (answer === undefined) throw new Error(`${command[1]} was not written`);
  }
  for (let client = 0; client < CLIENTS; client++) act(random.fork());
  for (const kind of faults) INJECTORS[kind].begin(small, random.fork());
  await small.runFor(durationMs);
  await small.recover(SETTLE_US);
  if (violations.length === 0) violations.push(...(await checkFinalState(small, workloads)));
  return { violations, events: scheduler.executed, acknowledged };
}

/** Reads every key through every node after the faults have ended, and returns the violations. */
async function checkFinalState(small: SmallCluster, workloads: readonly CollectionWorkload[]): Promise<string[]> {
  const wrong: string[] = [];
  const finalReplies = new Map<string, readonly string[]>();
  for (const [key, command] of workloads.flatMap(({ finalReads }) => Object.entries(finalReads))) {
    // Only lists have an order.
    const isOrdered = command[0] === 'lrange';
    const texts = new Set<string>();
    for (const { node } of small.machines) {
      // The node is joining or about to leave.
      if (node === undefined) continue;
      const answer = await replyOf(small, node.openSession(), command);
      if (answer === undefined) wrong.push(`no answer: ${key} can't be read in the end`);
      else {
        finalReplies.set(key, answer);
        texts.add((isOrdered ? answer : answer.toSorted()).join(' '));
      }
    }
    if (texts.size > 1) wrong.push(`diverging: nodes show different elements of ${key}`);
  }
  return [...wrong, ...workloads.flatMap((workload) => workload.check((key) => finalReplies.get(key) ?? []))];
}

async function replyOf(
  { scheduler }: SmallCluster,
  session: Keys | undefined,
  command: readonly string[],
): Promise<readonly string[] | undefined> {
  let replies: readonly string[] | undefined;
  let isOver = session === undefined;
  if (session !== undefined) {
    run(session, [command], (given) => {
      replies = given;
      isOver = true;
    });
  }
  await scheduler.run(scheduler.nowUs + ANSWER_US_MAX, () => isOver);
  return replies?.[0]?.split(' ').filter(Boolean);
}

/** Runs one command, or several as a transaction. Each reply is flattened to space-separated words. */
function run(
  session: Keys,
  commands: readonly (readonly string[])[],
  ended: (replies: readonly string[] | undefined) => void,
): void {
  const replies: string[] = [];
  const runAll = (within: Keys, done: (failure: Failure | undefined) => void): void => {
    let left = commands.length;
    for (const [at, words] of commands.entries()) {
      runCommand(within, words, (failure, reply) => {
        replies[at] = reply;
        if (failure !== undefined || --left === 0) done(failure);
      });
    }
  };
  const [only, ...others] = commands;
  if (only !== undefined && others.length === 0) {
    runAll(session, (failure) => ended(failure === undefined ? replies : undefined));
    return;
  }
  const wanted = commands.map(([, key = '']) => ({ address: session.addressOf(DB, Buffer.from(key)), reads: true }));
  let failed: Failure | undefined;
  session.transact(
    wanted,
    (within, end) =>
      runAll(within, (failure) => {
        failed = failure;
        end();
      }),
    (failure) => ended((failure ?? failed) === undefined ? replies : undefined),
  );
}
