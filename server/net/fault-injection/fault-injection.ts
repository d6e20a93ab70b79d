/**
 * Faults that `DEBUG PEER-DROP`, `DEBUG STORE-FAIL` and `DEBUG CLOCK-AHEAD` cause, for tests of clusters. Without these
 * commands it does nothing.
 */
import type { Member } from '../../../cluster/membership/membership.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Store } from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { FailingStore } from './failing-store.js';
import type { PeerOutages } from './gated-link.js';
import { GatedTransport, type PeerBook } from './gated-transport.js';
import { Outage } from './outage.js';

export type PeerDirection = 'in' | 'out' | 'both';
export type StoreDirection = 'reads' | 'writes' | 'both';

export class FaultInjection implements PeerBook {
  readonly noOutages: PeerOutages;
  readonly #timers: Timers;
  readonly #members: () => readonly Member[];
  readonly #ofPeer = new Map<NodeId, PeerOutages>();
  readonly #reads: Outage;
  readonly #writes: Outage;
  #clockAheadMs = 0;

  /** `members`: all nodes. Their addresses tell which link belongs to which node. */
  constructor(timers: Timers, members: () => readonly Member[]) {
    this.#timers = timers;
    this.#members = members;
    this.noOutages = this.#newOutages();
    this.#reads = new Outage(timers);
    this.#writes = new Outage(timers);
  }

  /** The inner clock, with its wall clock as `setClock` sets it. */
  clock(inner: Clock): Clock {
    return { nowMs: () => inner.nowMs() + this.#clockAheadMs, monotonicUs: () => inner.monotonicUs() };
  }

  /** The inner transport with the faults of `dropPeer`. */
  transport(inner: Transport): Transport {
    return new GatedTransport(inner, this.#timers, this);
  }

  /** The inner store with the faults of `failStore`. */
  store(inner: Store): Store {
    return new FailingStore(inner, this.#timers, this.#reads, this.#writes);
  }

  /** For `ms`, nothing passes in that direction between this node and `node`. 0 ends the fault. */
  dropPeer(node: NodeId, direction: PeerDirection, ms: number): void {
    const outages = this.outagesOf(node);
    if (direction !== 'out') outages.in.last(ms);
    if (direction !== 'in') outages.out.last(ms);
  }

  /** For `ms`, reads or writes of the store fail. 0 ends the fault. */
  failStore(direction: StoreDirection, ms: number): void {
    if (direction !== 'writes') this.#reads.last(ms);
    if (direction !== 'reads') this.#writes.last(ms);
  }

  /** Sets the wall clock so far ahead of the inner one, or behind. 0 sets it right. */
  setClock(aheadMs: number): void {
    this.#clockAheadMs = aheadMs;
  }

  nodeAt({ host, port }: PeerAddress): NodeId | undefined {
    return this.#members().find((member) => member.host === host && member.peerPort === port)?.id;
  }

  outagesOf(node: NodeId): PeerOutages {
    let outages = this.#ofPeer.get(node);
    if (outages === undefined) {
      outages = this.#newOutages();
      this.#ofPeer.set(node, outages);
    }
    return outages;
  }

  #newOutages(): PeerOutages {
    return { in: new Outage(this.#timers), out: new Outage(this.#timers) };
  }
}
