/**
 * Finds out whether this node is much slower than its peers. It queries them only while one of its own delays is long.
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode } from '../../bytes/codecs.js';
import type { World } from '../../ports/world.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { withTimeout } from '../deadline.js';
import type { DelayMeter, WindowSummary } from './delay-meter.js';
import { DELAY_REPORT, type DelayReport, hasDelayAbove, outlierOf, type SlowCause } from './delays.js';
import { ACTIVE_MS, SLOW } from './limits.js';
import { SlowState } from './slow-state.js';

export class SlowDetector {
  /** Whether this node works on a command with very many arguments or keys. */
  hasLongCommand: () => boolean = () => false;
  readonly #state = new SlowState();
  readonly #marginUs: number;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'log'>,
    private readonly meter: Pick<DelayMeter, 'delays' | 'keepActive' | 'onWindow'>,
    peerTimeoutMs: number,
    private readonly onChange: (isSlow: boolean) => void,
  ) {
    this.#marginUs = peerTimeoutMs * 1000 * SLOW.timeoutShare;
    meter.onWindow = (summary) => void this.#review(summary);
  }

  /** Undefined unless this node is slow. */
  get cause(): SlowCause | undefined {
    return this.#state.cause;
  }

  /** Serves `QUERY_KIND.delays`. */
  readonly answer: QueryResponder = (_from, _body, respond) => {
    this.meter.keepActive();
    respond(encode(DELAY_REPORT, { isSlow: this.cause !== undefined, delays: this.meter.delays }));
  };

  async #review(summary: WindowSummary): Promise<void> {
    const { clock, log } = this.world;
    const outlier = hasDelayAbove(summary.delays, this.#marginUs) ? await this.#compare(summary) : undefined;
    const hasChanged = this.#state.record(outlier, clock.monotonicUs() / 1000);
    const { cause } = this;
    if (cause !== undefined) this.meter.keepActive();
    if (!hasChanged) return;
    if (cause === undefined) log.info({}, 'this node is no longer slow');
    else log.warn({ cause, delaysUs: JSON.stringify(summary.delays) }, 'this node is much slower than its peers');
    this.onChange(cause !== undefined);
  }

  async #compare({ delays, cpuShare, peers }: WindowSummary): Promise<SlowCause | undefined> {
    const reports = (await Promise.all(peers.map((peer) => this.#reportOf(peer)))).flatMap((report) => report ?? []);
    // A hot key may slow down whichever node leads it, so only a minority may give up their keys.
    const usable = reports.filter(({ isSlow }) => !isSlow);
    if (this.cause === undefined && 2 * usable.length <= peers.length) return undefined;
    const theirs = usable.map((report) => report.delays);
    const outlier = outlierOf(delays, theirs, this.#marginUs);
    // Each move of leaders would make a long command take all its locks again.
    const isOwnWork = cpuShare >= SLOW.busyCpuShare || this.hasLongCommand();
    return outlier === 'cpu' && isOwnWork ? undefined : outlier;
  }

  /** A node of release 1.1.0 responds with nothing. */
  async #reportOf(peer: Peer): Promise<DelayReport | undefined> {
    const response = await withTimeout(
      this.world.timers,
      ACTIVE_MS,
      queryPeer(peer, QUERY_KIND.delays, Buffer.alloc(0)),
    );
    return typeof response === 'string' ? undefined : tryDecode(() => decode(DELAY_REPORT, response));
  }
}
