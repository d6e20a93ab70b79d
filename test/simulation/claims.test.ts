/** Prefix claims move leadership while clients of all nodes use the keys. Serial, because the tests replace methods on all nodes. */
import test, { type ExecutionContext } from 'ava';
import { ReplicaSync } from '../../cluster/collections/replica-sync.js';
import { LeaderSelection } from '../../cluster/quorum/eligibility/leader-selection.js';
import { CLAIM } from '../../cluster/quorum/eligibility/limits.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import { breaks } from './breaks.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { ROW } from './small-cluster.js';
import { add, Story } from './story.js';

const LOGGED = { ...ROW, durability: 'log' } as const;
const PIPELINE = 3;

async function begin(t: ExecutionContext, nodes = 3, options: Parameters<typeof Story.begin>[2] = {}) {
  t.timeout(BUSY_MS);
  const byNode = new Map<unknown, LeaderSelection>();
  const { start } = LeaderSelection.prototype;
  breaks(t, LeaderSelection.prototype, 'start', function (this: LeaderSelection, isUnready) {
    byNode.set(Reflect.get(this, 'deps').self, this);
    start.call(this, isUnready);
  });
  const story = await Story.begin([LOGGED], nodes, { jitterUs: 2_000, ...options });
  const leadsAt = ({ id }: Machine) => byNode.get(id) as LeaderSelection;
  /** The leaders of the keys, in the views of all running nodes. */
  const leadersOf = (keys: readonly string[]) =>
    new Set(
      story.machines.flatMap((machine) =>
        keys.flatMap((key) => {
          const { node } = machine;
          if (node === undefined) return [];
          const address = node.openSession().addressOf(DB, Buffer.from(key));
          return leadsAt(machine).leaderOf(node.routes.placement(address.partition, ROW.n), address)?.id;
        }),
      ),
    );
  return { story, leadsAt, leadersOf };
}

/** One key of each leader. */
function keysOf(story: Story, prefix: string): string[] {
  return story.machines.map((machine) => story.keyLedBy(machine, prefix));
}

async function runPrograms(story: Story, machines: readonly Machine[], keys: readonly string[], count: number) {
  for (let at = 0; at < count; at++) {
    const asked = machines.map((machine) =>
      story.transact(machine, keys, async (within) => {
        for (const key of keys) add(within, key, 1);
      }),
    );
    await story.until('programs to end', () => asked.every(({ answer }) => answer !== undefined));
  }
}

/** A client at each node sends pipelines of `RPUSH` and `INCRBY` to the same keys. */
class Pipelines {
  failures = 0;
  readonly lists: readonly string[];
  readonly #counters: readonly string[];
  readonly #sent: { key: string; client: Machine; item: string; reply?: string }[] = [];

  constructor(
    private readonly story: Story,
    prefixes: readonly string[],
    private readonly pauseMs: number,
  ) {
    this.lists = prefixes.flatMap((prefix) => keysOf(story, prefix));
    this.#counters = prefixes.flatMap((prefix) => keysOf(story, prefix));
    for (const machine of story.machines) this.#send(machine);
  }

