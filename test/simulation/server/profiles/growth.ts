/**
 * Two sides of a network partition change collections of every type, which may grow past the size of one row and shrink
 * again. Afterwards, every node must show every acknowledged write. Only a removal may be undone, and only if both
 * sides grew the collection.
 */
import { mayHaveRows } from '../../../../cluster/collections/key-state.js';
import { Scenario } from '../../fixtures/scenario.js';
import { ROW } from '../../fixtures/small-cluster.js';
import type { Machine } from '../../world/machine.js';
import { Prng } from '../../world/prng.js';
import { type Command, itemsOf } from '../client.js';
import type { RunOptions, ServerResult } from '../run-workloads.js';
import type { Stage } from '../stage.js';
import { COLLECTION_COMMANDS, type CollectionCommands } from './growth-commands.js';
import { runProfile } from './run-profile.js';

const STEPS = 150;
const KEYS_PER_TYPE = 2;
const HOUR_MS = 3_600_000;
const DETECTION_MS = 5_000;
const REPAIR_MS = 30_000;
/** Longer than the clocks of the nodes differ, so that the later of two writes has the newer timestamp. */
const STEP_MS = 20;
const SUCCESSES_MIN = 50;
/** Limits on the elements of one row, against collections of 3 to about 20 elements. */
const NEVER_GROWS = 512;
const GROWS = 8;
const ALREADY_LARGE = 1;
const ROW_LIMITS = [NEVER_GROWS, GROWS, ALREADY_LARGE];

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

export function simulateGrowth({ seed, print }: RunOptions): Promise<ServerResult> {
  const settings = { nodes: 4, keyspace: ROW, smallElementsMax: ROW_LIMITS[seed % ROW_LIMITS.length] };
  const plan = { random: new Prng(seed), settings, workloads: [], title: 'a network partition', print };
  return runProfile(plan, (stage) => new GrowthSimulation(stage).run());
}

class GrowthSimulation {
  readonly #stage: Stage;
  readonly #random: Prng;
  #lastNumber = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#random = stage.random;
  }

  async run(): Promise<void> {
    const stage = this.#stage;
    const scenario = new Scenario(stage.cluster.small);
    const [first, ...others] = scenario.machines;
    const left = [first, this.#random.pick(others)];
    const right = others.filter((machine) => !left.includes(machine));
    const models: Model[] = [];
    for (const [type, commands] of Object.entries(COLLECTION_COMMANDS)) {
      for (let count = 0; count < KEYS_PER_TYPE; count++) {
        models.push(await this.#create(`${type}:${this.#random.below(1_000)}:${count}`, commands, [left, right]));
      }
    }
    await scenario.sleep(DETECTION_MS);
    for (const one of left) for (const other of right) scenario.cut(one, other);
    await scenario.sleep(DETECTION_MS);
    const successesMin = stage.successes + SUCCESSES_MIN;
    for (let step = 0; step < STEPS; step++) {
      const model = this.#random.pick(models);
      await this.#change(model, this.#random.pick(model.sides), step);
      await scenario.sleep(STEP_MS);
    }
    if (stage.successes <= successesMin) stage.report('little progress: most writes were refused');
    scenario.heal();
    await scenario.sleep(REPAIR_MS);
    const violations: string[] = [];
    for (const model of models) {
      // The first write after the merge may be one that rewrites only the header.
      if (this.#random.chance(0.5)) await this.#expire(this.#random.pick(scenario.machines), model.key);
      for (const machine of scenario.machines) violations.push(...(await this.#check(model, machine)));
    }
    const hasGrown = models.some(({ sides }) => sides.some((side) => side.hasGrown));
    if (stage.configuration.smallElementsMax === GROWS && !hasGrown) stage.report('little progress: nothing has grown');
    for (const violation of violations) stage.report(violation);
  }

  async #create(key: string, commands: CollectionCommands, sides: readonly (readonly Machine[])[]): Promise<Model> {
    const [machine] = this.#stage.origins;
    const initial = new Map<string, string>();
    for (let count = this.#random.between(3, 7); count > 0; count--) {
      const { words, element } = commands.add(key, ++this.#lastNumber);
      initial.set(...element(`${await this.#send(machine, words)}`));
    }
    if (commands.increment) await this.#send(machine, commands.increment(key, COUNTER, 1));
    return {
      key,
      commands,
      initial,
      wasLarge: this.#isLarge(key, this.#stage.origins),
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
        if ((await this.#send(machine, commands.remove(key, name))) === '1') record(name, undefined);
      }
    } else {
      for (let count = random.between(1, 3); count > 0; count--) {
        const { words, element } = commands.add(key, ++this.#lastNumber);
        const reply = await this.#send(machine, words);
        if (reply !== undefined) record(...element(reply));
        else if (model.wasLarge) this.#stage.report(`refused by W nodes: ${words.join(' ')} at ${machine.host}`);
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
      const record = this.#stage.cluster.small.cluster.recordInMemory(machine, key);
      return record && mayHaveRows(record);
    });
  }

  /** The reply, or undefined if the command was rejected. No node fails during a command, so none is in doubt. */
  async #send(machine: Machine, command: Command): Promise<string | undefined> {
    const { outcome, value } = await this.#stage.callAt(machine, command);
    return outcome === 'ok' ? `${value}` : undefined;
  }

  /** Sets or removes an expiry far in the future. */
  async #expire(machine: Machine, key: string): Promise<void> {
    await this.#send(machine, this.#random.chance(0.7) ? ['pexpire', key, HOUR_MS] : ['persist', key]);
  }

  async #check({ key, commands, initial, sides, sum }: Model, machine: Machine): Promise<string[]> {
    const { outcome, value } = await this.#stage.callAt(machine, commands.read(key));
    if (outcome !== 'ok') return [`unreadable: ${key} at ${machine.host}`];
    const entries = commands.parse(itemsOf(value).flat(2).map(String));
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
    return violations.map((violation) => `wrong merge: ${key} at ${machine.host}: ${violation}`);
  }
}
