import assert from 'node:assert';
import test from 'ava';
import * as fc from 'fast-check';
import { MasterChoice } from '../../../../server/sentinel/master-choice.js';
import { byMode, SEED } from '../../../run-mode.js';
import { ManualTimers } from '../../cluster/storage/disk/manual-world.js';

const IDS = ['a', 'b', 'c', 'd', 'e'];
const SETTLE_MS = 600;

/** Five nodes whose messages are delayed and reordered. */
class Network {
  readonly unready = new Set<string>();
  /** Every master that a node has named since `settle` began, by node. */
  readonly named = new Map<string, Set<string>>();
  readonly #timers = new ManualTimers();
  readonly #choices = new Map<string, MasterChoice>();
  readonly #handlers = new Map<string, (request: unknown) => unknown>();
  readonly #watchers = new Map<string, (isReachable: boolean) => void>();
  readonly #downLinks = new Set<string>();
  #stalled: string | undefined;
  #counter = 0;

  constructor(private readonly delaysMs: readonly number[]) {
    for (const id of IDS) this.#start(id);
  }

  setLink(from: string, to: string, isUp: boolean): void {
    if (isUp) this.#downLinks.delete(from + to);
    else this.#downLinks.add(from + to);
    this.#watchers.get(from + to)?.(isUp);
  }

  /** The stalled node notices nothing: its own links stay open. */
  setStalled(id: string, isStalled: boolean): void {
    this.#stalled = isStalled ? id : undefined;
    for (const other of IDS) if (other !== id) this.setLink(other, id, !isStalled);
  }

  /** Returns the master that all running nodes name. */
  async settle(): Promise<string> {
    for (const id of IDS) this.named.set(id, new Set());
    for (let ms = 0; ms < SETTLE_MS; ms += 10) await this.#timers.advance(10);
    const masters = [...this.#choices].flatMap(([id, { current }]) => (id === this.#stalled ? [] : current.master));
    assert(masters.every(({ id, isReady }) => isReady && id === masters[0].id));
    return masters[0].id;
  }

  async #deliver(message: unknown): Promise<unknown> {
    const text = JSON.stringify(message);
    await new Promise<void>((done) => this.#timers.after(this.delaysMs[++this.#counter % this.delaysMs.length], done));
    return JSON.parse(text);
  }

  #start(id: string): void {
    const isReachable = (other: string): boolean => !this.#downLinks.has(id + other);
    const others = IDS.filter((other) => other !== id);
    const peers = others.map((other) => ({
      id: other,
      reachable: () => isReachable(other),
      onReachableChange: (watcher: (isReachable: boolean) => void) => this.#watchers.set(id + other, watcher),
    }));
    const query = async (_name: string, request: unknown) => {
      const ask = async (other: string): Promise<[string, unknown]> => [
        other,
        await this.#deliver(this.#handlers.get(other)?.(await this.#deliver(request))),
      ];
      return { responses: new Map(await Promise.all(others.filter(isReachable).map(ask))), unsupported: [] };
    };
    const server = {
      config: { sentinelName: 'mymaster', sentinelPort: 1 },
      timers: { every: (ms: number, run: () => void) => this.#timers.every(ms, () => this.#stalled === id || run()) },
      allNodes: { query, handle: (_name: string, handler: () => unknown) => this.#handlers.set(id, handler) },
      node: {
        isReachable,
        hybridClock: { next: () => ++this.#counter },
        membership: { self: { id }, nodes: () => IDS.map((each) => ({ id: each })) },
        portRegistry: { portsOf: () => ({ plain: 2, tls: 0 }) },
        peers: { values: () => peers, onAdded: (callback: () => void) => peers.forEach(callback) },
      },
    };
    const choice: MasterChoice = new MasterChoice(
      server as unknown as ConstructorParameters<typeof MasterChoice>[0],
      () => !this.unready.has(id),
      () => this.named.get(id)?.add(choice.current.master.id),
    );
    this.#choices.set(id, choice);
  }
}

test('all nodes name one master, which changes only when it stalls or is unready', async (t) => {
  const node = fc.constantFrom(...IDS);
  const faults = fc.array(fc.tuple(fc.constantFrom('stall', 'unready', 'link'), node, node), { minLength: 5 });
  const delays = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 3 });
  const property = fc.property(delays, faults, async (delaysMs, steps) => {
    const network = new Network(delaysMs);
    let master = await network.settle();
    for (const [kind, id, other] of steps) {
      const setFault = (isOn: boolean): void => {
        if (kind === 'stall') network.setStalled(id, isOn);
        else if (kind === 'unready') network.unready[isOn ? 'add' : 'delete'](id);
        else if (id !== other) {
          network.setLink(id, other, !isOn);
          network.setLink(other, id, !isOn);
        }
      };
      setFault(true);
      const next = await network.settle();
      assert.equal(next !== master, kind !== 'link' && id === master);
      master = next;
      setFault(false);
      assert.equal(await network.settle(), master);
      for (const [at, named] of network.named) assert(at === id || [...named].every((each) => each === master));
    }
  });
  await t.notThrowsAsync(fc.assert(property, { seed: SEED, numRuns: byMode(15, 60) }));
});
