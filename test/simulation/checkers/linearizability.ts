/**
 * Checks that a client history could have come from a single server that runs one operation at a time. Both checks are
 * pure, exact and fast, because every write has a unique value.
 */
import type { Outcome } from './leader-checks.js';

export interface Timed {
  /** The client, for violation messages. */
  readonly by: string;
  readonly start: number;
  readonly end: number;
  readonly outcome: Outcome;
}

/** A `SET` or a `GET`. Every key initially holds ''. */
export interface RegisterOp extends Timed {
  readonly key: string;
  readonly writes: boolean;
  readonly value: string;
}

/** A command or transaction on append-only lists of tokens. */
export interface ListOp extends Timed {
  /** The tokens that the operation read from each key, before appending its own. */
  readonly seen: ReadonlyMap<string, readonly string[]>;
  readonly added: ReadonlyMap<string, string>;
}

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Checks per-key linearizability, following Gibbons and Korach, "Testing shared memories" (1997). A key must hold a
 * value at least from the earliest end to the latest start of the operations that write or read it. No other value may
 * be required within that interval.
 */
export function checkLinearizable(ops: readonly RegisterOp[]): string[] {
  return [...Map.groupBy(ops, ({ key }) => key)].flatMap(([key, all]) => {
    const first = { by: 'nobody', start: -NEVER, end: -NEVER, outcome: 'done', key, writes: true, value: '' } as const;
    const counted = [first, ...all].filter(
      ({ outcome, writes }) => outcome === 'done' || (writes && outcome === 'unknown'),
    );
    const wrong: string[] = [];
    const zones = [...Map.groupBy(counted, ({ value }) => value)].map(([value, sameValue]) => {
      const from = Math.min(...sameValue.map(({ end, outcome }) => (outcome === 'done' ? end : NEVER)));
      const write = sameValue.find(({ writes }) => writes);
      if (write === undefined || from < write.start) wrong.push(`never written: ${key} was ${value} at ${from}`);
      return { value, from, to: Math.max(...sameValue.map(({ start }) => start)) };
    });
    const held = zones.filter(({ from, to }) => from < to);
    for (const zone of zones) {
      const other = held.find((each) => each !== zone && each.from < zone.to && zone.from < each.to);
      if (other === undefined) continue;
      wrong.push(
        `not linearizable: ${key} was '${other.value}' from ${other.from} to ${other.to}, and '${zone.value}' within`,
      );
    }
    return wrong;
  });
}

/**
 * Checks strict serializability, following Kingsbury and Alvaro, "Elle" (2020). The final lists give the order of
 * writes. Together with the reads and the real-time order, this yields a precedence graph, which must be acyclic.
 */
export function checkSerializable(ops: readonly ListOp[], final: ReadonlyMap<string, readonly string[]>): string[] {
  const positions = new Map<string, number>();
  for (const [key, tokens] of final) for (const [at, token] of tokens.entries()) positions.set(`${key} ${token}`, at);
  const wrong = [...final].flatMap(([key, tokens]) =>
    new Set(tokens).size < tokens.length ? `twice: a token of ${key}` : [],
  );
  const writers = new Map<string, ListOp>();
  const happened = ops.filter((op) => {
    const present = [...op.added].filter(([key, token]) => positions.has(`${key} ${token}`));
    for (const [key, token] of present) writers.set(`${key} ${token}`, op);
    if (present.length > 0 && op.outcome === 'nothing') wrong.push(`refused, but there: ${describe(op)}`);
    if (present.length < op.added.size && (present.length > 0 || op.outcome === 'done'))
      wrong.push(`lost: ${describe(op)}`);
    return present.length > 0 || op.outcome === 'done';
  });
  const order = new PrecedenceGraph(happened);
  const writerAt = (key: string, at: number): ListOp | undefined => writers.get(`${key} ${final.get(key)?.[at]}`);
  for (const [key, tokens] of final)
    for (const at of tokens.keys()) order.add(writerAt(key, at - 1), writerAt(key, at));
  for (const op of happened) {
    for (const [key, tokens] of op.outcome === 'done' ? op.seen : []) {
      const all = final.get(key) ?? [];
      const odd = tokens.find((token, at) => token !== all[at]);
      if (odd !== undefined) wrong.push(`undone: ${describe(op)} saw ${odd} in ${key}`);
      order.add(writerAt(key, tokens.length - 1), op);
      order.add(op, writerAt(key, tokens.length));
    }
  }
  const cycle = wrong.length > 0 ? [] : order.findCycle();
  return cycle.length > 0 ? [`no order: ${cycle.map(describe).join(' before ')}`] : wrong;
}

/**
 * Vertices are operations and points in time. The time vertices order each finished operation before those that start
 * later.
 */
class PrecedenceGraph {
  readonly #before = new Map<ListOp | number, (ListOp | number)[]>();

  constructor(ops: readonly ListOp[]) {
    const moments = [...new Set(ops.flatMap(({ start, end }) => [start, end]))].sort((one, other) => one - other);
    const numbers = new Map(moments.map((moment, at) => [moment, at]));
    for (const at of moments.keys()) this.add(at, at + 1);
    for (const op of ops) {
      this.add(numbers.get(op.start), op);
      if (op.outcome === 'done') this.add(op, (numbers.get(op.end) ?? 0) + 1);
    }
  }

  add(first: ListOp | number | undefined, next: ListOp | number | undefined): void {
    if (first === undefined || next === undefined || first === next) return;
    const before = this.#before.get(next) ?? [];
    this.#before.set(next, before);
    before.push(first);
  }

  /** Returns the operations of a cycle in order, or an empty array if the graph is acyclic. */
  findCycle(): ListOp[] {
    const cleared = new Set<ListOp | number>();
    for (const start of this.#before.keys()) {
      const [path, onPath] = [[start], new Set([start])];
      for (let last = path.at(-1); last !== undefined; last = path.at(-1)) {
        const next = this.#before.get(last)?.find((each) => !cleared.has(each));
        if (next === undefined) {
          cleared.add(last);
          path.pop();
        } else if (onPath.has(next)) {
          return path
            .slice(path.indexOf(next))
            .filter((each) => typeof each !== 'number')
            .reverse();
        } else {
          path.push(next);
          onPath.add(next);
        }
      }
    }
    return [];
  }
}

function describe({ by, start, end, outcome, seen, added }: ListOp): string {
  const reads = Array.from(seen, ([key, tokens]) => `${key} has ${tokens.length}`);
  const writes = Array.from(added, ([key, token]) => `${key} gets ${token}`);
  return `(${[...reads, ...writes].join(', ')}; ${by} ${start} to ${end}, ${outcome})`;
}
