/**
 * The invariants that must hold once the faults have ended and the cluster has converged. These are pure functions of
 * the ledger and the final state.
 *
 * The guarantee: an acknowledged write is among its key's siblings, or was superseded by a causally later write.
 *
 * - **Plain keys.** A write can supersede write w only if it ended after w began. So if w is missing, a surviving value
 *   or a delete must have ended after w began; a write with an unknown outcome may end at any time. For a key with one
 *   sequential writer, this allows only the last acknowledged write and later ones. All nodes share one machine's
 *   clock, so later writes have later timestamps and the same rule applies to a plain GET through any node: it returns
 *   nothing older than an acknowledged write, delete or expired value. Deleted data is never resurrected.
 * - **Carts.** A writer has merged all versions that its context token covers. So every item of an acknowledged write
 *   is in some sibling, unless a write that had seen it removed it, whether or not that write was acknowledged.
 * - **Counters.** A counter equals the sum of all acknowledged increments plus some with unknown outcomes, and is the
 *   same through every node.
 * - **Accounts.** A transfer applies both its debit and its credit, or neither, so the balances sum to zero.
 * - **No stale reads**, in runs that use no fallbacks: a read that began after an acknowledged write returns that write
 *   or a later one.
 * - **No phantom values**: every value was written to its key, by a write that was not rejected with "nothing was
 *   written".
 */
import { checkSum } from '../../../test/simulation/checkers/balances.js';
import { ABSENT, checkReadOrder } from '../../../test/simulation/checkers/read-order.js';
import { type Addition, type CartWrite, idIn, itemsIn, type Ledger, type Write } from './ledger.js';

/** The state of a key at the end of the run. */
export interface FinalState {
  /** Values of all siblings that are neither deleted nor expired, newest first. */
  readonly siblings: readonly string[];
  /** The result of a plain GET through each node, by port. */
  readonly shown: ReadonlyMap<number, string | null>;
}

const NOTHING: FinalState = { siblings: [], shown: new Map() };

/** Returns one message per violation. `final` maps each key to its final state. */
export function violationsOf(ledger: Ledger, final: ReadonlyMap<string, FinalState>): string[] {
  return [
    ...ledger.plainKeys().flatMap((key) => plainViolations(key, ledger.writesOf(key), final.get(key) ?? NOTHING)),
    ...ledger
      .cartKeys()
      .flatMap((key) => cartViolations(key, ledger.cartWritesOf(key), (final.get(key) ?? NOTHING).siblings)),
    ...ledger
      .counterKeys()
      .flatMap((key) => sumViolations(key, ledger.additionsTo(key), (final.get(key) ?? NOTHING).shown)),
    ...accountViolations(ledger.accounts(), final),
  ];
}

/** Checks the collections. `sets` holds set members and `sums` holds hash counter fields, both by key and port. */
export function collectionViolations(
  ledger: Ledger,
  sets: ReadonlyMap<string, ReadonlyMap<number, readonly string[]>>,
  sums: ReadonlyMap<string, ReadonlyMap<number, string | null>>,
): string[] {
  return [
    ...[...sets].flatMap(([key, shown]) =>
      [...shown].flatMap(([port, members]) => memberViolations(key, port, ledger, members)),
    ),
    ...[...sums].flatMap(([key, shown]) => sumViolations(key, ledger.hashAdditionsTo(key), shown)),
  ];
}

function memberViolations(key: string, port: number, ledger: Ledger, members: readonly string[]): string[] {
  const { present, phantoms } = presentWrites(key, ledger.membersOf(key), members);
  const lost = ledger
    .membersOf(key)
    .filter(
      (write) => write.outcome === 'acknowledged' && !ledger.removedMembers.has(write.id) && !present.includes(write),
    );
  const reported = lost
    .slice(-1)
    .map((write) => `lost member: ${key} through port ${port} lacks ${describe(write)} (${lost.length} such)`);
  return [...phantoms, ...reported];
}

/** Finds stale reads: reads of plain keys that returned a value overwritten before the read began. */
export function orderViolations(ledger: Ledger): string[] {
  const writes = ledger.plainKeys().flatMap((key) => ledger.writesOf(key));
  const taken = writes.filter(({ outcome }) => outcome !== 'refused' && outcome !== 'without effect');
  return checkReadOrder([
    ...taken.map(({ key, id, kind, port, startMs, endMs }) => {
      const value = kind === 'delete' ? ABSENT : id;
      return { kind: 'write' as const, key, value, startUs: startMs * 1000, endUs: replyTimeUs(endMs), by: `${port}` };
    }),
    ...ledger.reads.map(({ key, id, port, startMs, endMs }) => {
      return {
        kind: 'read' as const,
        key,
        value: id ?? ABSENT,
        startUs: startMs * 1000,
        endUs: endMs * 1000,
        by: `${port}`,
      };
    }),
  ]);
}

function replyTimeUs(endMs: number): number | undefined {
  return Number.isFinite(endMs) ? endMs * 1000 : undefined;
}

