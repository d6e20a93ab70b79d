/**
 * One client checks every reply against a model while an operator changes the quorums of its keys. A command may be
 * refused, but only until the replicas are filled.
 */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { STORAGE_KIND, storageKey } from '../../../cluster/storage/disk/layout.js';
import { byMode, SEED } from '../../run-mode.js';
import { isFailure } from '../fixtures/reply-text.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const DEFAULT: KeyspaceRow = { ...ROW, durability: 'log' };
const KEYS = 8;
const ELEMENTS_SMALL_MAX = 4;
const FILLED_MS_MAX = 60_000;
const SETTLE_MS = 3_000;
const RECORD_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'keyspaces').toString('latin1');

const quorums = (n: number, r: number, w: number, prefix = 'k:'): KeyspaceRow => ({ ...DEFAULT, prefix, n, r, w });
const CHANGES: readonly (readonly [string, before: KeyspaceRow[], after: KeyspaceRow[]])[] = [
  ['raises N from 1', [quorums(1, 1, 1)], [quorums(3, 2, 2)]],
  ['raises N from 3', [], [quorums(5, 2, 4)]],
  ['removes a keyspace with a lower N', [quorums(1, 1, 1)], []],
  ['narrows the prefix of a keyspace with a lower N', [quorums(1, 1, 1)], [quorums(1, 1, 1, 'k:x')]],
  ['lowers N', [], [quorums(1, 1, 1)]],
  ['lowers the N of strict keys', [{ ...quorums(3, 2, 2), strict: true }], [{ ...quorums(1, 1, 1), strict: true }]],
  ['raises W and lowers R', [], [quorums(3, 1, 3)]],
];

const isRefusal = (reply: string): boolean => isFailure(reply) || reply.startsWith('-Timeout limit');

class Client {
  readonly wrong: string[] = [];
  refusals = 0;
  /** A strict write that is still only prepared, which `KEYS` may miss. A search fails until it is applied. */
  unapplied: string | undefined;
  /** By key: a counter's value, or the size of a set or hash. Undefined once a write's outcome is unknown. */
  readonly #sizes = new Map<string, number | undefined>();

  constructor(
    private readonly scenario: Scenario,
    private readonly random: Prng,
  ) {}

  async populate(): Promise<void> {
    await this.#send('FT.CREATE', 'idx', 'PREFIX', '1', 'k:h', 'SCHEMA', 'state', 'TAG');
    for (let at = 0; at < KEYS; at++) await this.#increment(`k:n${at}`);
    for (let at = 0; at < 3 * ELEMENTS_SMALL_MAX; at++) await this.#add(`k:s${at % 2}`);
  }

  /** Resolves to the key that it has written last. */
  async write(): Promise<string> {
    await this.#increment(`k:n${this.random.below(KEYS)}`);
    await this.#add(`k:s${this.random.below(2)}`);
    const key = `k:h${this.#sizes.size}`;
    this.#note(key, await this.#send('HSET', key, 'state', 'new'), 1);
    return key;
  }

  async read(): Promise<void> {
    const counter = `k:n${this.random.below(KEYS)}`;
    const set = `k:s${this.random.below(2)}`;
    await this.#expect(this.#sizes.get(counter), 'GET', counter);
    await this.#expect(this.#sizes.get(set), 'SCARD', set);
    if (this.#sizes.get(counter) !== undefined) await this.#expect(0, 'SETNX', counter, '0');
    const keys = [...this.#sizes].flatMap(([key, size]) => (size === undefined ? [] : key));
    const applied = keys.filter((key) => key !== this.unapplied);
    await this.#expectAll(applied, 'KEYS', 'k:*');
    const documents = keys.filter((key) => key.startsWith('k:h'));
    const search = ['FT.SEARCH', 'idx', '@state:{new}', 'NOCONTENT', 'LIMIT', '0', '1000'];
    if (!isRefusal(await this.#expectAll(documents, ...search))) this.unapplied = undefined;
  }

  async #increment(key: string): Promise<void> {
    const size = this.#nextSize(key);
    this.#note(key, await this.#expect(size, 'INCR', key), size);
  }

  async #add(key: string): Promise<void> {
    const size = this.#nextSize(key);
    this.#note(key, await this.#send('SADD', key, `${size}`), size);
  }

  #nextSize(key: string): number | undefined {
    const size = this.#sizes.has(key) ? this.#sizes.get(key) : 0;
    return size === undefined ? undefined : size + 1;
  }

  #note(key: string, reply: string, size: number | undefined): void {
    if (!isRefusal(reply)) this.#sizes.set(key, size);
    else if (reply.includes('INDOUBT')) this.#sizes.set(key, undefined);
  }

