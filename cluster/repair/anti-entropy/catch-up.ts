/**
 * A node that was away may lack what was acknowledged meanwhile. It has missed nothing any more once it has taken the hints of, and compared its rows
 * with, all nodes of the ring but W - 1: each acknowledged write is on W of them.
 */

import { Pause } from '../../background/pause.js';
import type { BackgroundTask } from '../../background/task.js';
import type { Timers } from '../../ports/timers.js';
import type { Leads } from '../../quorum/eligibility/leads.js';
import { ASK_OWED } from '../../quorum/eligibility/leads-message.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { CATCH_UP_AGAIN_MS } from './limits.js';

interface CatchUpParts {
  readonly timers: Timers;
  readonly leads: Leads;
  readonly others: { values(): Iterable<Peer> };
  readonly memberCount: () => number;
  /** The lowest W of more than 1 that a keyspace has. */
  readonly writersMin: number;
  /** Compares all rows that this node and another one share, and repairs what differs. Resolves to whether they are the same now. */
  readonly compare: (peer: Peer) => Promise<boolean>;
}

export class CatchUp implements BackgroundTask {
  readonly #pause: Pause;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(private readonly around: CatchUpParts) {
    this.#pause = new Pause(around.timers);
  }

  start(): void {
    this.around.leads.onComingIn(() => this.#begin());
    this.#begin();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pause.stop();
    await this.#running;
  }

  #begin(): void {
    if (this.#isStopped) return;
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  async #run(): Promise<void> {
    const { leads } = this.around;
    let caughtUp: number | undefined;
    // It may be out by then, and begins anew when it comes in again.
    while (leads.lastIn !== caughtUp && !this.#isStopped) {
      const since = leads.lastIn;
      if (!(await this.#hasMetEnough(since))) continue;
      leads.becameWhole(since);
      caughtUp = since;
    }
  }

  /** False: this node was out again meanwhile, or it stops. */
  async #hasMetEnough(since: number): Promise<boolean> {
    const { leads, memberCount, others, writersMin } = this.around;
    const met = new Set<NodeId>();
    while (leads.lastIn === since) {
      for (const peer of others.values()) {
        if (peer.reachable() && !met.has(peer.id) && (await this.#meets(peer))) met.add(peer.id);
        if (this.#isStopped || leads.lastIn !== since) return false;
      }
      if (met.size + 1 >= memberCount() - writersMin + 1) return true;
      if (!(await this.#pause.sleep(CATCH_UP_AGAIN_MS))) return false;
    }
    return false;
  }

  async #meets(peer: Peer): Promise<boolean> {
    const owed = await ask(peer, QUERY_KIND.leads, ASK_OWED);
    if (typeof owed === 'string' || owed.length !== 4 || owed.readUInt32LE(0) > 0) return false;
    return this.around.compare(peer);
  }
}
