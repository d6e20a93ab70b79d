/**
 * Checks a history of transactions that append unique values to lists and read whole lists, as Jepsen's Elle does
 * (Kingsbury and Alvaro 2020). The final lists give the order of the writes, and therefore all dependencies.
 */
import type { Outcome } from './client.js';

export type Operation =
  | { readonly kind: 'append'; readonly key: string; readonly value: string }
  | { readonly kind: 'read'; readonly key: string; readonly values: readonly string[] };

export interface Transaction {
  readonly name: string;
  readonly outcome: Outcome;
  /** In program order. Reads are present only if the outcome is `ok`. */
  readonly operations: readonly Operation[];
  readonly sentUs: number;
  readonly endedUs: number;
}

export type Lists = ReadonlyMap<string, readonly string[]>;

/** Why one transaction precedes another: write-write, write-read or read-write dependency, or real time. */
type Dependency = 'ww' | 'wr' | 'rw' | 'rt';
type Graph = Map<Transaction, Map<Transaction, Dependency>>;

/** Finds writes that were lost, repeated, invented, applied after a refusal, or applied without their transaction. */
export function atomicityViolations(history: readonly Transaction[], lists: Lists): string[] {
  const found: string[] = [];
  const writers = writersOf(history);
  for (const [key, values] of lists) {
    for (const [at, value] of values.entries()) {
      if (!writers.has(value)) found.push(`invented value: ${key} has ${value}`);
      if (values.indexOf(value) < at) found.push(`applied twice: ${key} has ${value} again`);
    }
  }
  for (const { name, outcome, operations } of history) {
    const appends = operations.filter((operation) => operation.kind === 'append');
    const missing = appends.filter(({ key, value }) => lists.get(key)?.includes(value) !== true);
    const list = missing.map(({ key, value }) => `${value} in ${key}`).join(', ');
    if (missing.length > 0 && missing.length < appends.length)
      found.push(`partial transaction: ${name} (${outcome}) lacks ${list}`);
    else if (outcome === 'ok' && missing.length > 0) found.push(`lost write: ${name} lacks ${list}`);
    else if (outcome === 'refused' && missing.length < appends.length) found.push(`refused but applied: ${name}`);
  }
  return found;
}

/** Finds reads that contradict the final order, and a cycle of dependencies if there is one. */
export function isolationViolations(history: readonly Transaction[], lists: Lists): string[] {
  const found = history.flatMap((transaction) => wrongReads(transaction, lists));
  const cycle = found.length === 0 ? cycleIn(dependenciesOf(history, lists)) : undefined;
  return cycle === undefined ? found : [`dependency cycle: ${cycle}`];
}

function wrongReads({ name, operations }: Transaction, lists: Lists): string[] {
  return operations.flatMap((read, at) => {
    if (read.kind !== 'read') return [];
    const { key, values } = read;
    const final = lists.get(key) ?? [];
    if (values.some((value, index) => value !== final[index]))
      return [`incompatible order: ${name} read [${values}] from ${key}, which ends as [${final}]`];
    const isWrong = (own: Operation, index: number): boolean =>
      own.kind === 'append' && own.key === key && values.includes(own.value) !== index < at;
    return operations.some(isWrong) ? [`own write misread: ${name} read [${values}] from ${key}`] : [];
  });
}

function writersOf(history: readonly Transaction[]): Map<string, Transaction> {
  const writers = new Map<string, Transaction>();
  for (const transaction of history) {
    for (const operation of transaction.operations) {
      if (operation.kind === 'append') writers.set(operation.value, transaction);
    }
  }
  return writers;
}

function dependenciesOf(history: readonly Transaction[], lists: Lists): Graph {
  const graph: Graph = new Map(history.map((transaction) => [transaction, new Map()]));
  const add = (from: Transaction | undefined, to: Transaction | undefined, why: Dependency): void => {
    const edges = from && graph.get(from);
    if (to !== undefined && from !== to && edges?.has(to) === false) edges.set(to, why);
  };
  const writers = writersOf(history);
  const writerAt = (key: string, index: number): Transaction | undefined => writers.get(lists.get(key)?.[index] ?? '');
  for (const [key, values] of lists) {
    for (let index = 1; index < values.length; index++) add(writerAt(key, index - 1), writerAt(key, index), 'ww');
  }
  for (const reader of history) {
    for (const read of reader.operations) {
      if (read.kind !== 'read') continue;
      add(writerAt(read.key, read.values.length - 1), reader, 'wr');
      add(reader, writerAt(read.key, read.values.length), 'rw');
    }
  }
  for (const earlier of history.filter(({ outcome }) => outcome === 'ok')) {
    for (const later of history) if (earlier.endedUs < later.sentUs) add(earlier, later, 'rt');
  }
  return graph;
}

/** Describes a cycle that a depth-first search finds. */
function cycleIn(graph: Graph): string | undefined {
  const finished = new Set<Transaction>();
  const path: Transaction[] = [];
  const visit = (transaction: Transaction): readonly Transaction[] | undefined => {
    if (finished.has(transaction)) return undefined;
    if (path.includes(transaction)) return [...path.slice(path.indexOf(transaction)), transaction];
    path.push(transaction);
    for (const next of graph.get(transaction)?.keys() ?? []) {
      const cycle = visit(next);
      if (cycle !== undefined) return cycle;
    }
    finished.add(transaction);
    path.pop();
    return undefined;
  };
  for (const start of graph.keys()) {
    const steps = visit(start)?.map((to, at, all) =>
      at === 0 ? to.name : `-${graph.get(all[at - 1])?.get(to)}-> ${to.name}`,
    );
    if (steps !== undefined) return steps.join(' ');
  }
  return undefined;
}
