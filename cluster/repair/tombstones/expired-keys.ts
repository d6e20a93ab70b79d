/**
 * Tells of each expired key once in the whole cluster. Each replica lets go of the key by itself, and says so to one of them, the *teller*. That
 * is the first one that was there already when the key expired. A node that has just come back may lack the key, or have an old copy of it.
 */

import { addTo } from '../../bytes/add-to.js';
import { readFields } from '../../bytes/byte-fields.js';
import { encode, fieldsOf, restOf, TEXT, U8, U64 } from '../../bytes/codecs.js';
import { inPartsOfBytes } from '../../bytes/in-parts.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Routes } from '../../placement/routes.js';
import { isReachable } from '../../placement/target.js';
import type { World } from '../../ports/world.js';
import { Address, isElement } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { ask } from '../../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import { EXPIRED_TOLD_BYTES, EXPIRED_TOLD_MAX } from './limits.js';

interface ExpiredKey {
  readonly address: Address;
  readonly expiryMs: number;
}

type Heard = (address: Address) => void;

const KEYS = restOf(fieldsOf({ db: U8, expiryMs: U64, key: TEXT }));
const TAKEN = Buffer.of(1);
const NOT_TAKEN = Buffer.alloc(0);

export class ExpiredKeys {
  /** When each node was reached last, in ms since 1970. For this node: when it first reached the last of the others. */
  readonly #sinceMs = new Map<NodeId, number>();
  /** Those of which somebody has told lately, the oldest first. */
  readonly #told = new Set<string>();
  #left: ExpiredKey[] = [];
  #heard: Heard | undefined;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    private readonly peers: PeerSet,
    private readonly routes: Pick<Routes, 'placement' | 'partitionCount'>,
    private readonly keyspaces: Pick<Keyspaces, 'ofRow'>,
    private readonly selfId: NodeId,
  ) {
    this.#sinceMs.set(selfId, world.clock.nowMs());
    peers.onAdded((peer) => {
      peer.onReachableChange((reachable) => {
        if (!reachable) return;
        const nowMs = world.clock.nowMs();
        if (!this.#sinceMs.has(peer.id)) this.#sinceMs.set(selfId, nowMs);
        this.#sinceMs.set(peer.id, nowMs);
      });
    });
  }

  /** Has `heard` told of expired keys. It must not write anything during the call. Undefined: nobody wants to know. */
  hear(heard: Heard | undefined): void {
    this.#heard = heard;
    if (heard === undefined) this.#told.clear();
  }

  /** The own replica has let go of a key. */
  readonly left = (address: Address, expiryMs: number): void => {
    if (isElement(address)) return;
    if (this.#left.length === 0) this.world.timers.endOfTurn(() => void this.#tell(this.#left.splice(0), []));
    this.#left.push({ address, expiryMs });
  };

  /** Answers `QUERY_KIND.expired`: keys of which another replica has let go. */
  readonly answer: AnswerQuery = (_from, body, answer) => {
    const keys = readKeys(body, this.routes.partitionCount);
    // Whoever asks finds another one, or tells by itself.
    const isTeller = this.#heard !== undefined && keys?.every(({ expiryMs }) => this.#wasThere(this.selfId, expiryMs));
    if (isTeller) for (const key of keys ?? []) this.#tellOf(key);
    answer(isTeller ? TAKEN : NOT_TAKEN);
  };

  /** `except`: nodes that have not taken them. */
  async #tell(keys: readonly ExpiredKey[], except: readonly NodeId[]): Promise<void> {
    const byTeller = new Map<NodeId, ExpiredKey[]>();
    for (const key of keys) {
      if (this.#told.has(nameOf(key))) continue;
      const teller = this.#tellerOf(key, except);
      // They have expired before this node was there, and others have told of them.
      if (teller === undefined) continue;
      addTo(byTeller, teller, key);
    }
    for (const [teller, some] of byTeller) {
      const peer = this.peers.get(teller);
      if (peer === undefined) for (const key of some) this.#tellOf(key);
      else {
        for (const part of inPartsOfBytes(some, ({ address }) => address.key.length, EXPIRED_TOLD_BYTES)) {
          const fields = part.map(({ address: { db, key }, expiryMs }) => ({ db, expiryMs, key }));
          const answer = await ask(peer, QUERY_KIND.expired, encode(KEYS, fields));
          if (typeof answer !== 'string' && answer.length > 0) for (const key of part) this.#note(key);
          else await this.#tell(part, [...except, teller]);
        }
      }
    }
  }

  #tellerOf({ address, expiryMs }: ExpiredKey, except: readonly NodeId[]): NodeId | undefined {
    const { targets } = this.routes.placement(address.partition, this.keyspaces.ofRow(address).n);
    return targets.find(
      (target) => isReachable(target) && !except.includes(target.id) && this.#wasThere(target.id, expiryMs),
    )?.id;
  }

  #wasThere(node: NodeId, atMs: number): boolean {
    return (this.#sinceMs.get(node) ?? Number.POSITIVE_INFINITY) <= atMs;
  }

  #tellOf(key: ExpiredKey): void {
    if (this.#note(key)) this.#heard?.(key.address);
  }

  /** Returns whether it is new. */
  #note(key: ExpiredKey): boolean {
    const name = nameOf(key);
    if (this.#told.has(name)) return false;
    this.#told.add(name);
    const [oldest] = this.#told;
    if (this.#told.size > EXPIRED_TOLD_MAX) this.#told.delete(oldest);
    return true;
  }
}

function nameOf({ address, expiryMs }: ExpiredKey): string {
  return `${expiryMs} ${address.name}`;
}

/** Undefined: the message is cut off. */
function readKeys(message: Buffer, partitionCount: number): readonly ExpiredKey[] | undefined {
  return readFields(message, KEYS.read)?.map(({ db, expiryMs, key }) => ({
    address: Address.of(db, Buffer.from(key, 'latin1'), partitionCount),
    expiryMs,
  }));
}