  /** Resolves to what one leader per key could not have done. */
  async end(): Promise<string[]> {
    const { story } = this;
    await story.small.live(0);
    await story.small.calm(2_000_000);
    const wrong = [...story.small.violations];
    for (const key of [...this.lists, ...this.#counters]) {
      const sent = this.#sent.filter((each) => each.key === key);
      const done = sent.filter(({ reply }) => reply !== undefined);
      if (done.length < sent.length / 4) wrong.push(`${key}: little progress`);
      if (new Set(done.map(({ reply }) => reply)).size < done.length) wrong.push(`${key}: equal replies`);
      if (this.#counters.includes(key)) {
        const sum = Number(await story.run(story.node(2), 'get', key));
        if (!(sum >= done.length && sum <= sent.length)) wrong.push(`${key}: wrong sum`);
        continue;
      }
      const held = (await story.run(story.node(2), 'lrange', key, '0', '-1')).split(' ');
      for (const machine of story.machines) {
        const own = new Set(done.filter(({ client }) => client === machine).map(({ item }) => item));
        if (held.filter((item) => own.has(item)).join() !== [...own].join()) wrong.push(`${key}: wrong items`);
      }
    }
    return wrong;
  }

  #send(client: Machine): void {
    const { small } = this.story;
    if (small.isOver) return;
    const next = () => void this.story.later(this.pauseMs).then(() => this.#send(client));
    const keys = Array.from({ length: PIPELINE }, () => [...this.lists, ...this.#counters]).flat();
    let left = keys.length;
    const isUp = small.ask<true>(
      client,
      (session, answer) => {
        for (const key of keys) {
          const at = this.#sent.length;
          this.#sent.push({ key, client, item: `${at}` });
          runCommand(
            session,
            this.lists.includes(key) ? ['rpush', key, `${at}`] : ['incrby', key, '1'],
            (failure, reply) => {
              if (failure === undefined) this.#sent[at].reply = reply;
              else this.failures++;
              if (--left === 0) answer(true);
            },
          );
        }
      },
      next,
    );
    if (!isUp) next();
  }
}

test.serial('programs from all nodes give their prefix one leader, until it is idle', async (t) => {
  const { story, leadersOf } = await begin(t);
  const keys = keysOf(story, 'q:mail:');
  await runPrograms(story, story.machines, keys, 3 * CLAIM.programs);
  t.is(leadersOf([...keys, ...keysOf(story, 'q:mail:job:')]).size, 1);
  t.is(leadersOf(keysOf(story, 'q:other:')).size, 3);
  await story.pass(CLAIM.idleMs + CLAIM.changeMs);
  t.is(leadersOf(keys).size, 3);
  for (const key of keys) t.is(await story.run(story.node(1), 'get', key), `${9 * CLAIM.programs}`);
});

test.serial('a cluster with an older node makes no claims', async (t) => {
  const { story, leadersOf } = await begin(t, 3, { protocolVersionMax: VERSION_MAX - 1 });
  const keys = keysOf(story, 'q:');
  for (const machine of story.machines) {
    machine.crash('process');
    machine.options = { ...machine.options, protocolVersionMax: VERSION_MAX };
    await story.small.calm(3_000_000);
    await runPrograms(story, [machine], keys, 2 * CLAIM.programs);
    await story.pass(CLAIM.changeMs);
    t.is(leadersOf(keys).size, machine === story.node(3) ? 1 : 3);
  }
});

test.serial('a claim ends when keys under its prefix become strict', async (t) => {
  const { story, leadsAt } = await begin(t);
  const [claimant, other] = story.machines;
  const [keys, strictKeys] = [keysOf(story, 'q:'), keysOf(story, 'q:strict:')];
  leadsAt(claimant).setClaims(['q:', 'r:']);
  await runPrograms(story, [claimant], strictKeys, 1);
  await story.pass(500);
  other.crash('process');
  other.options = {
    ...other.options,
    keyspaces: [LOGGED, { ...LOGGED, prefix: 'q:strict:', sloppy: false, strict: true }],
  };
  await story.small.calm(5_000_000);
  for (const some of [keys, strictKeys]) await runPrograms(story, [claimant], some, 2 * CLAIM.programs);
  await story.pass(CLAIM.changeMs);
  t.deepEqual(leadsAt(claimant).claimed, ['r:']);
  for (const key of strictKeys) t.is(await story.run(other, 'get', key), `${1 + 2 * CLAIM.programs}`);
});

/** Two nodes claim overlapping prefixes at the same time, and release them one after the other. */
async function claimAndRelease(t: ExecutionContext, nodes: number): Promise<string[]> {
  const { story, leadsAt } = await begin(t, nodes);
  const clients = new Pipelines(story, ['q:', 'q:a:'], 1);
  await story.pass(20);
  for (const at of [1, 2]) {
    const [one, other] = [leadsAt(story.node(at)), leadsAt(story.node(at + 1))];
    one.setClaims(['q:']);
    other.setClaims(['q:', 'q:a:']);
    for (const leads of [one, other]) {
      await story.pass(60);
      leads.setClaims([]);
    }
    await story.pass(60);
  }
  return [...(await clients.end()), ...(clients.failures > 0 ? ['failed commands'] : [])];
}

for (const nodes of [3, 5]) {
  test.serial(`pipelines on ${nodes} nodes run once and in order amid overlapping claims and releases`, async (t) => {
    t.deepEqual(await claimAndRelease(t, nodes), []);
  });
}

/** How many appends are lost if the old and the new leader each get one while a claim is on its way. */
async function lostAppends(t: ExecutionContext): Promise<number> {
  const { story, leadsAt } = await begin(t);
  const [first, claimant] = story.machines;
  const keys = Array.from({ length: 8 }, () => story.keyLedBy(first, 'q:'));
  await story.run(first, 'append', story.keyLedBy(first), 'confirms its view');
  story.delay(claimant, first, 150);
  leadsAt(claimant).setClaims(['q:']);
  for (const key of keys) {
    for (const machine of [claimant, first]) story.command(machine, 'append', key, 'x');
    await story.pass(10);
  }
  await story.pass(2_000);
  let lost = 0;
  for (const key of keys) lost += 2 - (await story.run(first, 'get', key)).length;
  return lost;
}

test.serial('a claim that takes effect without a hand-over is detected', async (t) => {
  t.is(await lostAppends(t), 0);
  breaks(t, LeaderSelection.prototype, 'canLead', function (this: LeaderSelection, placement, address) {
    return this.leaderOf(placement, address)?.peer === undefined;
  });
  t.true((await lostAppends(t)) > 0);
});

const FAULTS: Record<string, (story: Story, claimant: Machine) => void> = {
  crashes: (_story, claimant) => claimant.crash('process'),
  stalls: (_story, claimant) => claimant.freeze(2_000_000),
  'is partitioned': (story, claimant) => story.cutOff(claimant),
  restarts(_story, claimant) {
    claimant.crash('process');
    claimant.start();
  },
};

for (const [name, fault] of Object.entries(FAULTS)) {
  test.serial(`a claim ends without loss when its node ${name}`, async (t) => {
    const { story, leadsAt, leadersOf } = await begin(t);
    const clients = new Pipelines(story, ['q:'], 50);
    leadsAt(story.node(1)).setClaims(['q:']);
    await story.pass(300);
    t.is(leadersOf(clients.lists).size, 1);
    fault(story, story.node(1));
    await story.pass(3_000);
    await story.small.calm(1_000_000);
    t.deepEqual(await clients.end(), []);
    t.is(leadersOf(clients.lists).size, 3);
  });
}

test.serial('a node that joins learns the claims', async (t) => {
  const { story, leadsAt, leadersOf } = await begin(t, 3, { isElastic: true });
  const claimant = story.node(1);
  leadsAt(claimant).setClaims(['q:']);
  const clients = new Pipelines(story, ['q:'], 50);
  story.join();
  await story.pass(4_000);
  t.deepEqual(await clients.end(), []);
  t.is(clients.failures, 0);
  for (let at = 0; at < 32; at++) {
    const [key, ...primaries] = story.key('q:');
    t.deepEqual([...leadersOf([key])], [primaries.includes(claimant) ? claimant.id : primaries[0].id]);
  }
});

test.serial('each leader of a large collection compares its rows again after a claim or a release', async (t) => {
  const { story, leadsAt } = await begin(t, 3, { smallElementsMax: 4 });
  const [key, first, claimant, third] = story.key('q:');
  const items = [...'abcdefgh'];
  await story.run(third, 'rpush', key, ...items);
  let comparisons = 0;
  const { syncWithReplicas } = ReplicaSync.prototype;
  breaks(t, ReplicaSync.prototype, 'syncWithReplicas', function (this: ReplicaSync, ...args) {
    comparisons++;
    return syncWithReplicas.apply(this, args);
  });
  for (const [at, leader] of [claimant, first, claimant, first].entries()) {
    comparisons = 0;
    leadsAt(claimant).setClaims(leader === claimant ? ['q:'] : []);
    await story.pass(10);
    t.is(await story.run(leader, 'lpop', key), items.shift() ?? '');
    t.is(await story.run(third, 'rpush', key, `${at}`), `:${items.push(`${at}`)}`);
    t.true(comparisons > 0);
  }
  t.is(await story.run(third, 'lrange', key, '0', '-1'), items.join(' '));
});
