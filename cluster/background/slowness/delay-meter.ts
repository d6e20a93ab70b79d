/** Samples how long this node waits for its CPU, its links and its disk, while it has requests. */

import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Peer } from '../../wire/peer.js';
import type { BackgroundTask } from '../task.js';
import { type Delays, lowerMedian, NO_DELAYS } from './delays.js';
import {
  ACTIVE_MS,
  COMPARED_PEERS_MAX,
  IDLE_PAUSE_MS,
  LEADER_LAG_WEIGHT,
  PROBE_ABOVE_US,
  SAMPLE_PAUSES_MS,
  WINDOW_MS,
} from './limits.js';
import type { SampledStore } from './sampled-store.js';

interface MeterDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly peers: { values(): Iterable<Peer> };
  readonly store: Pick<SampledStore, 'arm' | 'takeDelays'>;
  /** Whether the peer leads all its keys, so that no quorum can avoid it. */
  readonly leads: (peer: Peer) => boolean;
  /** A number that grows with each request. */
  readonly requestCount: () => number;
  /** The CPU time of the process. */
  readonly cpuUs: () => number;
}

export interface WindowSummary {
  readonly delays: Delays;
  /** The CPU time of the process, as a share of one core. */
  readonly cpuShare: number;
  /** The peers whose links were measured. */
  readonly peers: readonly Peer[];
}

interface OpenWindow {
  readonly startedUs: number;
  readonly startCpuUs: number;
  readonly peers: readonly Peer[];
  count: number;
  lateUs: number;
  linkUs: number;
}

export class DelayMeter implements BackgroundTask {
  /** Those of the last window. */
  delays = NO_DELAYS;
  /** Called at each sample, with the time that a message waits for this node or for the peers that it needs. */
  onLag: (lagUs: number) => void = () => undefined;
  onWindow: (summary: WindowSummary) => void = () => undefined;
  /** Undefined while the node is idle. */
  #window: OpenWindow | undefined;
  #timer: Timer | undefined;
  #dueUs = 0;
  #activeUntilUs = 0;
  #requestCount = 0;
  #sampleCount = 0;
  #windowCount = 0;

  constructor(private readonly deps: MeterDependencies) {}

  start(): void {
    this.#schedule(IDLE_PAUSE_MS);
  }

  async stop(): Promise<void> {
    this.#timer?.stop();
  }

  /** Samples for a while even without requests. */
  keepActive(): void {
    this.#activeUntilUs = this.deps.world.clock.monotonicUs() + ACTIVE_MS * 1000;
  }

  #schedule(pauseMs: number): void {
    const { clock, timers } = this.deps.world;
    this.#dueUs = clock.monotonicUs() + pauseMs * 1000;
    this.#timer = timers.after(pauseMs, this.#tick);
  }

  readonly #tick = (): void => {
    const requestCount = this.deps.requestCount();
    if (requestCount !== this.#requestCount) this.keepActive();
    this.#requestCount = requestCount;
    if (this.#dueUs < this.#activeUntilUs) {
      this.#sample(this.deps.world.clock.monotonicUs());
      this.#schedule(SAMPLE_PAUSES_MS[this.#sampleCount++ % SAMPLE_PAUSES_MS.length]);
      return;
    }
    this.#window = undefined;
    this.delays = NO_DELAYS;
    this.onLag(0);
    this.#schedule(IDLE_PAUSE_MS);
  };

  #sample(nowUs: number): void {
    this.#window ??= this.#openWindow(nowUs);
    const window = this.#window;
    const lateUs = Math.max(0, nowUs - this.#dueUs);
    const peers = window.peers.filter((peer) => peer.reachable());
    const links = peers.map((peer) => peer.probe(PROBE_ABOVE_US, nowUs));
    window.count++;
    window.lateUs += lateUs;
    window.linkUs += lowerMedian(links.map((lag) => lag?.roundTripUs ?? 0)) ?? 0;
    this.deps.store.arm();
    // A node without peers has no timeouts to meet.
    const queuedUs = lowerMedian(links.map((lag) => lag?.queuedUs(nowUs) ?? 0));
    // An open PING is ignored here, because one dead leader must not hold up the keys of the others.
    const leadersUs = links.map((lag, at) =>
      lag && this.deps.leads(peers[at]) ? LEADER_LAG_WEIGHT * lag.lastQueuedUs : 0,
    );
    this.onLag(queuedUs === undefined ? 0 : Math.max(lateUs, queuedUs, ...leadersUs));
    if (nowUs - window.startedUs >= WINDOW_MS * 1000) this.#closeWindow(window, nowUs);
  }

  #openWindow(nowUs: number): OpenWindow {
    const all = [...this.deps.peers.values()].filter((peer) => peer.reachable());
    const first = COMPARED_PEERS_MAX * this.#windowCount++;
    const peers = all.slice(0, COMPARED_PEERS_MAX).map((_peer, at) => all[(first + at) % all.length]);
    return { startedUs: nowUs, startCpuUs: this.deps.cpuUs(), peers, count: 0, lateUs: 0, linkUs: 0 };
  }

  #closeWindow({ startedUs, startCpuUs, peers, count, lateUs, linkUs }: OpenWindow, nowUs: number): void {
    const disk = this.deps.store.takeDelays(nowUs);
    this.delays = { cpu: Math.round(lateUs / count), link: Math.round(linkUs / count), ...disk };
    this.#window = this.#openWindow(nowUs);
    const cpuShare = (this.#window.startCpuUs - startCpuUs) / (nowUs - startedUs);
    this.onWindow({ delays: this.delays, cpuShare, peers });
  }
}
