/** The writes to one Bloom filter or count-min sketch, and what its reads must return. */
import { type Clients, integersIn, isError } from './clients.js';
import { type Fate, Removals } from './removals.js';
import type { Request } from './timeline.js';

export interface Model {
  /** Called once, at one side. The sides sync afterwards. */
  prepare(): void;
  write(side: number): void;
  /** `isSynced`: every side has all writes, and none is in flight. */
  check(side: number, isSynced: boolean): void;
}

/** From one page that soon gets further layers, to more pages than a small collection holds. */
const CAPACITIES = [4, 30, 3_000, 20_000];

export class Filter implements Model {
  readonly #removals: Removals;
  readonly #additions: { readonly items: readonly string[]; readonly request: Request }[] = [];
  #itemCount = 0;

  constructor(
    private readonly clients: Clients,
    private readonly key: string,
    fate: Fate,
  ) {
    this.#removals = new Removals(clients, key, `${key}:blank`, fate);
  }

  prepare(): void {
    this.#reserve(0, `${this.key}:blank`);
    if (this.clients.random.chance(0.5)) this.#reserve(0, this.key);
  }

  write(side: number): void {
    const { clients, key } = this;
    const { random } = clients;
    if (this.#removals.maybeSend(side)) return;
    if (random.chance(0.1)) {
      this.#reserve(side, key);
      return;
    }
    // An item that is added again changes no bit, and must still survive a concurrent deletion.
    const item = (): string => `i${random.chance(0.4) ? random.below(this.#itemCount + 1) : this.#itemCount++}`;
    const items = Array.from({ length: random.pick([1, 1, 2, 5]) }, item);
    const words = random.chance(0.2)
      ? ['bf.insert', key, 'capacity', random.pick(CAPACITIES), 'items']
      : [items.length === 1 ? 'bf.add' : 'bf.madd', key];
    const request = clients.send(side, [...words, ...items], (reply) => {
      if (!/^(:[01] ?)+$/.test(reply)) clients.violations.push(`unexpected reply: ${words[0]} ${key} gives ${reply}`);
    });
    this.#additions.push({ items, request });
  }

  check(side: number): void {
    const { clients, key } = this;
    const items = Array.from({ length: this.#itemCount + 1 }, (_, at) => `i${at}`);
    clients.send(side, ['bf.mexists', key, ...items], (reply, read) => {
      const found = integersIn(reply);
      const absent = this.#additions
        .filter(({ request }) => this.#removals.mustShow(read, request))
        .flatMap((addition) => addition.items.filter((item) => found[items.indexOf(item)] !== 1));
      if (absent.length > 0) clients.violations.push(`false negative: ${key} lacks ${absent} at side ${side}`);
    });
  }

  #reserve(side: number, key: string): void {
    this.clients.send(side, ['bf.reserve', key, 0.001, this.clients.random.pick(CAPACITIES)]);
  }
}

/** No two of these share all their cells, so the estimates are exact. */
const ITEMS = ['a', 'b', 'c', 'd', 'e', 'f'];
const [WIDTH, DEPTH] = [500, 3];

export class Sketch implements Model {
  readonly #removals: Removals;
  readonly #increments: { readonly item: string; readonly by: number; readonly request: Request }[] = [];

  constructor(
    private readonly clients: Clients,
    private readonly key: string,
    fate: Fate,
  ) {
    this.#removals = new Removals(clients, key, `${key}:blank`, fate);
  }

  prepare(): void {
    this.#create(0, `${this.key}:blank`);
    if (this.clients.random.chance(0.5)) this.#create(0, this.key);
  }

  write(side: number): void {
    const { clients, key } = this;
    if (this.#removals.maybeSend(side)) return;
    const [item, by] = [clients.random.pick(ITEMS), clients.random.between(1, 1_000)];
    const request = clients.send(side, ['cms.incrby', key, item, by], (reply) => {
      if (reply.includes('does not exist')) this.#create(side, key);
      else if (isError(reply)) clients.violations.push(`unexpected reply: cms.incrby ${key} gives ${reply}`);
    });
    this.#increments.push({ item, by, request });
  }

  check(side: number, isSynced: boolean): void {
    const { clients, key } = this;
    const compare = (read: Request, item: string | undefined, count: number): void => {
      const increments = this.#increments.filter(
        (each) => (item ?? each.item) === each.item && !isError(each.request.reply),
      );
      const sum = (isCounted: (write: Request) => boolean): number =>
        increments.reduce((total, { by, request }) => total + (isCounted(request) ? by : 0), 0);
      const low = sum((write) => this.#removals.mustShow(read, write));
      const high = sum((write) => !isSynced || this.#removals.mayShow(write));
      const what = `${item ?? 'the total'} of ${key} is ${count} at side ${side}, not ${low} to ${high}`;
      if (!(count >= low)) clients.violations.push(`lost count: ${what}`);
      if (count > high) clients.violations.push(`excess count: ${what}`);
    };
    clients.send(side, ['cms.query', key, ...ITEMS], (reply, read) => {
      for (const [at, item] of ITEMS.entries()) compare(read, item, isError(reply) ? 0 : integersIn(reply)[at]);
    });
    clients.send(side, ['cms.info', key], (reply, read) =>
      compare(read, undefined, isError(reply) ? 0 : integersIn(reply)[5]),
    );
  }

  #create(side: number, key: string): void {
    this.clients.send(side, ['cms.initbydim', key, WIDTH, DEPTH]);
  }
}

const ITEMS_PER_WRITE = 40;
const PROBES = Array.from({ length: 1_000 }, (_, at) => `absent${at}`);
/**
 * The filter promises 1%. This allows for the variance of small layers and few probes. In a cluster, the writes that
 * are in flight when a network partition begins are not charged double, and can overfill such a layer.
 */
const FALSE_POSITIVES_MAX = { sites: 35, cluster: 60 };

/** A filter with the default parameters that grows by several layers, and is never deleted. */
export class GrowingFilter implements Model {
  readonly #additions: Request[] = [];

  constructor(
    private readonly clients: Clients,
    private readonly key: string,
  ) {}

  prepare(): void {
    this.write(0);
  }

  write(side: number): void {
    const first = this.#additions.length * ITEMS_PER_WRITE;
    const items = Array.from({ length: ITEMS_PER_WRITE }, (_, at) => `i${first + at}`);
    this.#additions.push(this.clients.send(side, ['bf.madd', this.key, ...items]));
  }

  check(side: number, isSynced: boolean): void {
    const { clients, key } = this;
    if (!isSynced) return;
    clients.send(side, ['bf.mexists', key, ...PROBES], (reply) => {
      const count = onesIn(reply);
      if (count > FALSE_POSITIVES_MAX[clients.timeline.linkMs === undefined ? 'cluster' : 'sites'])
        clients.violations.push(`error rate: ${key} has ${count} of ${PROBES.length} absent items at side ${side}`);
    });
    clients.send(side, ['bf.card', key], (reply) => {
      const low = this.#additions.reduce((sum, each) => sum + onesIn(each.reply ?? ''), 0);
      const high = low + ITEMS_PER_WRITE * this.#additions.filter((each) => each.reply === undefined).length;
      const [count] = integersIn(reply);
      if (!(count >= low && count <= high))
        clients.violations.push(`wrong cardinality: ${key} has ${count} at side ${side}, not ${low} to ${high}`);
    });
  }
}

export function onesIn(reply: string): number {
  return integersIn(reply).filter((each) => each === 1).length;
}
