/**
 * Periodically exchanges clock readings with peers. The hybrid clock follows the node that is furthest ahead, and the
 * wall clock follows the median.
 */

import type { BackgroundTask } from '../../background/task.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import type { Peers } from '../peers.js';
import { decodeClocks, decodeTime, encodeClocks, encodeTime } from './clock-message.js';
import { CHECK_MS, LOG_PERIOD_US, PEERS_PER_ROUND, ROUND_MS } from './limits.js';
import type { ClockVerdict, WallClock } from './wall-clock.js';

export class ClockSync implements BackgroundTask {
  #timers: readonly Timer[] = [];
  #cursor = 0;
  #logged: ClockVerdict = 'right';
  #loggedUs = 0;

  constructor(
    private readonly world: Pick<World, 'timers' | 'log'>,
    private readonly wall: WallClock,
    private readonly hybridClock: HybridClock,
    private readonly peers: Peers,
  ) {
    peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (reachable) void this.#query(peer);
      });
    });
    peers.onRemoved(({ id }) => wall.removePeer(id));
  }

  start(): void {
    const { timers } = this.world;
    this.#timers = [timers.every(CHECK_MS, () => this.#check()), timers.every(ROUND_MS, () => this.#round())];
  }

  stop(): Promise<void> {
    for (const timer of this.#timers) timer.stop();
    return Promise.resolve();
  }

  /** Handles `QUERY_KIND.clock`. */
  readonly respond: QueryResponder = (_from, body, reply) => {
    const reported = decodeTime(body);
    // A node that is still starting sends 0.
    if (reported !== undefined && reported.us > 0) this.hybridClock.follow(reported.us, reported.leaps);
    reply(encodeClocks(this.wall.machineMs(), this.hybridClock));
  };

  #round(): void {
    const peers = [...this.peers.values()].filter((peer) => peer.reachable());
    for (let sent = 0; sent < Math.min(PEERS_PER_ROUND, peers.length); sent++) {
      this.#cursor = (this.#cursor + 1) % peers.length;
      const peer = peers[this.#cursor];
      if (peer !== undefined) void this.#query(peer);
    }
  }

  async #query(peer: Peer): Promise<void> {
    const sentUs = this.wall.monotonicUs();
    const reply = await queryPeer(peer, QUERY_KIND.clock, encodeTime(this.hybridClock));
    const reported = typeof reply === 'string' ? undefined : decodeClocks(reply);
    if (reported === undefined) return;
    this.hybridClock.follow(reported.us, reported.leaps);
    this.wall.addSample(peer.id, reported.wallUs, sentUs);
    this.#report();
  }

  #check(): void {
    this.wall.check();
    this.#report();
  }

  /** Logs each change of the verdict, and repeats the message periodically until the clock is right. */
  #report(): void {
    const { machineAheadMs, verdict } = this.wall;
    const nowUs = this.wall.monotonicUs();
    if (verdict === this.#logged && (verdict === 'right' || nowUs - this.#loggedUs < LOG_PERIOD_US)) return;
    this.#logged = verdict;
    this.#loggedUs = nowUs;
    const { log } = this.world;
    if (verdict === 'right') log.info({}, "this machine's clock is right again");
    else if (verdict === 'wrong') {
      log.error(
        { aheadMs: machineAheadMs },
        "this machine's clock is wrong: using the time of the other nodes instead",
      );
    } else {
      const aheadMs = [...this.peers.values()].map(({ id }) => this.wall.aheadMs(id) ?? '').join(' ');
      log.error({ aheadMs }, 'the clocks of the nodes differ, and no majority agrees: expiry times may be wrong');
    }
  }
}
