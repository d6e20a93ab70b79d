/** Runs operations on several keys: each as one step, one after the other, in one transaction. */
import type { Failure } from '../../failure.js';
import { beforeWriting } from '../../quorum/outcome.js';
import type { Coordination } from '../coordination.js';
import { LEAD_GONE_MS, LEADS_GONE_MAX, TRANSACTION_KEYS_MAX, TRANSACTION_RUNS_MAX } from '../limits.js';
import { byKeys, inLines, type JointOperation } from './joint-operation.js';
import { type Open, runOnKeys } from './run-on-keys.js';
import { strictHindrance, withoutOtherGuesses } from './strict-or-not.js';
import { eachOnce, LEAD_GONE } from './taken.js';
import { Transaction } from './transaction.js';
import type { ViewedKeys } from './viewed-keys.js';

const TOO_MANY_KEYS: Failure = {
  code: 'Refused',
  reason: `it has needed keys that it does not name ${TRANSACTION_RUNS_MAX} times, one after the other`,
};

/** Resolves when all have ended. Never rejects. */
export async function runTogether(node: Coordination, operations: readonly JointOperation[]): Promise<void> {
  node.counters.transactions += operations.length;
  const sinceUs = node.world.clock.monotonicUs();
  const open = operations.map((operation): Open => {
    return { operation, keys: operation.keys, sinceUs, hasRun: false, lacks: 0, leadsGone: 0, isAlone: false };
  });
  await runAll(node, open);
}

async function runAll(node: Coordination, all: readonly Open[]): Promise<void> {
  let left = all;
  while (left.length > 0) {
    await node.leads.whenBack();
    left = await runSome(node, left);
  }
}

/** Runs at least one, or ends it. Returns those that have to run in another transaction. */
async function runSome(node: Coordination, open: readonly Open[]): Promise<readonly Open[]> {
  const [first] = open;
  if (open.length > 1 && first?.isAlone === true) {
    const line = inLines(open, needsOf).find((each) => each.includes(first)) ?? [];
    const others = open.filter((one) => !line.includes(one));
    const after = line.filter((one) => one !== first);
    await Promise.all([runAll(node, [first]).then(() => runAll(node, after)), runAll(node, others)]);
    return [];
  }
  if (node.strict.isOn) for (const one of open) one.keys = withoutOtherGuesses(node, one.keys);
  const wanted = eachOnce(open.flatMap(({ keys }) => keys));
  const hindered = node.strict.isOn ? strictHindrance(node, wanted) : undefined;
  if (hindered !== undefined) {
    if (open.length > 1) return runApart(node, open);
    if (hindered.address !== undefined && (await node.strict.waits(hindered.address, first.sinceUs))) return open;
    return fail(node, open, hindered.failure);
  }
  if (wanted.length > TRANSACTION_KEYS_MAX) return runWithout(node, open);
  const transaction = Transaction.on(node, wanted);
  if ('code' in transaction) return fail(node, open, transaction);
  const mayWait = open.length === 1 && !transaction.hasLeads && !wanted.some(({ isGuess }) => isGuess);
  if (mayWait) return runOnTaken(node, open, transaction, await transaction.take());
  const free = await transaction.takeFree();
  if (free !== undefined) return runOnTaken(node, open, transaction, free);
  // Others have some of the keys. Nobody waits for what he does not need.
  const apart = byKeys(open, needsOf);
  if (apart.length === 1) {
    // Whoever has the named keys may need the guessed ones, and could not go on.
    const needed = open.flatMap(({ keys }) => keys.filter(({ isGuess }) => isGuess !== true));
    const next = Transaction.on(node, eachOnce(needed));
    return 'code' in next ? fail(node, open, next) : runOnTaken(node, open, next, await next.take());
  }
  await Promise.all(apart.map((some) => runAll(node, some)));
  return [];
}

/** Runs without locks: locking this many keys would block all other clients. */
async function runWithout(node: Coordination, open: readonly Open[]): Promise<readonly Open[]> {
  if (open.length > 1) return runApart(node, open);
  await open[0].operation.run(undefined, true);
  open[0].operation.done(undefined);
  return [];
}

/** Each in a transaction of its own. */
async function runApart(node: Coordination, open: readonly Open[]): Promise<readonly Open[]> {
  await Promise.all(
    inLines(open, needsOf).map(async (line) => {
      for (const one of line) await runAll(node, [one]);
    }),
  );
  return [];
}

async function runOnTaken(
  node: Coordination,
  open: readonly Open[],
  transaction: Transaction,
  keys: ViewedKeys | Failure,
): Promise<readonly Open[]> {
  if ('code' in keys) return fail(node, open, keys);
  const { count, isLate } = await runOnKeys(node, transaction, keys, open);
  const [ran, rest] = [open.slice(0, count), open.slice(count)];
  if (ran.length === 0) {
    // The first one lacks keys that others have. All are taken anew, in their order, so that nobody waits for ever.
    transaction.letGo();
    const [first, ...others] = open;
    if (first?.unopened !== undefined) return [...(await fail(node, [first], first.unopened)), ...others];
    if (first === undefined || first.lacks < TRANSACTION_RUNS_MAX) return open;
    end(node, [first], TOO_MANY_KEYS);
    return others;
  }
  const failure = await transaction.commit();
  if (isLate) await new Promise<void>((resolve) => node.world.timers.endOfTurn(resolve));
  if (failure !== undefined && !transaction.hasWritten) return [...(await fail(node, ran, failure)), ...rest];
  end(node, ran, failure);
  return rest;
}

/** Nothing is written. Returns those that run again. */
async function fail(node: Coordination, open: readonly Open[], failure: Failure): Promise<readonly Open[]> {
  if (failure === LEAD_GONE) {
    await new Promise<void>((resolve) => void node.world.timers.after(LEAD_GONE_MS, resolve));
    const again = open.filter((one) => ++one.leadsGone <= LEADS_GONE_MAX);
    end(
      node,
      open.filter((one) => !again.includes(one)),
      failure,
    );
    return again;
  }
  // It may be for the keys of one of them only.
  if (open.length > 1) return runApart(node, open);
  end(node, open, beforeWriting(failure));
  return [];
}

function end(node: Coordination, open: readonly Open[], failure: Failure | undefined): void {
  for (const { operation } of open) {
    if (failure?.code === 'Overloaded') node.counters.transactions_given_up++;
    if (failure?.code === 'Unavailable') node.counters.write_quorum_failures++;
    operation.done(failure);
  }
}

function needsOf({ operation: { client, mayNeedMore }, keys }: Open) {
  return { client, mayNeedMore, keys };
}
