/**
 * The keys behind context tokens and `SCAN` cursors. Clients hold both across a rotation of the cluster secret, so the
 * keys are derived once and then stored. Nodes exchange them on each new link, and the oldest win.
 */
import { createHash, createHmac } from 'node:crypto';
import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, fieldsOf, rawOf, U64, type ValueOf } from '../bytes/codecs.js';
import type { Store } from '../ports/store.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import { loadRow, rowKey } from './config-row.js';
import { ReplicatedState, type ReplicationDependencies } from './replicated-state.js';

const ROW_NAME = 'cluster keys';
const SCAN_KEY_BYTES = 16;
/**
 * The row, the request and the response. `since` is the hybrid time of the derivation. `generation` counts how often
 * the keys gave way to those of an older node during an upgrade to release 1.1.0.
 */
const KEYS = fieldsOf({ generation: U64, since: U64, token: rawOf(32), scan: rawOf(SCAN_KEY_BYTES) });

export type DerivedKeys = ValueOf<typeof KEYS>;

/** Releases before 1.1.0 derive the same keys at every start. */
export function deriveKeys(secret: string, since: number): DerivedKeys {
  return {
    generation: 0,
    since,
    token: createHmac('sha256', secret).update('cartwheel context token v1').digest(),
    scan: createHash('sha256').update('cartwheel scan\0').update(secret).digest().subarray(0, SCAN_KEY_BYTES),
  };
}

export function loadClusterKeys(store: Store): Promise<DerivedKeys | undefined> {
  return loadRow(store, ROW_NAME, decodeKeys);
}

export class ClusterKeys {
  /** Called when this node adopts the keys of a peer. */
  onChange: ((keys: DerivedKeys) => void) | undefined;
  readonly #state: ReplicatedState<DerivedKeys>;

  constructor(deps: ReplicationDependencies, initial: DerivedKeys) {
    this.#state = new ReplicatedState(deps, initial, {
      name: ROW_NAME,
      queryKind: QUERY_KIND.clusterKeys,
      row: { key: rowKey(ROW_NAME), encode: (keys) => encode(KEYS, keys) },
      join: preferred,
      syncWith: (peer) => this.syncWith(peer),
      onMerged: () => this.onChange?.(this.current),
    });
  }

  get current(): DerivedKeys {
    return this.#state.current;
  }

  /** Stores the keys in the background. */
  save(): void {
    void this.#state.save({ evenIfUnchanged: true });
  }

  /** Call on each new link, before it carries a scan. */
  syncWith(peer: Peer): void {
    void this.#state.query(
      peer,
      () => encode(KEYS, this.current),
      (body) => this.#merge(decodeKeys(body), peer.id),
    );
  }

  readonly answer: QueryResponder = (from, body, respond) => {
    this.#merge(decodeKeys(body), from);
    respond(encode(KEYS, this.current));
  };

  stop(): Promise<void> {
    return this.#state.stop();
  }

  #merge(received: DerivedKeys | undefined, from: NodeId): void {
    if (received !== undefined && this.#state.merge(received, from)) this.save();
  }
}

/** Equal keys keep their own dates, which saves a round of messages when a cluster is founded. */
function preferred(local: DerivedKeys, received: DerivedKeys): DerivedKeys {
  if (received.generation !== local.generation) return received.generation > local.generation ? received : local;
  const order = received.token.compare(local.token);
  return order !== 0 && (received.since - local.since || order) < 0 ? received : local;
}

function decodeKeys(bytes: Buffer): DerivedKeys | undefined {
  return tryDecode(() => decode(KEYS, Buffer.from(bytes)));
}
