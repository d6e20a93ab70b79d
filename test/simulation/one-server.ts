/**
 * Whether what clients were told could have come from one server that does one thing at a time. Pure. Both checks are exact, and take little time,
 * because no two writes have the same value.
 */
import { grouped, type Outcome } from './lead-record.js';

export interface Timed {
  /** Who asked, for people. */
  readonly by: string;
  readonly start: number;
  readonly end: number;
  readonly outcome: Outcome;
}

/** A `SET` or a `GET`. At first each key holds ''. */
export interface RegisterUse extends Timed {
  readonly key: string;
  readonly writes: boolean;
  readonly value: string;
}

/** A command or a transaction on keys to which tokens are only added. */
export interface ListsUse extends Timed {
  /** All tokens of a key, before the own one. */
  readonly seen: ReadonlyMap<string, readonly string[]>;
  readonly added: ReadonlyMap<string, string>;
}

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Linearizability of single keys, after Gibbons and Korach, "Testing shared memories" (1997). A key holds a value at least from the first end to
 * the last start of the requests that write or read it. No other value may need a moment within that time.
 */
export function wrongRegisters(uses: readonly RegisterUse[]): string[] {
  return [...grouped(uses, ({ key }) => key)].flatMap(([key, all]) => {
    const first = { by: 'nobody', start: -NEVER, end: -NEVER, outcome: 'done', key, writes: true, value: '' } as const;
    const counted = [first, ...all].filter(
      ({ outcome, writes }) => outcome === 'done' || (writes && outcome === 'unknown'),
    );
    const wrong: string[] = [];
    const zones = [...grouped(counted, ({ value }) => value)].map(([value, its]) => {
      const from = Math.min(...its.map(({ end, outcome }) => (outcome === 'done' ? end : NEVER)));
      const write = its.find(({ writes }) => writes);
      if (write === undefined || from < write.start) wrong.push(`never written: ${key} was ${value} at ${from}`);
      return { value, from, to: Math.max(...its.map(({ start }) => start)) };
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
 * Strict serializability, after Kingsbury and Alvaro, "Elle" (2020). What the keys hold at the end gives the order of all writes. Who has to come
 * before whom follows from that, from what each has seen, and from the clock. There must be no circle.
 */
export function wrongLists(uses: readonly ListsUse[], final: ReadonlyMap<string, readonly string[]>): string[] {
  const places = new Map<string, number>();
  for (const [key, tokens] of final) for (const [at, token] of tokens.entries()) places.set(`${key} ${token}`, at);
  const wrong = [...final].flatMap(([key, tokens]) =>
    new Set(tokens).size < tokens.length ? `twice: a token of ${key}` : [],
  );
  const writers = new Map<string, ListsUse>();
  const happened = uses.filter((use) => {
    const there = [...use.added].filter(([key, token]) => places.has(`${key} ${token}`));
    for (const [key, token] of there) writers.set(`${key} ${token}`, use);
    if (there.length > 0 && use.outcome === 'nothing') wrong.push(`refused, but there: ${inWords(use)}`);
    if (there.length < use.added.size && (there.length > 0 || use.outcome === 'done'))
      wrong.push(`lost: ${inWords(use)}`);
    return there.length > 0 || use.outcome === 'done';
  });
  const order = new Order(happened);
  const writerAt = (key: string, at: number): ListsUse | undefined => writers.get(`${key} ${final.get(key)?.[at]}`);
  for (const [key, tokens] of final)
    for (const at of tokens.keys()) order.add(writerAt(key, at - 1), writerAt(key, at));
  for (const use of happened) {
    for (const [key, tokens] of use.outcome === 'done' ? use.seen : []) {
      const all = final.get(key) ?? [];
      const odd = tokens.find((token, at) => token !== all[at]);
      if (odd !== undefined) wrong.push(`undone: ${inWords(use)} saw ${odd} in ${key}`);
      order.add(writerAt(key, tokens.length - 1), use);
      order.add(use, writerAt(key, tokens.length));
    }
  }
  const circle = wrong.length > 0 ? [] : order.circle();
  return circle.length > 0 ? [`no order: ${circle.map(inWords).join(' before ')}`] : wrong;
}

/** Who comes before whom. Moments stand between what has ended and what starts later. */
class Order {
  readonly #before = new Map<ListsUse | number, (ListsUse | number)[]>();

  constructor(uses: readonly ListsUse[]) {
    const moments = [...new Set(uses.flatMap(({ start, end }) => [start, end]))].sort((one, other) => one - other);
    const numbers = new Map(moments.map((moment, at) => [moment, at]));
    for (const at of moments.keys()) this.add(at, at + 1);
    for (const use of uses) {
      this.add(numbers.get(use.start), use);
      if (use.outcome === 'done') this.add(use, (numbers.get(use.end) ?? 0) + 1);
    }
  }

  add(first: ListsUse | number | undefined, next: ListsUse | number | undefined): void {
    if (first === undefined || next === undefined || first === next) return;
    const before = this.#before.get(next) ?? [];
    this.#before.set(next, before);
    before.push(first);
  }

  /** Each comes before the next, and the last before the first. Empty: there is none. */
  circle(): ListsUse[] {
    const cleared = new Set<ListsUse | number>();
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

function inWords({ by, start, end, outcome, seen, added }: ListsUse): string {
  const reads = Array.from(seen, ([key, tokens]) => `${key} has ${tokens.length}`);
  const writes = Array.from(added, ([key, token]) => `${key} gets ${token}`);
  return `(${[...reads, ...writes].join(', ')}; ${by} ${start} to ${end}, ${outcome})`;
}
