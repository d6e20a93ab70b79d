/** Three sites write to the same keys while nodes crash and links are cut for seconds or days. `SITE_WRITES` sets the number of writes. */

import assert from 'node:assert/strict';
import test from 'ava';
import { addTo } from '../../../cluster/bytes/add-to.js';
import { byMode, SEED } from '../../run-mode.js';
import { Prng } from '../prng.js';
import type { PendingRequest, Scenario } from '../scenario.js';
import type { WideArea } from '../wide-area.js';
import { converge, DAY_MS, LOGGED, linkedSites, send } from './linked-sites.js';

const KEYS = 8;
const WRITES = Number(process.env.SITE_WRITES ?? byMode(1_000, 5_000));
const WRITES_PER_STEP = Math.max(25, Math.ceil(WRITES / 2_000));
const STEPS = Math.ceil(WRITES / WRITES_PER_STEP);
/** The clients move on to new keys after this many steps, which bounds the size of the collections. */
const STEPS_PER_GENERATION = 5_000 / WRITES_PER_STEP;

/** Commands in which K stands for the key and E for a unique element. */
const COLLECTIONS = [
  { insert: 'sadd K E', remove: 'srem K E', list: 'smembers K' },
  { insert: 'hset K E 1', remove: 'hdel K E', list: 'hkeys K' },
  { insert: 'zadd K 1 E', remove: 'zrem K E', list: 'zrange K 0 -1' },
  { insert: 'rpush K E', remove: 'lrem K 1 E', list: 'lrange K 0 -1' },
  { insert: 'xadd K * field E', remove: undefined, list: 'xrange K - +' },
  { insert: 'set E E', remove: 'del E', list: 'get E' },
];
const SUMS = [
  { insert: 'incrby K 1', list: 'get K' },
  { insert: 'hincrby K field 1', list: 'hget K field' },
  { insert: 'zincrby K 1 member', list: 'zscore K member' },
];

interface Write {
  readonly element: string;
  readonly list: string;
  readonly remove: string | undefined;
  readonly inserted: PendingRequest<string>;
  removed?: PendingRequest<string>;
}

const isAcknowledged = ({ answer }: PendingRequest<string>) => /^[:+\d]/.test(answer ?? '');

class Clients {
  readonly #elements: Write[] = [];
  readonly #increments = new Map<string, PendingRequest<string>[]>();

  constructor(
    private readonly random: Prng,
    private readonly sites: readonly Scenario[],
  ) {}

  write(generation: number): void {
    const { random } = this;
    const old = this.#elements.at(-1 - random.below(20 * WRITES_PER_STEP));
    if (random.chance(0.3) && old?.remove !== undefined && old.removed === undefined) {
      old.removed = this.#start(old.remove);
      return;
    }
    const kind = random.pick<{ insert: string; list: string; remove?: string | undefined }>([...COLLECTIONS, ...SUMS]);
    const [key, element] = [
      `${kind.insert.split(' ')[0]}:${generation}:${random.below(KEYS)}`,
      `e${this.#elements.length}`,
    ];
    const fill = (line: string) => line.replace('K', key).replaceAll('E', element);
    const [inserted, list] = [this.#start(fill(kind.insert)), fill(kind.list)];
    if ('remove' in kind) this.#elements.push({ element, list, inserted, remove: kind.remove && fill(kind.remove) });
    else addTo(this.#increments, list, inserted);
  }

  async violationsAt(site: Scenario): Promise<string[]> {
    const found: string[] = [];
    const contents = new Map<string, string[]>();
    for (const { element, list, inserted, removed } of this.#elements) {
      if (!contents.has(list)) contents.set(list, (await send(site, list)).split(' '));
      const count = contents.get(list)?.filter((word) => word === element).length ?? 0;
      if (count > 1) found.push(`${list}: ${element} is doubled`);
      if (count > 0 && removed?.answer === ':1') found.push(`${list}: ${element} is resurrected`);
      if (count === 0 && isAcknowledged(inserted) && (removed === undefined || removed.answer === ':0'))
        found.push(`${list}: ${element} is lost`);
    }
    for (const [line, all] of this.#increments) {
      const [sum, min] = [Number(await send(site, line)) || 0, all.filter(isAcknowledged).length];
      if (sum < min || sum > all.length) found.push(`${line}: ${sum} instead of ${min} to ${all.length}`);
    }
    assert(this.#elements.filter(({ inserted }) => isAcknowledged(inserted)).length > 0.8 * this.#elements.length);
    return found;
  }

  #start(line: string): PendingRequest<string> {
    const site = this.random.pick(this.sites);
    return site.command(this.random.pick(site.machines.filter(({ node }) => node)), ...line.split(' '));
  }
}

async function injectFault(random: Prng, area: WideArea, sites: readonly Scenario[]): Promise<void> {
  const site = random.pick(sites);
  const other = random.pick(sites.filter((each) => each !== site));
  const roll = random.below(100);
  if (roll < 3) area.cut(site, other, random.between(1_000, 15_000));
  else if (roll < 9 && site.small.cluster.isFullyConnected()) {
    const machine = random.pick(site.machines);
    machine.crash('process');
    void site.sleep(random.below(4_000)).then(() => machine.start());
  } else if (roll === 9) {
    area.cut(site, other, 2 * DAY_MS + 10_000);
    await site.advance(6_000);
    await area.skip(2 * DAY_MS);
    await site.advance(3_000);
  }
}

for (const [form, smallElementsMax] of [
  ['one row', 512],
  ['a row per element', 0],
] as const) {
  test.serial(
    `sites: random writes and faults lose and resurrect nothing, with collections of ${form} (seed ${SEED})`,
    async (t) => {
      const random = new Prng(SEED);
      const setup = { ...LOGGED, smallElementsMax };
      const [area, ...sites] = await linkedSites(
        [setup, { ...setup, partitionCount: 16 }, { ...setup, link: { logBytesMax: 10_000 } }],
        SEED,
      );
      const clients = new Clients(random, sites);
      for (let step = 0; step < STEPS; step++) {
        for (let at = 0; at < WRITES_PER_STEP; at++) clients.write(Math.floor(step / STEPS_PER_GENERATION));
        await sites[0].advance(random.below(30));
        await injectFault(random, area, sites);
        await sites[0].advance(random.below(300));
      }
      for (const site of sites) await site.small.recover(3_000_000);
      await converge(...sites);
      for (const site of sites) t.deepEqual((await clients.violationsAt(site)).slice(0, 10), []);
    },
  );
}
