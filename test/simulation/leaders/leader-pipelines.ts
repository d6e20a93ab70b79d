/** A cluster whose leaders a test can see, and clients that detect two leaders of one key. */
import type { ExecutionContext } from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { LeaderSelection } from '../../../cluster/quorum/eligibility/leader-selection.js';
import { Connection } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

export const LOGGED = { ...ROW, durability: 'log' } as const;
const PIPELINE = 3;

export async function begin(
  t: ExecutionContext,
  nodes = 3,
  options: Parameters<typeof Scenario.begin>[2] = {},
  keyspaces: readonly KeyspaceRow[] = [LOGGED],
) {
  t.timeout(TEST_TIMEOUT_MS);
  const byNode = new Map<unknown, LeaderSelection>();
  const { start } = LeaderSelection.prototype;
  stubMethod(t, LeaderSelection.prototype, 'start', function (this: LeaderSelection, ...args) {
    byNode.set(Reflect.get(this, 'deps').self, this);
    start.apply(this, args);
  });
  const scenario = await Scenario.begin(keyspaces, nodes, { jitterUs: 2_000, ...options });
  const selectionAt = ({ id }: Machine) => byNode.get(id) as LeaderSelection;
  /** The leaders of the keys, in the views of all running nodes. */
  const leadersOf = (keys: readonly string[]) =>
    new Set(
      scenario.machines.flatMap((machine) =>
        keys.flatMap((key) => {
          const { node } = machine;
          if (node === undefined) return [];
          const address = node.openSession().addressOf(DB, Buffer.from(key));
          return selectionAt(machine).leaderOf(node.routes.placement(address.partition, ROW.n), address)?.id;
        }),
      ),
    );
  return { scenario, leadersAt: selectionAt, leadersOf };
}

/** Returns one key led by each node. */
export function keysOf(scenario: Scenario, prefix: string): string[] {
  return scenario.machines.map((machine) => scenario.keyLedBy(machine, prefix));
}

/** A client at each node sends pipelines of `RPUSH` and `INCRBY` to the same keys. */
export class Pipelines {
  failures = 0;
  readonly lists: readonly string[];
  readonly #counters: readonly string[];
  readonly #sent: { key: string; client: Machine; item: string; reply?: string }[] = [];

  constructor(
    private readonly scenario: Scenario,
    prefixes: readonly string[],
    private readonly pauseMs: number,
  ) {
    this.lists = prefixes.flatMap((prefix) => keysOf(scenario, prefix));
    this.#counters = prefixes.flatMap((prefix) => keysOf(scenario, prefix));
    for (const machine of scenario.machines) this.#send(machine);
  }

  /** Stops the clients and returns the violations: results that are impossible with a single leader per key. */
  async end(): Promise<string[]> {
    const { scenario } = this;
    await scenario.small.runFor(0);
    await scenario.small.recover(2_000_000);
    const wrong = [...scenario.small.violations];
    for (const key of [...this.lists, ...this.#counters]) {
      const sent = this.#sent.filter((each) => each.key === key);
      const done = sent.filter(({ reply }) => reply !== undefined);
      if (done.length < sent.length / 4) wrong.push(`${key}: little progress`);
      if (new Set(done.map(({ reply }) => reply)).size < done.length) wrong.push(`${key}: equal replies`);
      if (this.#counters.includes(key)) {
        const sum = Number(await scenario.run(scenario.node(2), 'get', key));
        if (!(sum >= done.length && sum <= sent.length)) wrong.push(`${key}: wrong sum`);
        continue;
      }
      const held = (await scenario.run(scenario.node(2), 'lrange', key, '0', '-1')).split(' ');
      for (const machine of scenario.machines) {
        const own = new Set(done.filter(({ client }) => client === machine).map(({ item }) => item));
        if (held.filter((item) => own.has(item)).join() !== [...own].join()) wrong.push(`${key}: wrong items`);
      }
    }
    return wrong;
  }

  #send(client: Machine): void {
    const { small } = this.scenario;
    if (small.isOver) return;
    const next = () => void this.scenario.sleep(this.pauseMs).then(() => this.#send(client));
    const keys = Array.from({ length: PIPELINE }, () => [...this.lists, ...this.#counters]).flat();
    let left = keys.length;
    const isUp = small.atNode<true>(
      client,
      (node, answer) => {
        const connection = new Connection(node);
        for (const key of keys) {
          const at = this.#sent.length;
          this.#sent.push({ key, client, item: `${at}` });
          const words = this.lists.includes(key) ? ['rpush', key, `${at}`] : ['incrby', key, '1'];
          void connection.send(words).then((reply) => {
            if (isFailure(reply)) this.failures++;
            else this.#sent[at].reply = reply;
            if (--left === 0) answer(true);
          });
        }
      },
      next,
    );
    if (!isUp) next();
  }
}
