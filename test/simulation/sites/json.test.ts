/**
 * Random histories of one JSON document at three sites, against an oracle that keeps every write and what it had seen.
 */
import assert from 'node:assert/strict';

import { Edit } from '../../../server/types/json/edit.js';
import { byMode, SEED } from '../../run-mode.js';
import type { Scenario } from '../fixtures/scenario.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';
import { converge, expectAt, FOREVER_MS, linkedSites, nodeOf, SINGLE, send, sitesOf, tryLink } from './linked-sites.js';
import { testHistories } from './test-histories.js';

const [HISTORIES, ROUNDS] = byMode([6, 12], [12, 20]);

const NIL = '$-1';

type Plain = string | number | Plain[] | { [name: string]: Plain };

/** A value that was written. Later values have higher indexes in `Oracle.values`. */
interface Value {
  readonly plain: Plain;
  readonly parent: Value | undefined;
  /** A member name, or a place in an array. */
  readonly slot: string;
}

/** What a site knows of: values, removals and increments. */
type Fact = Value | { readonly removes: readonly Value[] } | { readonly to: Value; readonly by: number };

/** Array items are unique strings, or objects with a unique `id`. */
const tagOf = (item: Plain): string => (typeof item === 'object' ? (item as { id: string }).id : `${item}`);

class Oracle {
  readonly values: Value[] = [];

  constructor(readonly known: Set<Fact>[]) {}

  add(site: number, parent: Value | undefined, slot: string, plain: Plain): void {
    const value = { plain, parent, slot };
    this.values.push(value);
    this.known[site].add(value);
    if (typeof plain !== 'object') return;
    for (const [name, child] of Object.entries(plain))
      this.add(site, value, Array.isArray(plain) ? tagOf(child) : name, child);
  }

