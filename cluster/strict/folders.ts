/**
 * Who may have forgotten anything must not vote. So a voter is a node with one data folder, which has a random number. A new folder has another
 * number, and so has a folder that turns out to be an older copy.
 *
 * That is seen by its *mark*, the count of its synced batches. Nodes tell it with each question and answer, and remember those of others. A process
 * that has begun with a lower mark than its folder had before runs on an older copy.
 */

import { decode, encode, fieldsOf, mapOf, NODE_ID, U32, U64 } from '../bytes/codecs.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import type { StrictDisk, StrictRows } from './disk.js';

export interface FolderState {
  readonly folder: number;
  /** A random number of the process. Never 0. */
  readonly life: number;
  /** The mark with which that has begun. */
  readonly opened: number;
  readonly mark: number;
}

export const FOLDER_STATE = fieldsOf<FolderState>({ folder: U64, life: U32, opened: U64, mark: U64 });

const ROW_NAME = 'folder';
const ROW = fieldsOf<{ own: FolderState; heard: ReadonlyMap<NodeId, FolderState> }>({
  own: FOLDER_STATE,
  heard: mapOf(NODE_ID, FOLDER_STATE),
});
const FOLDER_BYTES = 6;
const LIFE_MAX = 2 ** 30;

export class Folders {
  /** Is told when this folder has turned out to be an older copy. */
  onOlder: () => void = () => undefined;
  readonly #world: Pick<World, 'random' | 'log'>;
  readonly #kept: FolderState | undefined;
  readonly #heard: Map<NodeId, FolderState>;
  #own: FolderState | undefined;

  constructor(world: Pick<World, 'random' | 'log'>, disk: StrictDisk, rows: StrictRows) {
    const row = rows.get(ROW_NAME);
    const kept = row && decode(ROW, row);
    this.#world = world;
    this.#kept = kept?.own;
    this.#heard = new Map(kept?.heard);
    disk.beforeBatch = () => {
      const mark = this.own.mark + 1;
      disk.put(ROW_NAME, encode(ROW, { own: { ...this.own, mark }, heard: this.#heard }));
      return () => {
        this.#own = { ...this.own, mark };
      };
    };
  }

  get own(): FolderState {
    this.#own ??= this.#begun(this.#kept?.folder, this.#kept?.mark ?? 0);
    return this.#own;
  }

  /** The folder of another node, as it was heard of last. */
  of(id: NodeId): number | undefined {
    return this.#heard.get(id)?.folder;
  }

  /** Takes note of what another node says of itself. False: it runs on an older copy. */
  hears(id: NodeId, said: FolderState): boolean {
    const before = this.#heard.get(id);
    if (before?.folder === said.folder && before.life !== said.life && said.opened < before.mark) return false;
    if (before?.life !== said.life || before.mark < said.mark) this.#heard.set(id, said);
    return true;
  }

  /** Another node says that the process with this life runs on an older copy. */
  isOlder(life: number): void {
    if (life !== this.own.life) return;
    this.#own = this.#begun(undefined, this.own.mark);
    this.#world.log.warn({}, 'the data folder is an older copy: it copies strict keys from others before it votes');
    this.onOlder();
  }

  #begun(folder: number | undefined, mark: number): FolderState {
    const { random } = this.#world;
    const number = folder ?? random.bytes(FOLDER_BYTES).readUIntLE(0, FOLDER_BYTES);
    return { folder: number, life: 1 + random.below(LIFE_MAX), opened: mark, mark };
  }
}
