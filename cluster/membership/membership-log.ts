/**
 * The membership log, a grow-only set of events. Logs merge by union, so the order and repetition of deliveries do not
 * matter. Of several events with the same dot, the first is kept.
 */
import { createHash } from 'node:crypto';
import type { NodeId } from '../ring/ring.js';
import { compareDots, DOT_BYTES, dotText, type EventId, type MembershipEvent, writeDot } from './event.js';
import { EVENTS_MAX } from './limits.js';
import type { Member } from './membership.js';

export const DIGEST_BYTES = 8;
export const FOUNDERS_ID_BYTES = 20;

const NO_FOUNDERS = Buffer.alloc(FOUNDERS_ID_BYTES);

export class MembershipLog {
  readonly #byDot = new Map<string, MembershipEvent>();
  /** Sorted by dot. */
  readonly #events: MembershipEvent[] = [];
  /** XOR of a hash of each dot, so that the order does not matter. */
  readonly #digest = Buffer.alloc(DIGEST_BYTES);
  #lastCounter = 0;
  #foundersId: Buffer | undefined;

  /** All events, in the order of their dots. */
  get events(): readonly MembershipEvent[] {
    return this.#events;
  }

  /** The highest counter of any event. */
  get lastCounter(): number {
    return this.#lastCounter;
  }

  /** Whether the log has reached `EVENTS_MAX`. The logs of different nodes may then diverge. */
  get isFull(): boolean {
    return this.#events.length >= EVENTS_MAX;
  }

  get(dot: EventId): MembershipEvent | undefined {
    return this.#byDot.get(dotText(dot));
  }

  /** Adds an event and returns its index. Returns undefined if it is a duplicate or the log is full. */
  add(event: MembershipEvent): number | undefined {
    const name = dotText(event.dot);
    if (this.#byDot.has(name) || this.#events.length >= EVENTS_MAX) return undefined;
    this.#byDot.set(name, event);
    const index = this.#insertionIndex(event.dot);
    this.#events.splice(index, 0, event);
    this.#lastCounter = Math.max(this.#lastCounter, event.dot.counter);
    xorInto(this.#digest, hashOfDot(event.dot));
    if (event.content?.kind === 'found') this.#foundersId = undefined;
    return index;
  }

  /** A digest that is practically certain to differ if the events do. */
  get digest(): Buffer {
    return this.#digest;
  }

  #insertionIndex(dot: EventId): number {
    let low = 0;
    let high = this.#events.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const there = this.#events[middle];
      if (there !== undefined && compareDots(there.dot, dot) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Identifies the founders, and so the cluster. It never changes. */
  get foundersId(): Buffer {
    this.#foundersId ??= foundersIdOf(this.#events);
    return this.#foundersId;
  }
}

/** The nodes that founded the cluster, in the order of their ids. */
export function foundersOf(events: readonly MembershipEvent[]): Member[] {
  return events
    .flatMap(({ content }) => (content?.kind === 'found' ? [content.member] : []))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * SHA-1 of everything that determines the founders' ring, or all zeros without founders. Client ports are excluded,
 * because they may differ between the nodes' peer lists.
 */
export function foundersIdOf(events: readonly MembershipEvent[]): Buffer {
  const founders = foundersOf(events);
  if (founders.length === 0) return NO_FOUNDERS;
  const hash = createHash('sha1');
  for (const { id, zone, weight } of founders) hash.update(`${id} ${weight} ${zone}\n`);
  return hash.digest();
}

/** Returns the id of a founding event. It is deterministic, so all nodes compute the same id. */
export function foundingDot(id: NodeId): EventId {
  return { counter: 0, incarnation: id.slice(0, 12) };
}

export function xorInto(sum: Buffer, term: Buffer): void {
  for (let at = 0; at < sum.length; at++) sum[at] = (sum[at] ?? 0) ^ (term[at] ?? 0);
}

function hashOfDot(dot: EventId): Buffer {
  const bytes = Buffer.alloc(DOT_BYTES);
  writeDot(bytes, 0, dot);
  return createHash('sha1').update(bytes).digest().subarray(0, DIGEST_BYTES);
}
