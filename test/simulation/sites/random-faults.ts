/**
 * The faults of a random run. Each round has crashes and short cuts at random steps, a cut of days, and then reaping.
 */
import { addTo } from '../../../cluster/bytes/add-to.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Scenario } from '../fixtures/scenario.js';
import type { WideArea } from '../world/wide-area.js';
import { caughtUp, DAY_MS } from './linked-sites.js';
import type { Clients } from './random-clients.js';

export const STEP_MS = 200;
export const STEPS_PER_ROUND = 160;
/** Steps within a round. */
const AT = { lastShortCut: 30, longCut: 85, daysPass: 100, heal: 115, reap: 145 };
const CRASHES_PER_ROUND = 4;
const SHORT_CUTS_PER_ROUND = 2;

export class Faults {
  /** A cut counts only if a site has reported the lag that it must cause. */
  readonly counts = { crashes: 0, shortCuts: 0, longCuts: 0 };
  readonly #due = new Map<number, (() => unknown)[]>();
  /** The counters of every process that each site has had. */
  readonly #counters = new Map<ClusterNode['counters'], Scenario>();
  #step = 0;

  constructor(
    private readonly area: WideArea,
    private readonly clients: Clients,
  ) {}

  /** The rows that each site has reaped, summed over its nodes. */
  get reaped(): number[] {
    this.#collectCounters();
    return this.clients.sites.map((site) =>
      [...this.#counters].reduce((sum, [counters, at]) => sum + (at === site ? counters.reaped_keys : 0), 0),
    );
  }

  async step(): Promise<void> {
    this.#collectCounters();
    if (this.#step % STEPS_PER_ROUND === 0) this.#planRound();
    for (const action of this.#due.get(this.#step) ?? []) await action();
    this.#due.delete(this.#step++);
  }

  /** The reapers' own timers fire only while days pass, when a site is cut off. */
  reap(): Promise<unknown> {
    return Promise.all(this.clients.sites.flatMap(({ machines }) => machines.map(({ node }) => node?.reaper.scan())));
  }

  #collectCounters(): void {
    for (const site of this.clients.sites)
      for (const { node } of site.machines) if (node) this.#counters.set(node.counters, site);
  }

  #after(steps: number, action: () => unknown): void {
    addTo(this.#due, this.#step + steps, action);
  }

  #planRound(): void {
    const { random } = this.clients;
    for (let at = 0; at < CRASHES_PER_ROUND; at++) this.#after(random.below(STEPS_PER_ROUND), () => this.#crash());
    for (let at = 0; at < SHORT_CUTS_PER_ROUND; at++)
      this.#after(random.below(AT.lastShortCut), () => this.#cutForSeconds());
    this.#after(AT.longCut, () => this.#cutForDays());
    if (this.counts.longCuts % 2 === 0) this.#after(AT.reap - 1, () => this.#catchUp());
    this.#after(AT.reap, () => void this.reap());
  }

  /**
   * Every restart begins a new comparison of the sites, which is throttled. With many rows it would never end between
   * two faults. The horizon would then not advance, and no tombstone could be reaped.
   */
  async #catchUp(): Promise<void> {
    const { sites } = this.clients;
    if (sites.every(({ small }) => small.cluster.isFullyConnected())) await caughtUp(...sites);
    else this.#after(1, () => this.#catchUp());
  }

  #crash(): void {
    const { crashes, random, sites } = this.clients;
    const site = random.pick(sites);
    if (!site.small.cluster.isFullyConnected()) {
      this.#after(1, () => this.#crash());
      return;
    }
    const machine = random.pick(site.machines);
    machine.crash('process');
    crashes.push({ site, atMs: site.nowMs });
    this.counts.crashes++;
    this.#after(random.between(1, 20), () => machine.start());
  }

  #cutForSeconds(): void {
    const { random, sites } = this.clients;
    const [site, steps] = [random.pick(sites), random.between(6, AT.longCut - AT.lastShortCut)];
    this.area.cut(site, random.pick(sites.filter((other) => other !== site)), steps * STEP_MS);
    this.#after(steps, () => {
      if (Math.max(...sites.map(lagMs)) >= (steps - 1) * STEP_MS) this.counts.shortCuts++;
    });
  }

  /** Alternately isolates a site, and cuts only one of its links. */
  #cutForDays(): void {
    const { isolations, random, sites } = this.clients;
    const [site, daysMs] = [random.pick(sites), random.between(2, 4) * DAY_MS];
    const others = sites.filter((other) => other !== site);
    const cutMs = daysMs + (AT.heal - AT.longCut) * STEP_MS;
    const isolates = this.counts.longCuts % 2 === 0;
    for (const other of isolates ? others : [random.pick(others)]) this.area.cut(site, other, cutMs);
    if (isolates) isolations.push({ site, startMs: site.nowMs, endMs: site.nowMs + cutMs });
    this.#after(AT.daysPass - AT.longCut, async () => {
      // A request that spans the days would fail, and then excuse almost any result.
      await site.advance(STEP_MS);
      await this.area.skip(daysMs - STEP_MS);
    });
    this.#after(AT.heal - AT.longCut - 1, () => {
      if (Math.max(...sites.map(lagMs)) >= daysMs) this.counts.longCuts++;
    });
  }
}

function lagMs({ machines }: Scenario): number {
  return Math.max(...machines.flatMap(({ node }) => node?.sites?.status() ?? []).map(({ lagOutMs = 0 }) => lagOutMs));
}
