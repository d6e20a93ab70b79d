/**
 * Asks the other nodes for their clocks, and tells them this one's: the time of counters goes by the node that is the furthest, the wall
 * clock by the median.
 */

import type { BackgroundTask } from '../../background/task.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import type { Peers } from '../peers.js';
import { decodeClocks, decodeTime, encodeClocks, encodeTime } from './clock-message.js';
import { ASKED_A_ROUND, LOG_AGAIN_US, LOOK_MS, ROUND_MS } from './limits.js';
import type { ClockVerdict, WallClock } from './wall-clock.js';

export class ClockRounds implements BackgroundTask {
  #timers: readonly Timer[] = [];
  #turn = 0;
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
        if (reachable) void this.#ask(peer);
      });
    });
    peers.onRemoved(({ id }) => wall.forget(id));
  }

  start(): void {
    const { timers } = this.world;
    this.#timers = [timers.every(LOOK_MS, () => this.#look()), timers.every(ROUND_MS, () => this.#round())];
  }

  stop(): Promise<void> {
    for (const timer of this.#timers) timer.stop();
    return Promise.resolve();
  }

  /** Answers `QUERY_KIND.clock`. */
  readonly answer: AnswerQuery = (_from, body, answer) => {
    const told = decodeTime(body);
    // A node that is about to open has no time yet.
    if (told !== undefined && told.us > 0) this.hybridClock.follow(told.us, told.leaps);
    answer(encodeClocks(this.wall.machineMs(), this.hybridClock));
  };

  #round(): void {
    const peers = [...this.peers.values()].filter((peer) => peer.reachable());
    for (let asked = 0; asked < Math.min(ASKED_A_ROUND, peers.length); asked++) {
      this.#turn = (this.#turn + 1) % peers.length;
      const peer = peers[this.#turn];
      if (peer !== undefined) void this.#ask(peer);
    }
  }

  async #ask(peer: Peer): Promise<void> {
    const askedUs = this.wall.monotonicUs();
    const answer = await ask(peer, QUERY_KIND.clock, encodeTime(this.hybridClock));
    const told = typeof answer === 'string' ? undefined : decodeClocks(answer);
    if (told === undefined) return;
    this.hybridClock.follow(told.us, told.leaps);
    this.wall.heard(peer.id, told.wallUs, askedUs);
    this.#report();
  }

  #look(): void {
    this.wall.look();
    this.#report();
  }

  /** A line for each change of the verdict, and one now and then while the clock is not right. */
  #report(): void {
    const { machineAheadMs, verdict } = this.wall;
    const nowUs = this.wall.monotonicUs();
    if (verdict === this.#logged && (verdict === 'right' || nowUs - this.#loggedUs < LOG_AGAIN_US)) return;
    this.#logged = verdict;
    this.#loggedUs = nowUs;
    const { log } = this.world;
    if (verdict === 'right') log.info({}, "this machine's clock is right again");
    else if (verdict === 'wrong') {
      log.error({ aheadMs: machineAheadMs }, "this machine's clock is wrong: the node goes by those of the others");
    } else {
      const aheadMs = [...this.peers.values()].map(({ id }) => this.wall.aheadMs(id) ?? '').join(' ');
      log.error({ aheadMs }, 'the clocks of the nodes differ, and no majority says the same: expiry may be off');
    }
  }
}
