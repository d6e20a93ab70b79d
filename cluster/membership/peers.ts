import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import type { Member, Membership } from './membership.js';

/** The links to the other nodes. All parts of the node use this, and keep no lists of their own. */
export interface PeerSet {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
  /** Calls `callback` for each existing link, and for each new link before it is dialled. */
  onAdded(callback: (peer: Peer) => void): void;
  /** Calls `callback` for each removed link. By then, `get` returns undefined or the replacement link for that node. */
  onRemoved(callback: (peer: Peer) => void): void;
}

/** Keeps a link to each other node of the membership. */
export class Peers implements PeerSet {
  readonly #membership: Membership;
  readonly #make: (member: Member) => Peer;
  readonly #byId = new Map<NodeId, Peer>();
  readonly #added: ((peer: Peer) => void)[] = [];
  readonly #removed: ((peer: Peer) => void)[] = [];
  #started = false;

  /**
   * Must be constructed before any membership listener that looks up links. `make` creates a link without dialling it.
   */
  constructor(membership: Membership, make: (member: Member) => Peer) {
    this.#membership = membership;
    this.#make = make;
    membership.onChange(() => this.#syncLinks());
    this.#syncLinks();
  }

  get(id: NodeId): Peer | undefined {
    return this.#byId.get(id);
  }

  values(): Iterable<Peer> {
    return this.#byId.values();
  }

  onAdded(callback: (peer: Peer) => void): void {
    this.#added.push(callback);
    for (const peer of this.#byId.values()) callback(peer);
  }

  onRemoved(callback: (peer: Peer) => void): void {
    this.#removed.push(callback);
  }

  /** Connects to all peers, and to any that are added later. */
  start(): void {
    this.#started = true;
    for (const peer of this.#byId.values()) peer.start();
  }

  /** Closes all links and stops reconnecting. */
  stop(): void {
    this.#started = false;
    for (const peer of this.#byId.values()) peer.stop();
  }

  #syncLinks(): void {
    const members = this.#membership.nodes().filter(({ id }) => id !== this.#membership.self.id);
    const memberOf = new Map(members.map((member) => [member.id, member]));
    const removed = [...this.#byId.values()].filter((peer) => !isAt(peer, memberOf.get(peer.id)));
    for (const { id } of removed) this.#byId.delete(id);
    const added = members.filter(({ id }) => !this.#byId.has(id)).map((member) => this.#make(member));
    for (const peer of added) this.#byId.set(peer.id, peer);
    for (const peer of removed) {
      peer.stop();
      for (const callback of this.#removed) callback(peer);
    }
    for (const peer of added) {
      for (const callback of this.#added) callback(peer);
      if (this.#started) peer.start();
    }
  }
}

/** Whether the link still points to the member's address. */
function isAt({ address }: Peer, member: Member | undefined): boolean {
  return member !== undefined && address.host === member.host && address.port === member.peerPort;
}
