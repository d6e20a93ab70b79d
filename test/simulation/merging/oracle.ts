/**
 * Computes a key's value and TTL by the six rules of `conflicts.md`, from the commands and what each had seen. It keeps
 * every increment as a fact of its own, and knows nothing of clocks, subtotals, markers or rows.
 */

export const NEVER = Number.POSITIVE_INFINITY;
/** The only element of a string. */
export const TEXT = '$';
/** The name under which the key's own TTL is kept. */
const KEY = '*';
const DAY_MS = 86_400_000;

/** A number, a text that is not one, or the elements of a HyperLogLog. */
export type Value = number | string | readonly string[];

export type Action =
  | { readonly kind: 'set'; readonly value: Value; readonly deadline: number }
  | { readonly kind: 'delete' }
  | { readonly kind: 'assign'; readonly values: Readonly<Record<string, Value>>; readonly removes?: string }
  | { readonly kind: 'increment'; readonly name: string; readonly by: number }
  | { readonly kind: 'unite'; readonly element: string }
  | { readonly kind: 'remove'; readonly name: string }
  /** Without a name, it is the key's TTL. */
  | { readonly kind: 'expire'; readonly name?: string; readonly deadline: number };

interface Fact {
  readonly name: string;
  readonly time: number;
  readonly writer: string;
  readonly value?: Value;
  readonly by?: number;
  readonly ttl?: { readonly deadline: number; readonly born: number; readonly isSet: boolean };
}

/** The effect of a command, which depends only on what it had seen. */
export interface Write {
  /** The time of the `SET` or `DEL` that a string stems from, or 0. */
  readonly origin: number;
  readonly saw: readonly Write[];
  readonly adds: readonly Fact[];
  readonly removes: readonly Fact[];
}

export interface View {
  readonly fields: Readonly<Record<string, { readonly value: Value; readonly deadline: number }>>;
  readonly deadline: number;
}

interface Life {
  /** The facts that no passed deadline hides. */
  readonly left: readonly Fact[];
  readonly deadline: number;
  readonly born: number;
}

export class Oracle {
  /** Undefined if the key is absent. */
  readonly view: View | undefined;
  readonly #seen: readonly Write[];
  readonly #origin: number;
  /** The elements that only the HyperLogLogs of older origins have. */
  readonly #united: string[] = [];
  readonly #facts: readonly Fact[];
  readonly #key: Life;
  readonly #fields = new Map<string, Life>();