  async #expect(expected: number | undefined, ...words: string[]): Promise<string> {
    const reply = await this.#send(...words);
    if (expected !== undefined && !isRefusal(reply) && reply.replace(':', '') !== `${expected}`)
      this.wrong.push(`${words.join(' ')}: ${reply} instead of ${expected}`);
    return reply;
  }

  async #expectAll(keys: readonly string[], ...words: string[]): Promise<string> {
    const reply = await this.#send(...words);
    const missing = new Set(keys).difference(new Set(reply.match(/k:\w+/g)));
    if (!isRefusal(reply) && missing.size > 0) this.wrong.push(`${words[0]} misses ${[...missing]}: ${reply}`);
    return reply;
  }

  async #send(...words: string[]): Promise<string> {
    const running = this.scenario.machines.filter(({ node }) => node !== undefined);
    const reply = await this.scenario.run(running[this.random.below(running.length)], ...words);
    if (isRefusal(reply)) this.refusals++;
    return reply;
  }
}

/** Resolves to the wrong replies. */
async function run(seed: number, isRolling: boolean, before: KeyspaceRow[], after: KeyspaceRow[]): Promise<string[]> {
  const random = new Prng(seed);
  // With W = 1, a fallback answers for a node that is down, whether the quorums have changed or not.
  const sloppy = random.below(3) > 0 && after.every(({ w }) => w > 1);
  const configured = (rows: KeyspaceRow[]): KeyspaceRow[] => [...rows, DEFAULT].map((row) => ({ ...row, sloppy }));
  const options = { isElastic: true, random: random.fork(), jitterUs: 500, smallElementsMax: ELEMENTS_SMALL_MAX };
  const nodes = Math.max(4 + random.below(2), ...after.map(({ n }) => n));
  const scenario = await Scenario.begin(configured(before), nodes, options);
  const client = new Client(scenario, random);
  const work = async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      await client.read();
      await client.write();
      await scenario.advance(random.below(100));
    }
  };
  const start = async (machine: Machine): Promise<void> => {
    machine.options = { ...machine.options, keyspaces: configured(after) };
    machine.start();
    await scenario.until('a node to start', () => machine.node !== undefined);
  };
  const anyMachine = (): Machine => scenario.machines[random.below(scenario.machines.length)];

  // Only after a join do the nodes declare their partitions for each N.
  const hasJoin = random.below(2) === 0;
  if (hasJoin) scenario.join();
  await scenario.advance(hasJoin ? 4 * SETTLE_MS : SETTLE_MS);
  await client.populate();
  // Hints for a node that is down make the replicas differ. With one replica, reads would miss them even before.
  if (!isRolling && before.every(({ n }) => n > 1)) {
    anyMachine().crash('process');
    await scenario.advance(SETTLE_MS);
  }
  for (let round = 1; round < KEYS; round++) await client.write();
  const last = await client.write();
  if (before.some(({ strict }) => strict)) client.unapplied = last;

  if (isRolling) {
    for (const machine of scenario.machines) {
      machine.crash('process');
      await start(machine);
      await scenario.until('a node to be ready', () => machine.node?.readiness.check() === undefined);
      await work(3);
    }
  } else {
    for (const machine of scenario.machines) machine.crash('process');
    const late = anyMachine();
    for (const machine of scenario.machines) if (machine !== late) await start(machine);
    for (let round = 0; round < 3; round++) await client.read();
    await scenario.advance(random.below(SETTLE_MS));
    const crashed = scenario.another(late);
    crashed.crash('process');
    await start(crashed);
    for (let round = 0; round < 3; round++) await client.read();
    await start(late);
    await work(6);
  }

  const untilMs = scenario.nowMs + FILLED_MS_MAX;
  for (let clean = 0; clean < 3 && client.wrong.length === 0; clean = client.refusals === 0 ? clean + 1 : 0) {
    if (scenario.nowMs > untilMs) return ['commands are still refused'];
    client.refusals = 0;
    await scenario.advance(500);
    await work(1);
  }
  return [...client.wrong, ...scenario.small.violations];
}

