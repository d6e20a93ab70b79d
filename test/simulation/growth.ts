/**
 * Two sides of a network partition change collections of every type, which may grow past the size of one row and shrink again. After the
 * partition has ended, every node must show every acknowledged write. Only a removal may be undone, and only if both sides grew the collection.
 */
import { mayHaveRows } from '../../cluster/collections/key-state.js';
import { COLLECTION_COMMANDS, type CollectionCommands } from './growth-commands.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { REFUSED, Scenario } from './scenario.js';

const STEPS = 150;
const KEYS_PER_TYPE = 2;
const HOUR_MS = 3_600_000;
const DETECTION_MS = 5_000;
const REPAIR_MS = 30_000;
/** Longer than the clocks of the nodes differ, so that the later of two writes has the newer timestamp. */
const STEP_MS = 20;

export interface GrowthRun {
  readonly seed: number;
  /** Maximum number of elements stored in one row. */
  readonly rowElementsMax: number;
}

export interface GrowthResult {
  readonly violations: readonly string[];
  /** Additions that were rejected, although each side has W nodes. */
  readonly rejections: readonly string[];
  readonly acknowledged: number;
  /** How many collections grew from one row to many during the partition. */
  readonly grown: number;
}

/** What one side has done to a collection. */
interface Side {
  readonly machines: readonly Machine[];
  readonly elements: Map<string, string>;
  /** The last acknowledged change of each element; a removal has no value. */
  readonly changes: Map<string, { readonly step: number; readonly value: string | undefined }>;
  hasGrown: boolean;
}

interface Model {
  readonly key: string;
  readonly commands: CollectionCommands;
  readonly initial: ReadonlyMap<string, string>;
  /** Whether it had many rows before the partition. */
  readonly wasLarge: boolean;
  readonly sides: readonly Side[];
  /** The sum of all increments, for the types that have them. */
  sum: number;
}

const COUNTER = 'counter';

export async function simulateGrowth({ seed, rowElementsMax }: GrowthRun): Promise<GrowthResult> {
  const scenario = await Scenario.begin(undefined, 4, { smallElementsMax: rowElementsMax });
  return new GrowthSimulation(scenario, new Prng(seed)).run();
}

class GrowthSimulation {
  readonly #scenario: Scenario;
  readonly #random: Prng;
  readonly #rejections: string[] = [];
  #acknowledged = 0;
  #lastNumber = 0;

  constructor(scenario: Scenario, random: Prng) {
    this.#scenario = scenario;
    this.#random = random;
  }