  constructor(
    seen: Iterable<Write>,
    private readonly now: number,
    private readonly isString: boolean,
  ) {
    // Rule 6: only the newest origin counts.
    this.#seen = [...seen];
    this.#origin = Math.max(0, ...this.#seen.map(({ origin }) => origin));
    const writes = this.#seen.filter(({ origin }) => origin === this.#origin);
    // Rule 1.
    const removed = new Set(writes.flatMap(({ removes }) => removes));
    this.#facts = writes.flatMap(({ adds }) => adds).filter((fact) => !removed.has(fact));
    this.#key = lifeOf(this.#facts, KEY, now, isString);
    const fields: Record<string, View['fields'][string]> = {};
    for (const name of new Set(this.#key.left.map((fact) => fact.name).sort())) {
      if (name === KEY) continue;
      const life = lifeOf(
        this.#key.left.filter((fact) => fact.name === name),
        name,
        now,
        false,
      );
      const value = mergedValue(life.left);
      this.#fields.set(name, life);
      if (value !== undefined) fields[name] = { value, deadline: life.deadline };
    }
    const own = fields[TEXT]?.value;
    if (typeof own === 'object') {
      this.#united = this.#elementsOfOlderOrigins().filter((element) => !own.includes(element));
      fields[TEXT] = { ...fields[TEXT], value: [...own, ...this.#united] };
    }
    this.view = Object.keys(fields).length === 0 ? undefined : { fields, deadline: this.#key.deadline };
  }

  /** The values and increments that are hidden by a deadline, and that a renewal could bring back. */
  get expired(): Fact[] {
    const shown = [...this.#fields.values()].flatMap(({ left }) => left);
    return this.#facts.filter((fact) => fact.ttl === undefined && !shown.includes(fact));
  }

  /**
   * Rule 5: returns undefined for a command that changes nothing because it finds nothing. `DEL` does find a large
   * collection without elements, and so is a write to an expired key.
   */
  apply(action: Action, writer: string, isLarge: boolean): Write | undefined {
    if (this.#findsNothing(action) && !(isLarge && action.kind === 'delete')) return undefined;
    const effect = this.#effectOf(action, writer);
    return { ...effect, saw: this.#seen };
  }

  /** Rule 2. An older origin lives on in the writes that no other has seen. */
  #elementsOfOlderOrigins(): string[] {
    const latest = this.#seen.filter((write) => !this.#seen.some(({ saw }) => saw.includes(write)));
    const origins = new Set(latest.map(({ origin }) => origin));
    origins.delete(this.#origin);
    const values = [...origins].map((origin) => {
      const past = latest.filter((write) => write.origin === origin).flatMap((write) => [...write.saw, write]);
      const writes = new Set(past.filter((write) => write.origin === origin));
      return new Oracle(writes, this.now, true).view?.fields[TEXT].value ?? [];
    });
    return [...new Set(values.flat().map(String))];
  }

  #effectOf(action: Action, writer: string): Omit<Write, 'saw'> {
    const { now: time, view } = this;
    const fact = (name: string, rest: Partial<Fact>): Fact => ({ name, time, writer, ...rest });
    if (action.kind === 'set') {
      const ttl = { deadline: action.deadline, born: time, isSet: false };
      return { origin: time, removes: [], adds: [fact(TEXT, { value: action.value }), fact(KEY, { ttl })] };
    }
    if (action.kind === 'delete' && this.isString) return { origin: time, removes: [], adds: [] };
    if (action.kind === 'delete' || (action.kind === 'remove' && Object.keys(view?.fields ?? {}).length === 1))
      return { origin: this.#origin, removes: this.#facts, adds: [] };
    // Rule 4: a write removes what has expired.
    const [adds, removes] = [[] as Fact[], this.#facts.filter((each) => !view || !this.#key.left.includes(each))];
    const remove = (name: string, test: (each: Fact) => boolean = () => true): void =>
      void removes.push(...this.#facts.filter((each) => each.name === name && test(each)));
    // Rule 3.
    const writeTtl = (name: string, life: Life | undefined, deadline?: number): void => {
      const born = life?.born ?? time;
      remove(name, ({ ttl }) => ttl !== undefined && (deadline !== undefined || !ttl.isSet));
      adds.push(fact(name, { ttl: { deadline: deadline ?? life?.deadline ?? NEVER, born, isSet: false } }));
      if (deadline !== undefined) adds.push(fact(name, { ttl: { deadline, born, isSet: true } }));
    };
    const modify = (name: string, deadline?: number): void => {
      const life = view?.fields[name] && this.#fields.get(name);
      remove(name, (each) => life?.left.includes(each) !== true);
      if (!this.isString) writeTtl(name, life, deadline);
    };
    const assign = (name: string, value: Value): void => {
      remove(name);
      adds.push(fact(name, { value }));
      if (!this.isString) writeTtl(name, undefined);
    };
    const setsKeyTtl = action.kind === 'expire' && action.name === undefined;
    writeTtl(KEY, view && this.#key, setsKeyTtl ? action.deadline : undefined);
    if (action.kind === 'expire' && action.name !== undefined) modify(action.name, action.deadline);
    if (action.kind === 'remove') remove(action.name);
    const elements = [view?.fields[TEXT]?.value ?? []].flat().map(String);
    if (action.kind === 'unite') assign(TEXT, [action.element, ...elements]);
    if (action.kind === 'expire' && this.#united.length > 0) assign(TEXT, elements);
    if (action.kind === 'assign') for (const [name, value] of Object.entries(action.values)) assign(name, value);
    if (action.kind === 'assign' && action.removes !== undefined) remove(action.removes);
    if (action.kind === 'increment') {
      modify(action.name);
      adds.push(fact(action.name, { by: action.by }));
    }
    return { origin: this.#origin, adds, removes };
  }

  #findsNothing(action: Action): boolean {
    const { view } = this;
    if (action.kind === 'delete') return view === undefined;
    if (action.kind === 'remove') return view?.fields[action.name] === undefined;
    if (action.kind === 'increment') return typeof view?.fields[action.name]?.value === 'string';
    if (action.kind !== 'expire') return false;
    const current = (action.name === undefined ? view : view?.fields[action.name])?.deadline;
    return current === undefined || (current === NEVER && action.deadline === NEVER);
  }
}

/** Rule 2. */
function mergedValue(facts: readonly Fact[]): Value | undefined {
  const assigned = facts
    .toSorted((a, b) => b.time - a.time)
    .flatMap(({ value }) => (value === undefined ? [] : [value]));
  const amounts = facts.flatMap(({ by }) => by ?? []);
  if (assigned.length + amounts.length === 0) return undefined;
  const [newest = 0] = assigned;
  if (typeof newest === 'object') return [...new Set(assigned.flat().map(String))].sort();
  return typeof newest === 'number' ? amounts.reduce((sum, by) => sum + by, newest) : newest;
}

/** Rules 3 and 4, for the TTLs of this name. With `resets`, also rule 6. */
function lifeOf(facts: readonly Fact[], name: string, now: number, resets: boolean): Life {
  const ttls = facts.flatMap((fact) => (fact.name === name && fact.ttl !== undefined ? [fact.ttl] : []));
  const isRenewed = (ttl: (typeof ttls)[number]): boolean =>
    ttls.some((other) => other.deadline > ttl.deadline && other.born < ttl.deadline && (other.isSet || !ttl.isSet));
  const ended = Math.max(
    0,
    ...ttls.filter((ttl) => ttl.deadline <= now && !isRenewed(ttl)).map(({ deadline }) => deadline),
  );
  const kept = ttls.filter(({ deadline, born }) => deadline > ended && (!resets || born >= ended));
  const running = kept.filter(({ deadline }) => deadline > now);
  const deciding = running.some(({ isSet }) => isSet) ? running.filter(({ isSet }) => isSet) : running;
  const outlasts = (fact: Fact): boolean =>
    fact.name === name && fact.ttl ? kept.includes(fact.ttl) : dateOf(fact, facts) >= ended;
  return {
    left: resets && running.length === 0 ? [] : facts.filter(outlasts),
    deadline: deciding.length === 0 ? NEVER : Math.max(...deciding.map(({ deadline }) => deadline)),
    born: Math.min(...kept.map(({ born }) => born)),
  };
}

/** A documented limit: a writer's increments expire together, dated by the last one, unless a day lies between them. */
function dateOf(fact: Fact, facts: readonly Fact[]): number {
  const follows = ({ by, name, writer, time }: Fact): boolean =>
    by !== undefined && name === fact.name && writer === fact.writer && time > fact.time && time <= fact.time + DAY_MS;
  const next = fact.by === undefined ? undefined : facts.find(follows);
  return next === undefined ? fact.time : dateOf(next, facts);
}
