/**
 * Emits one expiry event per key across the cluster. A confirmed expiry (`expiry-referrals.ts`) is reported to the
 * *notifier*: the first reachable node in the preference list that was already up when the key expired. A node that has
 * just returned is skipped, because it may lack the key or have a stale version.
 */

import { InFlight } from '../../background/in-flight.js';
import { addTo } from '../../bytes/add-to.js';
import { readFields } from '../../bytes/byte-fields.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import { encode, fieldsOf, restOf, TEXT, U8, U64 } from '../../bytes/codecs.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable } from '../../placement/target.js';
import type { World } from '../../ports/world.js';
import { type Address, isElement } from '../../ring/address.js';
import type { Partitioner } from '../../ring/partitioner.js';
import type { NodeId } from '../../ring/ring.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { EXPIRED_NOTIFIED_MAX, EXPIRED_REPORT_BYTES } from './limits.js';

export interface ExpiredKey {
  readonly address: Address;
  readonly expiryMs: number;
}

type Listener = (address: Address) => void;

const KEYS = restOf(fieldsOf({ db: U8, expiryMs: U64, key: TEXT }));
const TAKEN = Buffer.of(1);
const NOT_TAKEN = Buffer.alloc(0);

export class ExpiryNotifier {
  /** Called for each expiry that this node announces. */
  onAnnounced: (key: ExpiredKey) => void = () => undefined;
  readonly reports = new InFlight();
  /** When each peer last became reachable, in Unix ms. For this node: when it had connected to its first peers. */
  readonly #sinceMs = new Map<NodeId, number>();
  /** Recently announced expiries, oldest first, for deduplication. */
  readonly #notified = new Set<string>();
  #pending: ExpiredKey[] = [];
  #listener: Listener | undefined;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly peers: PeerSet,
    private readonly routes: Pick<Routes, 'placement' | 'partitioner'>,
    private readonly keyspaces: Pick<Keyspaces, 'ofRow'>,
    private readonly selfId: NodeId,
  ) {
    // A node that joins later must not make all others skip the expiries that they have yet to announce.
    let isStarting = [...peers.values()].length > 0;
    this.#sinceMs.set(selfId, world.clock.nowMs());
    peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (!reachable) return;
        const nowMs = world.clock.nowMs();
        if (isStarting && !this.#sinceMs.has(peer.id)) this.#sinceMs.set(selfId, nowMs);
        this.#sinceMs.set(peer.id, nowMs);
        isStarting &&= [...peers.values()].some(({ id }) => !this.#sinceMs.has(id));
      });
    });
  }

  /** Sets or clears the listener for expired keys. The listener must not write during the call. */
  setListener(listener: Listener | undefined): void {
    this.#listener = listener;
    if (listener === undefined) this.#notified.clear();
  }

  /** Called when a key's expiry is known to stand. Several nodes may call it for one expiry. */
  readonly keyExpired = (address: Address, expiryMs: number): void => {
    if (isElement(address)) return;
    if (this.#pending.length === 0)
      this.world.timers.endOfTick(() => this.reports.add(this.#report(this.#pending.splice(0), [])));
    this.#pending.push({ address, expiryMs });
  };

  /** Serves `QUERY_KIND.expired`, with which other replicas report expired keys. */
  readonly answer: QueryResponder = (_from, body, answer) => {
    const keys = readKeys(body, this.routes.partitioner);
    // If this node declines, the sender tries the next node, which may be itself.
    const isNotifier =
      this.#listener !== undefined && keys?.every(({ expiryMs }) => this.#wasUpAt(this.selfId, expiryMs));
    if (isNotifier) for (const key of keys ?? []) this.#notify(key);
    answer(isNotifier ? TAKEN : NOT_TAKEN);
  };

  /** Reports keys to their notifiers, skipping the nodes in `except`, which declined or failed. */
  async #report(keys: readonly ExpiredKey[], except: readonly NodeId[]): Promise<void> {
    const byNotifier = new Map<NodeId, ExpiredKey[]>();
    for (const key of keys) {
      if (this.isNotified(key)) continue;
      const notifier = this.#notifierOf(key, except);
      // The key expired before this node came up, so another node has announced it.
      if (notifier === undefined) continue;
      addTo(byNotifier, notifier, key);
    }
    for (const [notifier, batch] of byNotifier) {
      const peer = this.peers.get(notifier);
      if (peer === undefined) for (const key of batch) this.#notify(key);
      else {
        for (const part of chunksByBytes(batch, ({ address }) => address.key.length, EXPIRED_REPORT_BYTES)) {
          const fields = part.map(({ address: { db, key }, expiryMs }) => ({ db, expiryMs, key }));
          const answer = await queryPeer(peer, QUERY_KIND.expired, encode(KEYS, fields));
          if (typeof answer !== 'string' && answer.length > 0) for (const key of part) this.markNotified(key);
          else await this.#report(part, [...except, notifier]);
        }
      }
    }
  }

  #notifierOf({ address, expiryMs }: ExpiredKey, except: readonly NodeId[]): NodeId | undefined {
    const { targets } = this.routes.placement(address.partition, this.keyspaces.ofRow(address).n);
    return targets.find(
      (target) => isReachable(target) && !except.includes(target.id) && this.#wasUpAt(target.id, expiryMs),
    )?.id;
  }

  #wasUpAt(node: NodeId, atMs: number): boolean {
    return (this.#sinceMs.get(node) ?? Number.POSITIVE_INFINITY) <= atMs;
  }

  #notify(key: ExpiredKey): void {
    if (!this.markNotified(key)) return;
    this.#listener?.(key.address);
    this.onAnnounced(key);
  }

  isNotified(key: ExpiredKey): boolean {
    return this.#notified.has(nameOf(key));
  }

  /** Returns false if this expiry was already announced. */
  markNotified(key: ExpiredKey): boolean {
    const name = nameOf(key);
    if (this.#notified.has(name)) return false;
    this.#notified.add(name);
    const [oldest] = this.#notified;
    if (this.#notified.size > EXPIRED_NOTIFIED_MAX) this.#notified.delete(oldest);
    return true;
  }
}

function nameOf({ address, expiryMs }: ExpiredKey): string {
  return `${expiryMs} ${address.name}`;
}

/** Returns undefined if the message is truncated. */
function readKeys(message: Buffer, partitioner: Partitioner): readonly ExpiredKey[] | undefined {
  return readFields(message, KEYS.read)?.map(({ db, expiryMs, key }) => ({
    address: partitioner.addressOf(db, Buffer.from(key, 'latin1')),
    expiryMs,
  }));
}
