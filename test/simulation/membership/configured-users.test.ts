/** Random operations on five nodes, checked against the rules in cluster/replicated-config/README.md. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { ClusterNode } from '../../../cluster/node.js';
import { byMode, SEED } from '../../run-mode.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';

const USER = 'shop';
/** Undefined if the user is deleted. */
type Definition = string | undefined;

function nodeOf({ node }: Machine): ClusterNode {
  assert(node !== undefined);
  return node;
}

function entriesOf(definition: Definition): Map<string, Buffer> {
  const entries = new Map([['default', Buffer.from('off')]]);
  return definition === undefined ? entries : entries.set(USER, Buffer.from(definition));
}

class Operator {
  expected: Definition = 'first';
  /** The definition in the nodes' files between histories. */
  configured: Definition = 'first';
  /** The passwords that all nodes once had in their files. */
  readonly past = ['first'];
  readonly files = new Map<Machine, Definition>();

  constructor(private readonly scripted: ScriptedCluster) {}

  /** Restarts the nodes together, and returns as soon as they would serve clients. */
  async restart(machines: readonly Machine[], definition: Definition, disk?: 'empty'): Promise<void> {
    for (const machine of machines) {
      await this.stop(machine);
      if (disk === 'empty') machine.replaceDisk(undefined);
    }
    for (const machine of machines) machine.start();
    await this.scripted.until('the start', () => machines.every(({ node }) => node !== undefined));
    for (const machine of machines) {
      this.files.set(machine, definition);
      nodeOf(machine).configuredUsers.read(entriesOf(definition), undefined, () => entriesOf(this.files.get(machine)));
    }
    await this.#finish(Promise.all(machines.map((machine) => nodeOf(machine).whenUsersSynced())));
  }

  async stop(machine: Machine): Promise<void> {
    if (machine.node !== undefined) await this.#finish(new Promise<void>((resolve) => machine.stop(resolve)));
  }

  async roll(machines: readonly Machine[], definition: Definition, disk?: 'empty'): Promise<void> {
    for (const machine of machines) await this.restart([machine], definition, disk);
    this.expected = definition;
    this.configured = definition;
    if (definition !== undefined) this.past.push(definition);
  }

  /** Edits all files, and runs `ACL LOAD` on one node. */
  async load(machine: Machine, definition: Definition): Promise<void> {
    for (const each of this.files.keys()) this.files.set(each, definition);
    const { configuredUsers } = nodeOf(machine);
    const change = configuredUsers.change(entriesOf(definition), true);
    configuredUsers.written(entriesOf(definition));
    await this.#finish(change);
    await this.roll([], definition);
  }

  async command(machine: Machine, definition: Definition): Promise<void> {
    this.expected = definition;
    await this.#finish(nodeOf(machine).configuredUsers.change(new Map([[USER, entriesOf(definition).get(USER)]])));
  }

  check(machines: readonly Machine[], expected = this.expected): void {
    for (const machine of machines) assert.equal(definitionAt(machine), expected, `the user at ${machine.host}`);
  }

  async #finish(work: Promise<unknown>): Promise<void> {
    let isDone = false;
    void work.then(() => {
      isDone = true;
    });
    await this.scripted.until('a step', () => isDone);
  }
}

function shuffled<T>(random: Prng, items: readonly T[]): T[] {
  const left = [...items];
  return items.flatMap(() => left.splice(random.below(left.length), 1));
}

function definitionAt(machine: Machine): Definition {
  return nodeOf(machine).configuredUsers.effective().get(USER)?.toString();
}

/**
 * `fresh` is a password that was never used. `next` is another, or the user's removal. `earlier` was configured before.
 */
type History = (
  operator: Operator,
  machines: Machine[],
  next: Definition,
  choices: { fresh: string; earlier: string; count: number },
) => Promise<void>;

