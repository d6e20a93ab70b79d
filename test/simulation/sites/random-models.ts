/**
 * The keys of a random run. Each model writes one key, and checks it against `server/docs/guarantees.md`. In a command,
 * K stands for the key, E for a unique element, N for its number, and R for the reply to its insertion.
 */

import assert from 'node:assert/strict';
import { Sketch, uniteSketches } from '../../../cluster/versioning/hyperloglog/sketch.js';
import { DAY_MS } from './linked-sites.js';
import { type Clients, isAcknowledged, type Request, type SiteConnection } from './random-clients.js';

/** Ends before the final check. */
export const SHORT_TTL_MS = 2_000;
const LONG_TTL_MS = 1_000 * DAY_MS;
/** Writes that are closer in time may count in either order. It covers the backdating of string operations. */
const ORDER_MARGIN_MS = 600;
const RESET_VALUE = 1_000_000;

export abstract class Model<Commands = unknown> {
  /** The requests that add an element or amount. An element is named after its index. */
  protected readonly inserts: Request[] = [];

  constructor(
    protected readonly clients: Clients,
    readonly key: string,
    protected readonly commands: Commands,
  ) {}

  /** Whether each element has a key of its own. */
  get hasManyKeys(): boolean {
    return false;
  }

  abstract write(via: SiteConnection): void;
  abstract violationsAt(via: SiteConnection): Promise<string[]>;

  protected fill(line: string, at = this.inserts.length): string {
    const values: Record<string, unknown> = { K: this.key, E: `e${at}`, N: at, R: this.inserts[at]?.reply };
    return line.replace(/[KENR]/g, (name) => `${values[name]}`);
  }

  /** The numbers of the elements that `list` returns. The pseudo-command `bits` lists the bits that are set. */
  protected async elementsAt(via: SiteConnection, list: string): Promise<number[]> {
    if (list === 'bits') {
      const [bytes = []] = await this.clients.siblings(this.key, via);
      return [...Array(8 * bytes.length).keys()].filter((at) => bytes[at >> 3] & (0x80 >> (at % 8)));
    }
    const lines = list.includes('E') ? this.inserts.map((_, at) => this.fill(list, at)) : [this.fill(list)];
    const replies = await Promise.all(lines.map((line) => this.clients.read(line, via)));
    return replies.flatMap((words) => numbersIn(words ?? assert.fail(`could not read ${this.key}`)));
  }
}

function numbersIn(words: readonly string[]): number[] {
  return Array.from(words.join(' ').matchAll(/e(\d+)/g), ([, digits]) => Number(digits));
}

interface ElementCommands {
  readonly insert: string;
  readonly remove: string;
  readonly list: string;
  readonly pop?: string;
  readonly deletesKey?: boolean;
  readonly hasOneWriter?: boolean;
}

/** Elements from all sites are kept. A deletion removes exactly those that its site has seen. */
class Elements extends Model<ElementCommands> {
  readonly #removals = new Map<number, Request>();
  readonly #pops: Request[] = [];
  readonly #deletions: { request: Request; readMs: number; seen: readonly number[] }[] = [];

  override get hasManyKeys(): boolean {
    return this.commands.list.includes('E');
  }

  write(via: SiteConnection): void {
    const { clients, inserts } = this;
    const { insert, remove, pop, deletesKey, hasOneWriter } = this.commands;
    if (hasOneWriter && inserts.length > 0 && inserts[0].site !== via.site) return;
    const [roll, at] = [clients.random.below(100), clients.random.below(inserts.length + 1)];
    if (roll < 4 && deletesKey) void this.#deleteKey(via);
    else if (roll < 10 && pop !== undefined) this.#pops.push(clients.write(this.fill(pop), via));
    else if (roll < 45 && inserts[at]?.reply !== undefined && !this.#removals.has(at))
      this.#removals.set(at, clients.write(this.fill(remove, at), via));
    else inserts.push(clients.write(this.fill(insert), via));
  }

  async violationsAt(via: SiteConnection): Promise<string[]> {
    const present = await this.elementsAt(via, this.commands.list);
    const removed = this.#removed();
    const lost = [...this.inserts.keys()].filter((at) => !present.includes(at) && !removed.has(at) && this.#isKept(at));
    const unknownPops = this.#pops.filter((pop) => !isAcknowledged(pop)).length;
    return [
      ...lost.slice(unknownPops).map((at) => `e${at} is lost`),
      ...present.filter((at) => removed.has(at)).map((at) => `e${at} is resurrected`),
      ...present.filter((at, index) => present.indexOf(at) < index).map((at) => `e${at} is doubled`),
      ...present.filter((at) => at >= this.inserts.length).map((at) => `e${at} is invented`),
    ];
  }

  async #deleteKey(via: SiteConnection): Promise<void> {
    const readMs = via.site.nowMs;
    const seen = numbersIn((await this.clients.read(this.fill(this.commands.list), via)) ?? []);
    this.#deletions.push({ request: this.clients.write(`del ${this.key}`, via), readMs, seen });
  }

  #removed(): Set<number> {
    const deleted = this.#deletions.flatMap(({ request, readMs, seen }) => {
      // The read may have seen a write that only the crashed node had.
      const hasCrashed = this.clients.crashes.some(
        ({ site, atMs }) => site === request.site && readMs <= atMs && atMs <= request.endMs,
      );
      return request.reply === ':1' && !hasCrashed ? seen : [];
    });
    return new Set([
      ...deleted,
      ...[...this.#removals].flatMap(([at, { reply }]) => (reply === ':1' || reply === '1' ? at : [])),
      ...numbersIn(this.#pops.map(({ reply }) => reply ?? '')),
    ]);
  }

  /** Whether the element must exist unless a reply says that it was removed. */
  #isKept(at: number): boolean {
    const [insert, removal] = [this.inserts[at], this.#removals.get(at)];
    if (!isAcknowledged(insert) || (removal !== undefined && !isAcknowledged(removal))) return false;
    return !this.#deletions.some(({ request }) => request.reply !== ':0' && this.clients.mayHaveSeen(request, insert));
  }
}

