/** Several clusters, called sites, that share simulated time and a network with long delays between them. */
import type { SiteOptions } from '../../../cluster/sites/site-node.js';
import { Scenario } from '../fixtures/scenario.js';
import type { SmallClusterOptions } from '../fixtures/small-cluster.js';
import { GENTLE } from '../random/random-config.js';
import { Network } from './network.js';
import { Prng } from './prng.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

export const ROUND_TRIP_MS = { min: 50, max: 200 };

export type SiteSetup = Partial<SmallClusterOptions> & { readonly link?: Partial<SiteOptions> };

export class WideArea {
  readonly network: Network;
  readonly #random: Prng;
  readonly #sites = new Map<string, Scenario>();

  constructor(seed: number, print?: (line: string) => void) {
    const scheduler = new Scheduler();
    this.#random = new Prng(seed);
    this.network = new Network(
      scheduler,
      this.#random.fork(),
      GENTLE.networkProfile,
      new Trace(() => scheduler.nowUs, print),
    );
  }

  /** Starts a site at a random distance from each of the others. */
  async add(name: string, { keyspaces, nodes = 3, link, ...options }: SiteSetup = {}): Promise<Scenario> {
    const { network } = this;
    for (const other of this.#sites.keys()) {
      network.setDistance(name, other, (this.#random.between(ROUND_TRIP_MS.min, ROUND_TRIP_MS.max) * 1_000) / 2);
    }
    const site = await Scenario.begin(keyspaces, nodes, {
      ...options,
      random: this.#random.fork(),
      site: { name, network, link },
    });
    this.#sites.set(name, site);
    return site;
  }

  /** Silently drops all traffic between the current machines of two sites. Open connections never recover. */
  cut(site: Scenario, other: Scenario, forMs: number): void {
    for (const { host } of site.machines) {
      for (const remote of other.machines) {
        this.network.drop(host, remote.host, forMs * 1_000);
        this.network.drop(remote.host, host, forMs * 1_000);
      }
    }
  }

  /** Lets a long time pass with all nodes frozen, because simulating the timers of a day would take too long. */
  skip(ms: number): Promise<void> {
    const { scheduler } = this.network;
    for (const { machines } of this.#sites.values()) for (const machine of machines) machine.freeze(ms * 1_000);
    return scheduler.run(scheduler.nowUs + ms * 1_000);
  }
}