for (const [index, [change, before, after]] of CHANGES.entries()) {
  for (const isRolling of after.some(({ strict }) => strict) ? [false] : [false, true]) {
    test.serial(`no reply is wrong during a ${isRolling ? 'rolling' : 'full'} restart that ${change}`, async (t) => {
      for (let at = 0; at < byMode(1, 20); at++) {
        const seed = SEED + 100 * index + at;
        t.deepEqual(await run(seed, isRolling, before, after), [], `seed ${seed}`);
      }
    });
  }
}

for (const strict of [false, true]) {
  test.serial(`after N is lowered, a ${strict ? 'strict' : 'plain'} key has a write that left no hint`, async (t) => {
    const scenario = await Scenario.begin([DEFAULT], 3, { isElastic: true, partitionCount: 64 });
    await scenario.advance(SETTLE_MS);
    const keys = Array.from({ length: KEYS }, () => scenario.keyLedBy(scenario.node(1), 'k:'));
    scenario.cutOff(scenario.node(1));
    const writes = keys.map((key) => scenario.setConcurrently(scenario.node(2), key, key));
    await scenario.until('the writes to end', () => writes.every(({ answer }) => answer === 'done'));
    for (const machine of scenario.machines) machine.crash('process');
    scenario.heal();
    for (const machine of scenario.machines) {
      machine.options = { ...machine.options, keyspaces: [{ ...quorums(1, 1, 1), strict }, DEFAULT] };
      machine.start();
    }
    // Before the fill, a plain read would repair the key, and a strict one waits.
    const isDue = ({ node }: Machine): boolean => node !== undefined && (strict || !node.quorumChanges.isActive);
    await scenario.until('the fill', () => scenario.machines.every(isDue));
    for (const key of keys) t.is(await scenario.run(scenario.node(1), 'GET', key), key);
  });
}

test.serial('no key is missing if N is raised in the same full stop as an upgrade from 1.2.0', async (t) => {
  const keyspaces = [{ ...DEFAULT, sloppy: false }];
  const before = [{ ...quorums(1, 1, 1), sloppy: false }, ...keyspaces];
  const scenario = await Scenario.begin(before, 5, { isElastic: true, partitionCount: 64 });
  await scenario.advance(SETTLE_MS);
  const keys = Array.from({ length: KEYS }, () => scenario.keyLedBy(scenario.node(5), 'k:'));
  for (const key of keys) await scenario.run(scenario.node(1), 'SET', key, key);
  await scenario.waitFor(Promise.all(scenario.machines.map((each) => new Promise<void>((done) => each.stop(done)))));
  for (const machine of scenario.machines) {
    const disk = machine.snapshotDisk();
    for (const rows of [disk.rows, disk.synced]) t.true(rows.delete(RECORD_ROW));
    machine.replaceDisk(disk);
    machine.options = { ...machine.options, keyspaces };
  }
  for (const machine of scenario.machines.slice(0, -1)) machine.start();
  await scenario.advance(2 * SETTLE_MS);
  t.regex(await scenario.run(scenario.node(1), 'GET', keys[0]), /^-CLUSTERDOWN/);
  scenario.node(5).start();
  await scenario.until('a start', () => scenario.machines.every(({ node }) => node && !node.readiness.check()));
  for (const [at, key] of keys.entries()) t.is(await scenario.run(scenario.machines[at % 4], 'GET', key), key);
  await scenario.until('the fill', () => scenario.machines.every(({ node }) => node?.quorumChanges.isActive === false));
});