/** The newest write wins. A plain string also keeps each value that no other write has seen. */
class Register extends Model<{ insert: string; list: string; isPlain?: boolean }> {
  readonly #deletions: Request[] = [];

  write(via: SiteConnection): void {
    const { clients, commands } = this;
    if (commands.isPlain && clients.random.chance(0.25)) this.#deletions.push(clients.write(`del ${this.key}`, via));
    else this.inserts.push(clients.write(this.fill(commands.insert), via));
  }

  async violationsAt(via: SiteConnection): Promise<string[]> {
    const { clients, commands, inserts } = this;
    const deletions = this.#deletions.filter(({ reply }) => reply !== ':0');
    const writes = [...inserts, ...deletions];
    const lastMs = Math.max(0, ...writes.filter(isAcknowledged).map(({ startMs }) => startMs));
    const present = await this.elementsAt(via, commands.list);
    if (present.some((at) => at >= inserts.length)) return [`[${present}] is invented`];
    const sources = present.length === 0 ? deletions : present.map((at) => inserts[at]);
    if (lastMs > 0 && sources.every(({ endMs }) => endMs + ORDER_MARGIN_MS < lastMs)) return [`[${present}] is stale`];
    if (!commands.isPlain) return [];
    const siblings = numbersIn((await clients.siblings(this.key, via)).map(String));
    return inserts.flatMap((insert, at) => {
      const mayBeReplaced = writes.some((other) => other !== insert && clients.mayHaveSeen(other, insert));
      if (!siblings.includes(at)) return isAcknowledged(insert) && !mayBeReplaced ? `sibling e${at} is lost` : [];
      const isDeleted = deletions.some((by) => by.reply === ':1' && follows(by, insert));
      return isDeleted ? `sibling e${at} is resurrected` : [];
    });
  }
}

/** Whether `later` has certainly seen `write`. */
function follows(later: Request, write: Request): boolean {
  return later.site === write.site && write.endMs < later.startMs;
}

/** Each increment counts once, whatever the TTL. A reset discards those of sites that have not seen it. */
class Sum extends Model<{ insert: string; list: string; step: number; also?: 'ttl' | 'reset' }> {
  #reset: Request | undefined;

  write(via: SiteConnection): void {
    const { clients, commands, key } = this;
    const also = clients.random.chance(0.15) ? commands.also : undefined;
    if (also === 'ttl') clients.write(clients.random.pick([`pexpire ${key} ${LONG_TTL_MS}`, `persist ${key}`]), via);
    else if (also === 'reset' && this.#reset === undefined)
      this.#reset = clients.write(`set ${key} ${RESET_VALUE}`, via);
    else this.inserts.push(clients.write(this.fill(commands.insert), via));
  }

  async violationsAt(via: SiteConnection): Promise<string[]> {
    const [text] = (await this.clients.read(this.fill(this.commands.list), via)) ?? ['unreadable'];
    const value = text === '$-1' ? 0 : Number(text);
    const reset = value >= RESET_VALUE || this.#reset?.reply !== undefined ? this.#reset : undefined;
    const count = (value - (reset ? RESET_VALUE : 0)) / this.commands.step;
    const min = this.inserts.filter((each) => isAcknowledged(each) && (!reset || follows(each, reset))).length;
    const max = this.inserts.filter((each) => !reset || this.clients.mayHaveSeen(each, reset)).length;
    return Number.isInteger(count) && min <= count && count <= max
      ? []
      : [`${text} is not ${min} to ${max} increments`];
  }
}

/** The registers include the elements of all sites, and no others. */
class HyperLogLog extends Model<undefined> {
  write(via: SiteConnection): void {
    this.inserts.push(this.clients.write(this.fill('pfadd K E'), via));
  }

