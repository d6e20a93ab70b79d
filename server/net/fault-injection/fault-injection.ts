/**
 * Fault injection for cluster tests: `DEBUG PEER-DROP`, `DEBUG STORE-FAIL` and `DEBUG CLOCK-AHEAD`. Inert until one of
 * these commands is used.
 */
import type { Member } from '../../../cluster/membership/membership.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Store } from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { FailingStore } from './failing-store.js';
import type { PeerOutages } from './gated-link.js';
import { GatedTransport, type OutageRegistry } from './gated-transport.js';
import { Outage } from './outage.js';

export type PeerDirection = 'in' | 'out' | 'both';
export type StoreDirection = 'reads' | 'writes' | 'both';

export class FaultInjection implements OutageRegistry {
  readonly noOutages: PeerOutages;
  readonly #timers: Timers;
  readonly #members: () => readonly Member[];
  readonly #byPeer = new Map<NodeId, PeerOutages>();
  readonly #reads: Outage;
  readonly #writes: Outage;
  #clockAheadMs = 0;

  /** `members` lists all nodes, and is used to map link addresses to node ids. */
  constructor(timers: Timers, members: () => readonly Member[]) {
    this.#timers = timers;
    this.#members = members;
    this.noOutages = this.#newOutages();
    this.#reads = new Outage(timers);
    this.#writes = new Outage(timers);
  }

  /** Wraps a clock to apply the offset from `setClock`. */
  clock(inner: Clock): Clock {
    return { nowMs: () => inner.nowMs() + this.#clockAheadMs, monotonicUs: () => inner.monotonicUs() };
  }

  /** Wraps a transport to apply the faults from `dropPeer`. */
  transport(inner: Transport): Transport {
    return new GatedTransport(inner, this.#timers, this);
  }

  /** Wraps a store to apply the faults from `failStore`. */
  store(inner: Store): Store {
    return new FailingStore(inner, this.#timers, this.#reads, this.#writes);
  }

  /** Blocks traffic with `node` in the given direction for `ms`. 0 ends the fault. */
  dropPeer(node: NodeId, direction: PeerDirection, ms: number): void {
    const outages = this.outagesOf(node);
    if (direction !== 'out') outages.in.setDuration(ms);
    if (direction !== 'in') outages.out.setDuration(ms);
  }

  /** Makes store reads, writes or both fail for `ms` milliseconds. 0 clears the fault. */
  failStore(direction: StoreDirection, ms: number): void {
    if (direction !== 'writes') this.#reads.setDuration(ms);
    if (direction !== 'reads') this.#writes.setDuration(ms);
  }

  /** Offsets the wall clock by `aheadMs`, which may be negative. 0 ends the fault. */
  setClock(aheadMs: number): void {
    this.#clockAheadMs = aheadMs;
  }

  nodeAt({ host, port }: PeerAddress): NodeId | undefined {
    return this.#members().find((member) => member.host === host && member.peerPort === port)?.id;
  }

  outagesOf(node: NodeId): PeerOutages {
    let outages = this.#byPeer.get(node);
    if (outages === undefined) {
      outages = this.#newOutages();
      this.#byPeer.set(node, outages);
    }
    return outages;
  }

  #newOutages(): PeerOutages {
    return { in: new Outage(this.#timers), out: new Outage(this.#timers) };
  }
}