  /** Removes all that the site has seen in the slot, or in all slots. */
  remove(site: number, parent: Value | undefined, slot?: string): void {
    this.known[site].add({ removes: this.#seen(site, parent).filter((each) => (slot ?? each.slot) === each.slot) });
  }

  /** The newest value of each slot. */
  children(site: number, parent: Value | undefined): Value[] {
    return [...new Map(this.#seen(site, parent).map((each) => [each.slot, each])).values()];
  }

  render(site: number, value: Value): Plain {
    const { plain } = value;
    if (typeof plain === 'string') return plain;
    const facts = [...this.known[site]];
    if (typeof plain === 'number')
      return facts.reduce((sum, fact) => sum + ('to' in fact && fact.to === value ? fact.by : 0), plain);
    const entries = this.children(site, value).map((child) => [child.slot, this.render(site, child)] as const);
    return Array.isArray(plain) ? entries.map(([, child]) => child) : Object.fromEntries(entries);
  }

  #seen(site: number, parent: Value | undefined): Value[] {
    const removed = new Set([...this.known[site]].flatMap((fact) => ('removes' in fact ? fact.removes : [])));
    return this.values.filter((each) => each.parent === parent && this.known[site].has(each) && !removed.has(each));
  }
}

class History {
  readonly oracle = new Oracle([new Set(), new Set(), new Set()]);
  readonly lines: string[] = [];
  /** Each pair of array items that a site has shown, in that order. */
  readonly #ordered = new Set<string>();
  #serial = 0;

  constructor(
    readonly sites: readonly Scenario[],
    readonly key: string,
    readonly below: (limit: number) => number,
  ) {}

  async check(site: number): Promise<void> {
    const [root] = this.oracle.children(site, undefined);
    const text = await send(this.sites[site], `json.get ${this.key}`);
    const shown = text === NIL ? undefined : this.#sorted(JSON.parse(text), true);
    assert.deepEqual(
      shown,
      root && this.#sorted(this.oracle.render(site, root), false),
      `site ${site} shows ${text} after\n${this.lines.join('\n')}`,
    );
  }

  async write(site: number): Promise<void> {
    const [name, ...words] = this.#command(site);
    const line = [name, this.key, ...words].join(' ');
    this.lines.push(`${site}: ${line}`);
    assert.doesNotMatch(await send(this.sites[site], line), /^-[A-Z]/, line);
    await this.sites[site].advance(200);
    await this.check(site);
  }

  /** Applies a random write to the oracle, and returns its command. */
  #command(site: number): string[] {
    const { oracle, below } = this;
    let [value, path]: [Value | undefined, string] = [oracle.children(site, undefined)[0], '$'];
    const set = (parent: Value | undefined, slot: string, at: string, plain: Plain): string[] => {
      oracle.remove(site, parent, slot);
      oracle.add(site, parent, slot, plain);
      return ['json.set', at, JSON.stringify(plain)];
    };
    if (value === undefined || below(30) === 0)
      return set(undefined, '', '$', { a: this.#plain(2), b: [this.#item()], c: 5 });
    const root = value;
    for (;;) {
      const children: Value[] = oracle.children(site, value).filter(({ slot }) => slot !== 'id');
      if (children.length === 0 || below(4) === 0) break;
      const child = children[below(children.length)];
      const filter = `[?(@${typeof child.plain === 'object' ? '.id' : ''}=="${tagOf(child.plain)}")]`;
      [value, path] = [child, path + (Array.isArray(value.plain) ? filter : `.${child.slot}`)];
    }
    const { parent, slot, plain } = value;
    const [dice, count] = [below(value === root ? 60 : 10), oracle.children(site, value).length];
    const isItem = Array.isArray(parent?.plain);
    if (dice === 0) {
      oracle.remove(site, parent, slot);
      if (parent === root && oracle.children(site, root).length === 0) oracle.remove(site, undefined);
      return ['json.del', path];
    }
    if (parent !== undefined && (dice === 1 || typeof plain === 'string'))
      return set(parent, slot, path, isItem ? this.#item() : this.#plain(2));
    if (typeof plain === 'number') {
      const by = (below(40) - 20) / 4;
      oracle.known[site].add({ to: value, by });
      return ['json.numincrby', path, `${by}`];
    }
    if (dice === 2 && !isItem && count > 0) {
      oracle.remove(site, value);
      return ['json.clear', path];
    }
    if (Array.isArray(plain)) {
      const items = Array.from({ length: 1 + below(2) }, () => this.#item());
      for (const item of items) oracle.add(site, value, tagOf(item), item);
      return ['json.arrinsert', path, `${below(count + 1)}`, ...items.map((item) => JSON.stringify(item))];
    }
    // A path with a filter can not create a member, but a patch can.
    const [name, member] = ['abcd'[below(4)], below(2) === 0 ? below(100) : [this.#item()]];
    if (!path.includes('?')) return set(value, name, `${path}.${name}`, this.#plain(2));
    set(value, name, path, member);
    return ['json.merge', path, JSON.stringify({ [name]: member })];
  }

  #plain(depth: number): Plain {
    const kind = this.below(depth > 0 ? 5 : 2);
    if (kind < 2) return kind === 0 ? this.below(100) : `s${this.#serial++}`;
    if (kind === 2) return Array.from({ length: this.below(4) }, () => this.#item());
    return Object.fromEntries(
      Array.from({ length: this.below(4) }, () => ['abcd'[this.below(4)], this.#plain(depth - 1)]),
    );
  }

  #item(): Plain {
    const id = `i${this.#serial++}`;
    return this.below(2) === 0 ? id : { id, a: this.#plain(0) };
  }

  /** The oracle does not say where concurrent items go. Any two must keep their order, at every site. */
  #sorted(plain: Plain, isShown: boolean): Plain {
    if (typeof plain !== 'object') return plain;
    if (!Array.isArray(plain))
      return Object.fromEntries(Object.entries(plain).map(([name, child]) => [name, this.#sorted(child, isShown)]));
    const tags = isShown ? plain.map(tagOf) : [];
    for (const [at, tag] of tags.entries()) {
      for (const later of tags.slice(at + 1)) {
        assert(!this.#ordered.has(`${later} ${tag}`), `${tag} and ${later} have changed places`);
        this.#ordered.add(`${tag} ${later}`);
      }
    }
    return plain.map((item) => this.#sorted(item, isShown)).sort((a, b) => (tagOf(a) < tagOf(b) ? -1 : 1));
  }
}

async function randomHistories(): Promise<void> {
  const random = new Prng(SEED);
  const [area, ...sites] = await linkedSites([SINGLE, {}, SINGLE], SEED);
  const isolate = (site: Scenario): void => {
    for (const other of sites) if (other !== site) area.cut(site, other, FOREVER_MS);
  };
  for (let number = 0; number < HISTORIES; number++) {
    const history = new History(sites, `doc${number}`, (limit) => random.below(limit));
    const { known } = history.oracle;
    for (let round = 1; round <= ROUNDS; round++) {
      sites.forEach(isolate);
      // Each site writes, so that its link carries all that it knows.
      for (const site of [0, 1, 2, random.below(3), random.below(3)].sort(() => random.below(3) - 1))
        await history.write(site);
      const left = round === ROUNDS ? 3 : random.below(4);
      const joined = [0, 1, 2].filter((site) => site !== left);
      sites[0].heal();
      if (left < 3) isolate(sites[left]);
      await sites[0].waitFor(
        Promise.all(joined.map((site) => sitesOf(sites[site]).waitForSites(joined.length - 1, 50_000))),
      );
      const shared = joined.flatMap((site) => [...known[site]]);
      history.lines.push(`sites ${joined} meet`);
      for (const site of joined) known[site] = new Set(shared);
      for (const site of joined) await history.check(site);
    }
    await converge(...sites);
    await expectAt(sites, `json.get ${history.key}`, await send(sites[0], `json.get ${history.key}`));
  }
}

/** Runs each site's lines during a cut, in order. */
async function concurrently(start: string, ofA: string, ofB: (b: Scenario) => Promise<unknown>): Promise<Scenario[]> {
  const [area, a, b] = await linkedSites([SINGLE, SINGLE]);
  await send(a, `json.set k $ ${start}`);
  await converge(a, b);
  area.cut(a, b, FOREVER_MS);
  // FLUSHALL itself is refused once the cut is noticed.
  if (ofA === 'flush') await a.waitFor(nodeOf(a).databases.flush([DB]));
  else await send(a, ofA);
  await a.advance(200);
  await ofB(b);
  a.heal();
  await a.advance(10_000);
  await converge(a, b);
  return [a, b];
}

testHistories({
  'random writes to a JSON document merge as the manual says': {
    run: randomHistories,
    mutations: {
      'an increment is written as a value': (t) =>
        stubMethod(t, Edit.prototype, 'increment', function (this: Edit, node, _by, result) {
          this.set(node, { text: Buffer.from(`${result}`), depth: 0 });
        }),
    },
  },

  'JSON increments that overflow when they merge give a finite double': {
    async run() {
      const add = 'json.numincrby k $.* 9223372036854775000';
      await expectAt(
        await concurrently('{"a":5000}', add.replace('775000', '770000'), (b) =>
          send(b, add.replace('775000', '770000')),
        ),
        'json.get k',
        '{"a":18446744073709545000}',
      );
      const huge = 'json.numincrby k $ 1e308';
      await expectAt(await concurrently('1', huge, (b) => send(b, huge)), 'json.get k', '1.7976931348623157e308');
    },
  },

  'a write to a JSON array survives its trimming at the start of a network partition': {
    async run() {
      const [, site] = await linkedSites([{ nodes: 5 }]);
      await site.advance(30_000);
      const [key, leader, second, third] = site.key();
      const others = site.machines.filter((each) => ![leader, second, third].includes(each));
      await site.run(leader, 'json.set', key, '$', JSON.stringify({ log: Array(5_000).fill(1) }));
      await site.advance(1_000);
      for (const one of [leader, second]) for (const other of [third, ...others]) site.cut(one, other);
      await site.run(leader, 'json.arrtrim', key, '$.log', '-1', '-1');
      await site.advance(8_000);
      await site.run(third, 'json.arrappend', key, '$.log', '2');
      site.heal();
      await site.advance(30_000);
      assert.match(await site.run(third, 'json.get', key), /\{"log":\[1,2\]\}/);
    },
  },

  'a write to a JSON array survives the concurrent removal of all or most of its items': {
    async run() {
      const start = JSON.stringify({ log: Array(5_000).fill(1) });
      const append = (b: Scenario) => send(b, 'json.arrappend k $.log 2');
      await expectAt(await concurrently(start, 'json.clear k $.log', append), 'json.get k', '{"log":[2]}');
      await expectAt(await concurrently(start, 'json.arrtrim k $.log -1 -1', append), 'json.get k', '{"log":[1,2]}');
    },
  },

  'a write to a JSON array survives its trimming at a former site that is merged again': {
    async run() {
      const [, a, b] = await linkedSites([SINGLE, SINGLE]);
      await send(a, `json.set k $ ${JSON.stringify({ log: Array(5_000).fill(1) })}`);
      await converge(a, b);
      assert.equal(await a.waitFor(sitesOf(a).remove('b', false)), undefined);
      await a.advance(3_000);
      await send(a, 'json.arrtrim k $.log -1 -1');
      await send(b, 'json.arrappend k $.log 2');
      assert.equal(await tryLink(b, a, true), undefined);
      await converge(a, b);
      await expectAt([a, b], 'json.get k', '{"log":[1,2]}');
    },
  },

  'a change to a JSON document that another site has flushed leaves no key': {
    async run() {
      const sites = await concurrently('{"a":1}', 'flush', (b) => send(b, 'json.set k $.b 2'));
      await expectAt(sites, 'json.get k', NIL);
      for (const site of sites) assert(!site.holds(site.node(1), 'k'));
    },
  },
});