  async violationsAt(via: SiteConnection): Promise<string[]> {
    const [newest, ...older] = await this.clients.siblings(this.key, via);
    const [sketch, all] = [
      newest === undefined ? Sketch.empty() : Sketch.of(uniteSketches(newest, older)),
      Sketch.empty(),
    ];
    if (typeof sketch === 'string') return [sketch];
    const lost = this.inserts.flatMap((insert, at) => {
      all.add(Buffer.from(`e${at}`));
      return sketch.add(Buffer.from(`e${at}`)) && isAcknowledged(insert) ? `e${at} is lost` : [];
    });
    // Serializing discards the cached count.
    for (const each of [sketch, all]) each.serialize();
    return sketch.count() === all.count() ? lost : [...lost, 'an element is invented'];
  }
}

const COLLECTIONS: Record<string, ElementCommands> = {
  set: { insert: 'sadd K E', remove: 'srem K E', pop: 'spop K', list: 'smembers K' },
  hash: { insert: 'hset K E 1', remove: 'hdel K E', list: 'hkeys K' },
  zset: { insert: 'zadd K N E', remove: 'zrem K E', pop: 'zpopmin K', list: 'zrange K 0 -1' },
  geo: { insert: 'geoadd K 13.N 38 E', remove: 'zrem K E', list: 'geosearch K fromlonlat 13 38 byradius 100 km' },
  list: { insert: 'rpush K E', remove: 'lrem K 1 E', pop: 'lpop K', list: 'lrange K 0 -1' },
  stream: { insert: 'xadd K * field E', remove: 'xdel K R', list: 'xrange K - +' },
  array: { insert: 'arset K N E', remove: 'ardel K N', list: 'arscan K 0 10000' },
};

interface Kind {
  readonly name: string;
  create(clients: Clients, key: string): Model;
}

function kinds<C>(
  model: new (clients: Clients, key: string, commands: C) => Model,
  rows: Record<string, NoInfer<C>>,
): Kind[] {
  return Object.entries(rows).map(([name, row]) => ({
    name,
    create: (clients, key) => new model(clients, key, row),
  }));
}

export const KINDS: readonly Kind[] = [
  ...Object.entries(COLLECTIONS).flatMap(([name, row]) =>
    kinds(Elements, { [name]: row, [`deleted-${name}`]: { ...row, deletesKey: true } }),
  ),
  ...kinds(Elements, { 'field-ttl': { ...COLLECTIONS.hash, remove: `hpexpire K ${SHORT_TTL_MS} fields 1 E` } }),
  ...kinds(Elements, {
    strings: { insert: 'set K:E E', remove: 'del K:E', list: 'get K:E' },
    'string-ttl': { insert: 'set K:E E', remove: `pexpire K:E ${SHORT_TTL_MS}`, list: 'get K:E' },
    'set-ttl': { insert: 'sadd K:E E', remove: `pexpire K:E ${SHORT_TTL_MS}`, list: 'smembers K:E' },
    bitmap: { insert: 'setbit K N 1', remove: 'setbit K N 0', list: 'bits', hasOneWriter: true },
  }),
  ...kinds(Register, {
    'shared-string': { insert: 'set K E', list: 'get K', isPlain: true },
    'shared-text': { insert: 'append K E', list: 'get K' },
    'shared-bitmap': { insert: 'setbit K N 1', list: 'bits' },
    'shared-field': { insert: 'hset K field E', list: 'hget K field' },
    'shared-index': { insert: 'arset K 0 E', list: 'arget K 0' },
  }),
  ...kinds(Sum, {
    counter: { insert: 'incrby K 1', list: 'get K', step: 1 },
    'counter-ttl': { insert: 'incrby K -3', list: 'get K', step: -3, also: 'ttl' },
    'counter-reset': { insert: 'incrby K 1', list: 'get K', step: 1, also: 'reset' },
    float: { insert: 'incrbyfloat K 0.25', list: 'get K', step: 0.25 },
    'field-sum': { insert: 'hincrby K field 1', list: 'hget K field', step: 1, also: 'ttl' },
    'field-float': { insert: 'hincrbyfloat K field 0.25', list: 'hget K field', step: 0.25 },
    score: { insert: 'zincrby K 0.5 member', list: 'zscore K member', step: 0.5 },
  }),
  ...kinds(HyperLogLog, { hyperloglog: undefined }),
];
