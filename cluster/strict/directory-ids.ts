/**
 * A node that may have lost data must not vote, so a voter is identified by its node id and a random data directory id.
 * A new directory gets a new id, as does one found to be an outdated copy, or damaged.
 *
 * Outdated copies are detected by the *sync count*, the number of synced batches. Nodes send it with every message and
 * remember their peers' counts. A process that started below its directory's last known count is running on an outdated
 * copy.
 */

import { decode, encode, fieldsOf, mapOf, U32, U64 } from '../bytes/codecs.js';
import type { World } from '../ports/world.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import type { NodeId } from '../ring/ring.js';
import type { StrictDisk, StrictRows } from './disk.js';

export interface DirectoryState {
  readonly dirId: number;
  /** A random id of the process; never 0. */
  readonly incarnation: number;
  /** The sync count when the process started. */
  readonly initialSyncCount: number;
  readonly syncCount: number;
}

export const DIRECTORY_STATE = fieldsOf<DirectoryState>({
  dirId: U64,
  incarnation: U32,
  initialSyncCount: U64,
  syncCount: U64,
});

const ROW_NAME = 'folder';
const ROW = fieldsOf<{ own: DirectoryState; peers: ReadonlyMap<NodeId, DirectoryState> }>({
  own: DIRECTORY_STATE,
  peers: mapOf(NODE_ID, DIRECTORY_STATE),
});
const DIR_ID_BYTES = 6;
const INCARNATION_MAX = 2 ** 30;

export class DirectoryIds {
  /** Called when the local data directory is found to be outdated or damaged. */
  onStale: () => void = () => undefined;
  readonly #world: Pick<World, 'random' | 'log'>;
  readonly #saved: DirectoryState | undefined;
  readonly #peers: Map<NodeId, DirectoryState>;
  #own: DirectoryState | undefined;

  constructor(world: Pick<World, 'random' | 'log'>, disk: StrictDisk, rows: StrictRows) {
    const row = rows.get(ROW_NAME);
    const saved = row && decode(ROW, row);
    this.#world = world;
    this.#saved = saved?.own;
    this.#peers = new Map(saved?.peers);
    disk.beforeBatch = () => {
      const syncCount = this.own.syncCount + 1;
      disk.put(ROW_NAME, encode(ROW, { own: { ...this.own, syncCount }, peers: this.#peers }));
      return () => {
        this.#own = { ...this.own, syncCount };
      };
    };
  }

  get own(): DirectoryState {
    this.#own ??= this.#newState(this.#saved?.dirId, this.#saved?.syncCount ?? 0);
    return this.#own;
  }

  /** Returns a peer's last reported directory id. */
  of(id: NodeId): number | undefined {
    return this.#peers.get(id)?.dirId;
  }

  /** Records a peer's reported state. Returns false if the peer runs on an outdated copy. */
  observe(id: NodeId, state: DirectoryState): boolean {
    const before = this.#peers.get(id);
    if (
      before?.dirId === state.dirId &&
      before.incarnation !== state.incarnation &&
      state.initialSyncCount < before.syncCount
    )
      return false;
    if (before?.incarnation !== state.incarnation || before.syncCount < state.syncCount) this.#peers.set(id, state);
    return true;
  }

  /**
   * Handles a peer's report that `incarnation` runs on an outdated copy. If that is this process, takes a new directory
   * id.
   */
  markStale(incarnation: number): void {
    if (incarnation === this.own.incarnation) this.renew('the data folder is an older copy');
  }

  /** Takes a new directory id, because this node may lack writes that it has voted for. */
  renew(reason: string): void {
    this.#own = this.#newState(undefined, this.own.syncCount);
    this.#world.log.warn({}, `${reason}: it copies strict keys from others before it votes`);
    this.onStale();
  }

  #newState(dirId: number | undefined, syncCount: number): DirectoryState {
    const { random } = this.#world;
    const number = dirId ?? random.bytes(DIR_ID_BYTES).readUIntLE(0, DIR_ID_BYTES);
    return { dirId: number, incarnation: 1 + random.below(INCARNATION_MAX), initialSyncCount: syncCount, syncCount };
  }
}