const HISTORIES: Record<string, History> = {
  async 'a password and then a change are rolled out on new disks'(operator, machines, next, { fresh }) {
    await operator.roll(machines, fresh, 'empty');
    operator.check(machines);
    await operator.roll(machines, next, 'empty');
  },
  async 'a command interrupts a rollout'(operator, machines, _next, { fresh, count }) {
    await operator.roll(machines.slice(0, count), fresh);
    await operator.command(machines[4], `during ${fresh}`);
    await operator.roll(machines.slice(count), fresh);
    if (count >= 3) operator.expected = `during ${fresh}`;
  },
  async 'a loaded file is reverted by restarts'(operator, machines, next, { count }) {
    const old = operator.configured;
    await operator.load(machines[count], next);
    await operator.roll(machines, old);
  },
  async 'a loaded file is superseded, and the loading node loses its disk'(operator, [a, b, c], next, { fresh }) {
    await operator.stop(c);
    await operator.load(a, fresh);
    await operator.command(b, next);
    await operator.restart([a], fresh, 'empty');
    await operator.restart([b, c], fresh);
    operator.check([a, b, c]);
  },
  async 'new disks have an earlier file'(operator, machines, next, { fresh, earlier, count }) {
    await operator.command(machines[0], next);
    for (const machine of machines.slice(0, count)) await operator.restart([machine], earlier, 'empty');
    operator.check(machines);
    await operator.roll(machines, fresh);
  },
  async 'a locked-out operator returns to an earlier password'(operator, [a, ...others], _next, { fresh, earlier }) {
    await operator.roll([a, ...others], fresh);
    await operator.command(a, 'forgotten');
    await operator.restart([a], earlier);
    operator.check([a], earlier);
    operator.check(others);
    await operator.roll(others, earlier);
  },
  async 'two new disks are misconfigured'(operator, [a, b, ...others], next, { fresh }) {
    await operator.command(a, fresh);
    await operator.restart([a, b], `open ${fresh}`, 'empty');
    operator.check([a, b, ...others]);
    await operator.roll([a, b, ...others], next);
  },
  async 'two disks are emptied after a command'(operator, [a, b, c], next) {
    await operator.command(c, next);
    await operator.restart([a, b], operator.configured, 'empty');
    operator.check([a, b]);
  },
  async 'nodes return with the old file after an edit'(operator, [a, b, ...others], next) {
    const old = operator.configured;
    await operator.stop(a);
    await operator.roll([b, ...others], next);
    await operator.restart([a], old);
    await operator.restart([b], old, 'empty');
    operator.check([a, b]);
    await operator.restart([a, b], next);
  },
  async 'a node makes an edit after a command has replaced it'(operator, [a, ...others], next) {
    await operator.stop(a);
    await operator.roll(others, next);
    await operator.command(others[0], `after ${next}`);
    await operator.restart([a], next);
    operator.check([a]);
  },
  async 'all nodes restart together with an edit'(operator, machines, next) {
    await operator.restart(machines, next);
    await operator.roll([], next);
    await operator.restart([machines[0]], next, 'empty');
    operator.check(machines);
  },
  async 'a mistake on two nodes does not spread'(operator, [a, b, ...others], next) {
    await operator.restart([a, b], 'mistake');
    operator.check([a, b], 'mistake');
    operator.check(others);
    await operator.roll([a, b, ...others], next);
  },
  async 'an edit is rolled back after it has reached a majority'(operator, machines, next) {
    const old = operator.configured;
    await operator.roll(machines.slice(0, 3), next);
    await operator.roll(machines.slice(0, 3), old);
  },
};

test(`users follow rollouts and commands, and nothing else (seed ${SEED})`, async (t) => {
  const random = new Prng(SEED);
  const scripted = await ScriptedCluster.begin({ nodes: 5, keys: 0, sloppy: true, tampering: {} });
  const { machines } = scripted.cluster;
  const operator = new Operator(scripted);
  await operator.restart(machines, operator.configured);
  const histories = Array.from({ length: byMode(1, 3) }, () => shuffled(random, Object.entries(HISTORIES))).flat();
  for (const [step, [name, run]] of histories.entries()) {
    const next = operator.configured !== undefined && random.below(3) === 0 ? undefined : `password ${step}`;
    const choices = { fresh: `fresh ${step}`, earlier: shuffled(random, operator.past)[0], count: 1 + random.below(4) };
    await scripted.heal();
    await t.notThrowsAsync(run(operator, shuffled(random, machines), next, choices), `step ${step}: ${name}`);
    await scripted.until(`agreement after ${name}`, () =>
      machines.every((each) => definitionAt(each) === operator.expected),
    );
    for (const machine of shuffled(random, machines).slice(0, random.below(4))) {
      await operator.restart([machine], operator.configured, random.below(2) === 0 ? 'empty' : undefined);
      t.notThrows(() => operator.check(machines), `step ${step}: an unchanged file after ${name}`);
    }
  }
});
