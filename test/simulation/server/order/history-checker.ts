/** Decides whether a history keeps the promise that a healthy cluster behaves as one Redis. */
import { findOrder, type Order } from '../../checkers/order-search.js';
import type { Data, Entry } from './model-database.js';
import {
  apply,
  describe,
  fingerprint,
  isReadOnly,
  keysIn,
  type Operation,
  partsOf,
  type Rules,
  type State,
} from './operation.js';

const [ACQUIRE, ORDINARY, RELEASE] = [0, 1, 2];
const ACQUIRES = ['SETNX', 'MSETNX', 'HSETNX', 'WATCH'];
const RELEASES = ['DEL', 'GETDEL', 'LPUSH', 'RPUSH'];

type Precedence = (first: Operation, second: Operation) => boolean;

/** A part of the promise: these operations have an order that respects this precedence. */
interface Claim {
  readonly violation: string;
  readonly ops: readonly Operation[];
  readonly mustPrecede: Precedence;
}

/** What all claims about one history share. */
interface Premise {
  readonly initial: State;
  readonly rules: Rules;
}

export interface Verdict {
  readonly violation?: string;
  /** The final data, if one order explains the whole history. */
  readonly data?: Data;
}

function classOf({ form, commands: [[name, ...args]] }: Operation): number {
  if ((form !== 'command' && form !== 'watch') || RELEASES.includes(name)) return RELEASE;
  return ACQUIRES.includes(name) || (name === 'SET' && args.includes('NX')) ? ACQUIRE : ORDINARY;
}

const isPlainRead = (op: Operation): boolean => classOf(op) !== RELEASE && isReadOnly(op);
const shareKey: Precedence = (a, b) => keysIn(a).some((key) => keysIn(b).includes(key));
const inRealTime: Precedence = (a, b) => a.endedUs <= b.sentUs;
const inConnection: Precedence = (a, b) => a.connection === b.connection && a.sequence < b.sequence;
const byClass: Precedence = (a, b) => inConnection(a, b) && classOf(a) < classOf(b);
const inFullOrder: Precedence = (a, b) => inRealTime(a, b) || inConnection(a, b);
const byKey: Precedence = (a, b) =>
  (inRealTime(a, b) && !isPlainRead(a) && !isPlainRead(b)) || (inFullOrder(a, b) && shareKey(a, b));
const byLocks: Precedence = (a, b) => byKey(a, b) || byClass(a, b);
const inDefaultOrder: Precedence = (a, b) =>
  inRealTime(a, b) || byClass(a, b) || (inConnection(a, b) && shareKey(a, b));

export function checkHistory(data: Data, requests: readonly Operation[], rules: Rules): Verdict {
  const { ops, premise } = prepare(data, requests, rules);
  const whole: Claim = {
    violation: 'not in full order',
    ops,
    mustPrecede: rules.isFullOrder ? inFullOrder : inDefaultOrder,
  };
  const { isComplete, state } = search(premise, whole);
  if (isComplete) return { data: state.data };
  const broken = (rules.isFullOrder ? [whole] : claimsOf(ops)).find((claim) => !search(premise, claim).isComplete);
  return { violation: broken && explain(premise, shrink(premise, broken)) };
}

/** Checks only the writes, transactions and scripts, which is all that holds while a leader fails. */
export function checkWrites(data: Data, requests: readonly Operation[], rules: Rules): string | undefined {
  const { ops, premise } = prepare(data, requests, rules);
  const [claim] = claimsOf(ops);
  return search(premise, claim).isComplete ? undefined : explain(premise, shrink(premise, claim));
}

function prepare(data: Data, requests: readonly Operation[], rules: Rules): { ops: Operation[]; premise: Premise } {
  const ops = requests.flatMap((op) => partsOf(op, rules)).sort((a, b) => a.endedUs - b.endedUs);
  const expiries = ops.some(({ form }) => form === 'events') ? {} : undefined;
  return { ops, premise: { initial: { data, watches: {}, emptied: {}, counts: {}, clocksMs: {}, expiries }, rules } };
}

/**
 * Plain reads may see a transaction's write to one key before its write to another, so each claim has those of one key.
 */
function claimsOf(ops: readonly Operation[]): Claim[] {
  const isSerialized = (op: Operation): boolean =>
    !isPlainRead(op) || (op.form === 'watch' && !isAbortedWatch(op, ops));
  const views = [...new Set(ops.flatMap(keysIn))].map((key) =>
    ops.filter((op) => isSerialized(op) || keysIn(op).includes(key)),
  );
  return [
    { violation: 'writes not serializable', ops: ops.filter(isSerialized), mustPrecede: byKey },
    ...views.map((view) => ({ violation: 'key not linearizable', ops: view, mustPrecede: byKey })),
    ...views.map((view) => ({ violation: 'connection out of order', ops: view, mustPrecede: byLocks })),
    ...views.map((view) => ({ violation: 'read misses a cause', ops: view, mustPrecede: inDefaultOrder })),
  ];
}

function search({ initial, rules }: Premise, { ops, mustPrecede }: Claim): Order<State, Operation> {
  // The earlier a `WATCH` takes effect, the more changes can explain an abort.
  const aborted = new Set(ops.filter((op) => isAbortedWatch(op, ops)));
  return findOrder(ops, {
    initial,
    apply: (state, op) => apply(state, op, rules),
    fingerprint,
    mustPrecede,
    isBestFirst: (state, op, next) => aborted.has(op) && next.data === state.data,
  });
}

function isAbortedWatch(op: Operation, ops: readonly Operation[]): boolean {
  return op.form === 'watch' && ops.find((exec) => exec.watched && inConnection(op, exec))?.replies === null;
}

/** Drops the operations that no other depends on, as long as the claim stays broken. */
function shrink(premise: Premise, claim: Claim): Claim {
  let { ops } = claim;
  for (const op of claim.ops.toReversed()) {
    const rest = ops.filter((other) => other !== op);
    const isLast = rest.every((other) => !shareKey(other, op) || claim.mustPrecede(other, op));
    const hasNoEffect = isReadOnly(op) && op.watched === undefined;
    if ((isLast || hasNoEffect) && !search(premise, { ...claim, ops: rest }).isComplete) ops = rest;
  }
  return { ...claim, ops };
}

function explain(premise: Premise, claim: Claim): string {
  const { ops, state } = search(premise, claim);
  const indented = (op: Operation): string => `  ${describe(op)}`;
  return [
    `${claim.violation}: from ${describeData(premise.initial.data)}, the longest valid order is`,
    ...ops.map(indented),
    `which leaves ${describeData(state.data)}, and does not explain`,
    ...claim.ops.filter((op) => !ops.includes(op)).map(indented),
  ].join('\n    ');
}

function describeData(data: Data): string {
  const keys = Object.entries(data).flatMap(([key, entry]) => (entry ? `${key} = ${describeEntry(entry)}` : []));
  return keys.join(', ') || 'no keys';
}

function describeEntry({ type, items, deadlines }: Entry): string {
  const ends = Object.entries(deadlines).map(([name, at]) => `(${name || 'key'} until ${at?.minMs}..${at?.maxMs} ms)`);
  return [type, ...items, ...ends].join(' ');
}
