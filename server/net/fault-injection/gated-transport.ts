import type { Timers } from '../../../cluster/ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../../../cluster/ports/transport.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { FRAME_HEADER_BYTES } from '../../../cluster/wire/frames.js';
import { greetingNodeId } from '../../../cluster/wire/handshake.js';
import { GatedLink, type PeerOutages } from './gated-link.js';

/** Maps addresses to nodes, and nodes to their injected outages. */
export interface OutageRegistry {
  /** Undefined if the node is not known. */
  nodeAt(address: PeerAddress): NodeId | undefined;
  outagesOf(node: NodeId): PeerOutages;
  /** A never-active placeholder, used for unknown nodes. */
  readonly noOutages: PeerOutages;
}

/** A transport whose links to and from individual nodes can be temporarily blocked. */
export class GatedTransport implements Transport {
  readonly #inner: Transport;
  readonly #timers: Pick<Timers, 'endOfTick'>;
  readonly #registry: OutageRegistry;

  constructor(inner: Transport, timers: Pick<Timers, 'endOfTick'>, registry: OutageRegistry) {
    this.#inner = inner;
    this.#timers = timers;
    this.#registry = registry;
  }

  dial(address: PeerAddress, events: LinkEvents): Link {
    const outages = this.#outagesAt(address);
    const link = new GatedLink(`${address.host}:${address.port}`, this.#timers, outages);
    link.watch(events);
    // A node dials its first links just before its members become known here.
    if (outages === this.#registry.noOutages) this.#timers.endOfTick(() => link.setOutages(this.#outagesAt(address)));
    link.dialWhenPossible(() => this.#inner.dial(address, link));
    return link;
  }

  #outagesAt(address: PeerAddress): PeerOutages {
    const node = this.#registry.nodeAt(address);
    return node === undefined ? this.#registry.noOutages : this.#registry.outagesOf(node);
  }

  listen(address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener> {
    return this.#inner.listen(address, (inner) => {
      const link = new GatedLink(inner.remoteAddress, this.#timers, this.#registry.noOutages);
      link.attach(inner);
      link.watch(accept(link));
      return new GreetingSniffer(link, this.#registry);
    });
  }
}

/**
 * Identifies the dialling node from the greeting on an accepted link. The greeting is sent in one write, so it is in
 * the first chunk.
 */
class GreetingSniffer implements LinkEvents {
  readonly #link: GatedLink;
  readonly #registry: OutageRegistry;
  #hasSeenGreeting = false;

  constructor(link: GatedLink, registry: OutageRegistry) {
    this.#link = link;
    this.#registry = registry;
  }

  opened(): void {
    this.#link.opened();
  }

  received(chunk: Buffer): void {
    if (!this.#hasSeenGreeting) {
      this.#hasSeenGreeting = true;
      const node = greetingNodeId(chunk.subarray(FRAME_HEADER_BYTES));
      if (node !== undefined) this.#link.setOutages(this.#registry.outagesOf(node));
    }
    this.#link.received(chunk);
  }

  closed(reason: string): void {
    this.#link.closed(reason);
  }
}
