/**
 * Two sides write Bloom filters and count-min sketches, delete them and let them expire, while they are cut off from
 * each other and nodes crash.
 */

import type { Scenario } from '../fixtures/scenario.js';
import type { SimulationOptions, SimulationResult } from '../random/simulation.js';
import { Prng } from '../world/prng.js';
import { Clients } from './clients.js';
import { Filter, GrowingFilter, type Model, Sketch } from './models.js';
import { FATES } from './removals.js';
import { oneCluster, twoSites, until, type World, type WorldOptions } from './worlds.js';

const WORLDS: readonly ((options: WorldOptions) => Promise<World>)[] = [
  oneCluster,
  (options) => twoSites([1, 1], options),
  (options) => twoSites([3, 1], options),
  (options) => twoSites([1, 1], options),
];
/** One row until its bytes are too many, converted on the way, or always a row per element. */
const SMALL_ELEMENTS_MAX = [512, 6, 0];
/** This many consecutive seeds cover every world with every size. */
export const VARIANTS = WORLDS.length * SMALL_ELEMENTS_MAX.length;

export async function simulateSketches({
  seed,
  print,
}: Pick<SimulationOptions, 'seed' | 'print'>): Promise<SimulationResult> {
  const smallElementsMax = SMALL_ELEMENTS_MAX[seed % SMALL_ELEMENTS_MAX.length];
  const world = await WORLDS[seed % WORLDS.length]({ seed, smallElementsMax, print });
  const clients = new Clients(world, new Prng(seed).fork());
  await new Run(world, clients).run().catch((error: unknown) => clients.violations.push(`failure: ${error}`));
  world.release();
  const { scheduler, trace } = world.sides[0].scenario.small;
  return {
    seed,
    violations: [
      ...new Set([...world.sides.flatMap(({ scenario }) => scenario.small.violations), ...clients.violations]),
    ],
    traceHash: trace.hash,
    events: scheduler.executed,
    simulatedMs: scheduler.nowUs / 1_000,
    summary: `${clients.timeline.acknowledged} requests were acknowledged`,
    recent: trace.recent(),
  };
}

class Run {
  readonly #models: readonly Model[];
  /** Any of them drives the shared scheduler. */
  readonly #scenario: Scenario;

  constructor(
    private readonly world: World,
    private readonly clients: Clients,
  ) {
    this.#scenario = world.sides[0].scenario;
    this.#models = [
      ...FATES.flatMap((fate) => [
        new Filter(clients, `filter:${fate}`, fate),
        new Sketch(clients, `sketch:${fate}`, fate),
      ]),
      new GrowingFilter(clients, 'filter:growing'),
    ];
  }

  async run(): Promise<void> {
    const { clients, world } = this;
    const { random, timeline } = clients;
    for (const model of this.#models) model.prepare();
    await this.#sync();
    for (let rounds = random.pick([1, 1, 1, 2]); rounds > 0 && clients.violations.length === 0; rounds--) {
      await this.#write(random.between(0, 4), true);
      if (random.chance(0.8)) {
        world.cut(random);
        const knownMs = this.#scenario.nowMs + world.detectionMs;
        await this.#write(random.between(0, 2), false);
        await this.#scenario.advance(Math.max(0, knownMs - this.#scenario.nowMs));
        timeline.cut(this.#scenario.nowMs);
        await this.#write(random.between(2, 8), world.linkMs !== undefined);
        timeline.healed(this.#scenario.nowMs);
        await world.heal(random);
      }
      // These race with the rows that are catching up.
      await this.#write(random.between(0, 6), false);
      world.release();
      await this.#sync();
      for (const side of world.sides.keys()) for (const model of this.#models) model.check(side, true);
      await this.#drain();
    }
  }

  async #write(steps: number, mayCrash: boolean): Promise<void> {
    const { random } = this.clients;
    for (let step = 0; step < steps; step++) {
      for (const model of this.#models) {
        for (const side of this.world.sides.keys()) {
          if (random.chance(0.7)) model.write(side);
          if (random.chance(0.1)) model.check(side, false);
        }
      }
      await this.#scenario.advance(random.pick([1, 3, 20, 60, 250]));
      if (mayCrash && random.chance(0.06)) this.#crash();
    }
  }

  /** One node of a cluster at a time, so that the others have every acknowledged write. */
  #crash(): void {
    const { random } = this.clients;
    const { scenario } = random.pick(this.world.sides);
    if (!scenario.small.cluster.isFullyConnected()) return;
    const machine = random.pick(scenario.machines);
    machine.crash('process');
    void scenario.sleep(random.between(1, 500)).then(() => machine.start());
  }

  async #sync(): Promise<void> {
    await this.#drain();
    const upToMs = this.#scenario.nowMs;
    await this.world.sync();
    this.clients.timeline.synced(upToMs, this.#scenario.nowMs);
  }

  #drain(): Promise<void> {
    return until(this.#scenario, 'the requests to end', () => this.clients.inFlight === 0);
  }
}