function plainViolations(key: string, writes: readonly Write[], { siblings, shown }: FinalState): string[] {
  const { present, phantoms } = presentWrites(key, writes, siblings);
  const removals = writes.filter(({ kind, outcome }) => kind !== 'set' && outcome !== 'refused');
  const lost = writes.filter(
    (write) =>
      write.kind === 'set' &&
      write.outcome === 'acknowledged' &&
      ![...present, ...removals].some((other) => maySupersede(other, write)),
  );
  const text = siblings.map(idIn).join(' ') || 'nothing';
  const reported = lost
    .slice(-1)
    .map((write) => `lost write: ${key} is ${text}, but ${describe(write)} (${lost.length} such)`);
  if (lost.length > 0) return [...phantoms, ...reported];
  return [...phantoms, ...[...shown].flatMap(([port, value]) => shownViolations(key, writes, port, value))];
}

/** Checks the result of a plain GET through `port` against the key's writes. */
function shownViolations(key: string, writes: readonly Write[], port: number, value: string | null): string[] {
  const acknowledged = writes.filter(({ outcome }) => outcome === 'acknowledged');
  if (value === null) {
    const removals = writes.filter(({ kind, outcome }) => kind !== 'set' && outcome !== 'refused');
    const missed = acknowledged.filter(
      (write) => write.kind === 'set' && !removals.some((other) => maySupersede(other, write)),
    );
    return missed.slice(-1).map((write) => `nothing is shown: ${key} through port ${port}, but ${describe(write)}`);
  }
  const source = writes.find(({ id }) => id === idIn(value));
  if (source === undefined) return [`value from nowhere: ${key} shows ${quote(value)} through port ${port}`];
  if (source.kind === 'fleeting' && source.outcome === 'acknowledged') {
    return [`an expired value is shown: ${key} is ${source.id} through port ${port}: ${describe(source)}`];
  }
  const newest = acknowledged.filter((write) => !maySupersede(source, write)).at(-1);
  if (newest === undefined) return [];
  const what = newest.kind === 'set' ? 'an older value is shown' : 'a deleted value came back';
  return [`${what}: ${key} is ${describe(source)} when asked through port ${port}, but ${describe(newest)}`];
}

/** Whether `other` is `write` itself or could have superseded it, i.e. ended after `write` began. */
function maySupersede(other: Write, write: Write): boolean {
  return other === write || other.endMs >= write.startMs;
}

function cartViolations(key: string, writes: readonly CartWrite[], values: readonly string[]): string[] {
  const { phantoms } = presentWrites(key, writes, values);
  const present = new Set(values.flatMap(itemsIn));
  const removed = new Set(writes.flatMap((write) => write.removed));
  const lost = new Map<string, CartWrite>();
  for (const write of writes) {
    if (write.outcome !== 'acknowledged') continue;
    for (const item of write.items) if (!present.has(item) && !removed.has(item)) lost.set(item, write);
  }
  const shown = [...present].join(' ') || 'nothing';
  return [
    ...phantoms,
    ...[...lost].map(([item, write]) => `lost item: ${key} has ${shown}, but ${item} was in ${describe(write)}`),
  ];
}

function sumViolations(
  key: string,
  additions: readonly Addition[],
  shown: ReadonlyMap<number, string | null>,
): string[] {
  const sumOf = (...outcomes: Addition['outcome'][]): number =>
    additions.reduce((sum, { outcome, amount }) => (outcomes.includes(outcome) ? sum + amount : sum), 0);
  const min = sumOf('acknowledged');
  const max = min + sumOf('unknown', 'in flight');
  const values = new Set(shown.values());
  if (values.size > 1) return [`numbers differ: ${key} is ${[...values].join(' and ')} through different nodes`];
  return [...values]
    .filter((value) => Number(value) < min || Number(value) > max)
    .map((value) => `wrong sum: ${key} is ${value}; ${min} were acknowledged, ${max - min} more may be in it`);
}

function accountViolations(accounts: readonly string[], final: ReadonlyMap<string, FinalState>): string[] {
  const ports = new Set(accounts.flatMap((key) => [...(final.get(key)?.shown.keys() ?? [])]));
  return [...ports].flatMap((port) => {
    const balances = accounts.map((key) => [key, final.get(key)?.shown.get(port) ?? undefined] as const);
    const wrong = checkSum(new Map(balances));
    return wrong === undefined ? [] : [`${wrong}, through port ${port}`];
  });
}

function presentWrites<W extends Write>(key: string, writes: readonly W[], values: readonly string[]) {
  const byId = new Map(writes.map((write) => [write.id, write]));
  const present: W[] = [];
  const phantoms: string[] = [];
  for (const value of values) {
    const write = byId.get(idIn(value));
    if (write === undefined) phantoms.push(`value from nowhere: ${key} has ${quote(value)}`);
    else if (write.outcome === 'refused') phantoms.push(`refused write is there: ${key}: ${describe(write)}`);
    if (write !== undefined) present.push(write);
  }
  return { present, phantoms };
}

function quote(value: string): string {
  return JSON.stringify(value.slice(0, 60));
}

function describe({ id, kind, port, outcome, startMs, endMs }: Write): string {
  const times = `${(startMs / 1000).toFixed(3)} s to ${Number.isFinite(endMs) ? (endMs / 1000).toFixed(3) : '?'} s`;
  return `${kind} ${id}, ${outcome} through port ${port} (${times})`;
}