  async run(): Promise<GrowthResult> {
    const scenario = this.#scenario;
    const [first, ...others] = scenario.machines;
    const left = [first, this.#random.pick(others)];
    const right = others.filter((machine) => !left.includes(machine));
    const models: Model[] = [];
    for (const [type, commands] of Object.entries(COLLECTION_COMMANDS)) {
      for (let count = 0; count < KEYS_PER_TYPE; count++) {
        models.push(await this.#create(`${type}:${this.#random.below(1_000)}:${count}`, commands, [left, right]));
      }
    }
    await scenario.advance(DETECTION_MS);
    for (const one of left) for (const other of right) scenario.cut(one, other);
    await scenario.advance(DETECTION_MS);
    for (let step = 0; step < STEPS; step++) {
      const model = this.#random.pick(models);
      await this.#change(model, this.#random.pick(model.sides), step);
      await scenario.advance(STEP_MS);
    }
    scenario.heal();
    await scenario.advance(REPAIR_MS);
    const violations: string[] = [];
    for (const model of models) {
      // The first write after the merge may be one that rewrites only the header.
      if (this.#random.chance(0.5)) await this.#expire(this.#random.pick(scenario.machines), model.key);
      for (const machine of scenario.machines) violations.push(...(await this.#check(model, machine)));
    }
    const grown = models.filter(({ sides }) => sides.some(({ hasGrown }) => hasGrown)).length;
    violations.push(...scenario.small.violations);
    return { violations, rejections: this.#rejections, acknowledged: this.#acknowledged, grown };
  }

  async #create(key: string, commands: CollectionCommands, sides: readonly (readonly Machine[])[]): Promise<Model> {
    const machine = this.#scenario.node(1);
    const initial = new Map<string, string>();
    for (let count = this.#random.between(3, 7); count > 0; count--) {
      const { words, element } = commands.add(key, ++this.#lastNumber);
      initial.set(...element(await this.#scenario.run(machine, ...words)));
    }
    if (commands.increment) await this.#scenario.run(machine, ...commands.increment(key, COUNTER, 1));
    return {
      key,
      commands,
      initial,
      wasLarge: this.#isLarge(key, this.#scenario.machines),
      sum: 1,
      sides: sides.map((machines) => ({ machines, elements: new Map(initial), changes: new Map(), hasGrown: false })),
    };
  }

  async #change(model: Model, side: Side, step: number): Promise<void> {
    const { key, commands } = model;
    const random = this.#random;
    const machine = random.pick(side.machines);
    const record = (name: string, value: string | undefined): void => {
      side.changes.set(name, { step, value });
      if (value === undefined) side.elements.delete(name);
      else side.elements.set(name, value);
    };
    const existing = random.pick([...side.elements.keys()]);
    const action = random.pick(['add', 'add', 'update', 'remove', 'increment', 'expire']);
    if (action === 'expire') await this.#expire(machine, key);
    else if (action === 'increment' && commands.increment) {
      const by = random.between(1, 9);
      if ((await this.#send(machine, commands.increment(key, COUNTER, by))) !== undefined) model.sum += by;
    } else if (action === 'update' && commands.update) {
      const value = `${++this.#lastNumber}`;
      if ((await this.#send(machine, commands.update(key, existing, value))) !== undefined) record(existing, value);
    } else if (action === 'remove') {
      // The last element stays, so that the key is never deleted.
      const names = [...side.elements.keys()].filter((name) => name !== existing && random.chance(0.3));
      for (const name of names) {
        if ((await this.#send(machine, commands.remove(key, name))) === ':1') record(name, undefined);
      }
    } else {
      for (let count = random.between(1, 3); count > 0; count--) {
        const { words, element } = commands.add(key, ++this.#lastNumber);
        const reply = await this.#send(machine, words);
        if (reply === undefined) this.#rejections.push(`${words.join(' ')} at ${machine.host}`);
        else record(...element(reply));
      }
    }
    side.hasGrown ||= !model.wasLarge && this.#isLarge(key, side.machines);
  }

  /**
   * Checks the record rather than the element count, because a stream also has internal elements that clients do not
   * see.
   */
  #isLarge(key: string, machines: readonly Machine[]): boolean {
    return machines.some((machine) => {
      const record = this.#scenario.small.cluster.recordInMemory(machine, key);
      return record && mayHaveRows(record);
    });
  }

  /** The reply, or undefined if the command was rejected. No node fails during a command, so none is in doubt. */
  async #send(machine: Machine, words: readonly string[]): Promise<string | undefined> {
    const reply = await this.#scenario.tryRun(machine, ...words);
    if (reply === REFUSED) return undefined;
    if (reply.startsWith('-')) throw new Error(`${words.join(' ')}: ${reply}`);
    this.#acknowledged++;
    return reply;
  }

  /** Sets or removes an expiry far in the future. */
  async #expire(machine: Machine, key: string): Promise<void> {
    const expiryMs = this.#random.chance(0.7) ? Math.floor(this.#scenario.nowMs) + HOUR_MS : 0;
    const request = this.#scenario.change(machine, key, { kind: 'expire', condition: 0, expiryMs });
    await this.#scenario.until('the expiry', () => request.answer !== undefined);
  }

  async #check({ key, commands, initial, sides, sum }: Model, machine: Machine): Promise<string[]> {
    const reply = await this.#scenario.tryRun(machine, ...commands.read(key));
    if (reply === REFUSED) return [`${key} cannot be read at ${machine.host}`];
    const entries = commands.parse(reply.split(' '));
    const found = new Map(entries);
    const expected = new Map<string, string | undefined>(initial);
    if (commands.increment) expected.set(COUNTER, `${sum}`);
    // A write beats a concurrent removal, and of two writes the later one wins.
    const changes = sides.flatMap((side) => [...side.changes]).sort(([, a], [, b]) => a.step - b.step);
    for (const [name, { value }] of changes) if (value === undefined) expected.set(name, undefined);
    for (const [name, { value }] of changes) if (value !== undefined) expected.set(name, value);
    const mayReturn = sides.every(({ hasGrown }) => hasGrown);
    const violations = entries.length === found.size ? [] : ['an element occurs twice'];
    for (const name of new Set([...expected.keys(), ...found.keys()])) {
      const isRemoved = expected.has(name) && expected.get(name) === undefined;
      if (found.get(name) === expected.get(name) || (isRemoved && mayReturn)) continue;
      violations.push(`${name} is ${found.get(name) ?? 'missing'}, expected ${expected.get(name) ?? 'none'}`);
    }
    return violations.map((violation) => `${key} at ${machine.host}: ${violation}`);
  }
}
