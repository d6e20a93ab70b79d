/**
 * Clients use collections through all nodes and under troubles. Some of these are large, so that each element has a row. In the end all
 * nodes must show the same, and it must be what `collection-loads.ts` says.
 */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { COLLECTION_LOADS, type CollectionLoad } from './collection-loads.js';
import { runCommand } from './command.js';
import type { Tampering } from './machine.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { ROW, SmallCluster, STRICT_ROW } from './small-cluster.js';
import { TROUBLES, type TroubleKind } from './troubles.js';

export interface CollectionsOptions {
  readonly seed: number;
  /** For how long clients work, in simulated ms. */
  readonly durationMs: number;
  readonly troubles: readonly TroubleKind[];
  readonly tampering?: Tampering;
}

export interface CollectionsResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly acknowledged: number;
}

const NODES = 4;
const CLIENTS = 6;
const FEW = 30;
const THINK_US_MAX = 6_000;
/** Longer than it takes to sweep what was deleted. */
const SETTLE_US = 15_000_000;
const ANSWER_US_MAX = 5_000_000;
const RECONNECT_US = 50_000;

export async function simulateCollections(asked: CollectionsOptions): Promise<CollectionsResult> {
  const { seed, durationMs, troubles, tampering = {} } = asked;
  const random = new Prng(seed);
  const isSteady = troubles.every((kind) => TROUBLES[kind].isSteady);
  const keyspaces = [troubles.includes('kills') ? STRICT_ROW : ROW];
  const isElastic = troubles.includes('members');
  // Some seeds have collections of which a lead reads only what commands name.
  const smallElementsMax = seed % 2 === 0 ? undefined : FEW;
  const small = new SmallCluster({ nodes: NODES, random, keyspaces, isElastic, tampering, smallElementsMax });
  const { cluster, scheduler, violations } = small;
  const loads = Object.values(COLLECTION_LOADS).map((make) => make(isSteady));
  await small.open();
  let acknowledged = 0;

  const act = (chance: Prng): void => {
    if (small.isOver) return;
    const request = chance.pick(loads).draw(chance);
    const next = (): void => void scheduler.after(chance.below(THINK_US_MAX), undefined, () => act(chance));
    const isAsked = small.ask<readonly string[] | undefined>(
      random.pick(cluster.machines),
      (session, answer) => run(session, request.commands, answer),
      (answers) => {
        if (answers !== undefined) acknowledged++;
        const wrong = request.ended(answers);
        if (wrong !== undefined) violations.push(wrong);
        next();
      },
    );
    if (isAsked) return;
    request.withdrawn?.();
    scheduler.after(RECONNECT_US, undefined, () => act(chance));
  };

  const [first] = cluster.machines;
  for (const command of loads.flatMap(({ before }) => before)) {
    const answer = first && (await answerOf(small, first.node?.openSession(), command));
    if (answer === undefined) throw new Error(`${command[1]} was not written`);
  }
  for (let client = 0; client < CLIENTS; client++) act(random.fork());
  for (const kind of troubles) TROUBLES[kind].begin(small, random.fork());
  await small.live(durationMs);
  await small.calm(SETTLE_US);
  if (violations.length === 0) violations.push(...(await wrongAtTheEnd(small, loads)));
  return { violations, events: scheduler.executed, acknowledged };
}

/** What the nodes show once all is calm. */
async function wrongAtTheEnd(small: SmallCluster, loads: readonly CollectionLoad[]): Promise<string[]> {
  const wrong: string[] = [];
  const shown = new Map<string, readonly string[]>();
  for (const [key, look] of loads.flatMap(({ looks }) => Object.entries(looks))) {
    // Only lists have an order.
    const isOrdered = look[0] === 'lrange';
    const texts = new Set<string>();
    for (const { node } of small.machines) {
      // It is joining, or about to leave.
      if (node === undefined) continue;
      const answer = await answerOf(small, node.openSession(), look);
      if (answer === undefined) wrong.push(`no answer: ${key} can't be read in the end`);
      else {
        shown.set(key, answer);
        texts.add((isOrdered ? answer : answer.toSorted()).join(' '));
      }
    }
    if (texts.size > 1) wrong.push(`diverging: nodes show different elements of ${key}`);
  }
  return [...wrong, ...loads.flatMap((load) => load.judge((key) => shown.get(key) ?? []))];
}

async function answerOf(
  { scheduler }: SmallCluster,
  session: Keys | undefined,
  command: readonly string[],
): Promise<readonly string[] | undefined> {
  let answers: readonly string[] | undefined;
  let isOver = session === undefined;
  if (session !== undefined) {
    run(session, [command], (given) => {
      answers = given;
      isOver = true;
    });
  }
  await scheduler.run(scheduler.nowUs + ANSWER_US_MAX, () => isOver);
  return answers?.[0]?.split(' ').filter(Boolean);
}

/** Runs one command, or several as a transaction. Each answer is its words. */
function run(
  session: Keys,
  commands: readonly (readonly string[])[],
  ended: (answers: readonly string[] | undefined) => void,
): void {
  const answers: string[] = [];
  const runAll = (within: Keys, done: (failure: Failure | undefined) => void): void => {
    let left = commands.length;
    for (const [at, words] of commands.entries()) {
      runCommand(within, words, (failure, reply) => {
        answers[at] = reply;
        if (failure !== undefined || --left === 0) done(failure);
      });
    }
  };
  const [only, ...others] = commands;
  if (only !== undefined && others.length === 0) {
    runAll(session, (failure) => ended(failure === undefined ? answers : undefined));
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
    (failure) => ended((failure ?? failed) === undefined ? answers : undefined),
  );
}
