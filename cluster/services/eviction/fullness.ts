/** How full a node is, given that some of what it holds is on its way out: dead keys, and the rows of deleted collections. */

import type { Keys } from '../../executor/keys.js';
import type { StrictKeys } from '../../executor/strict-keys.js';
import type { WriteDependencies } from '../../quorum/dependencies.js';
import type { Databases } from '../../replicated-config/databases/databases.js';
import { DEAD_BYTES, DEAD_SHARE_MAX, FORGOTTEN_AFTER_S, FULL_WAIT_MS_MAX, REMAINS_WAIT_MS_MAX } from './limits.js';

const US_PER_MS = 1000;

export interface EvictionDependencies extends WriteDependencies {
  readonly databases: Pick<Databases, 'stored' | 'unswept'>;
  readonly strict: Pick<StrictKeys, 'covers' | 'isOn'>;
  openSession(): Keys;
}

export class Fullness {
  /** What the evictions under way will free, about. */
  leavingBytes = 0;
  /** What is left of the keys that were evicted in each of the last seconds: it is soon forgotten. */
  readonly #leftBytes = new Array<number>(FORGOTTEN_AFTER_S).fill(0);
  /** The rows of deleted collections at the last look, and when their number was another (monotonic). */
  #remainingRows = 0;
  #sweptUs = Number.NEGATIVE_INFINITY;
  /** When writers last had room. */
  #roomUs = 0;

  constructor(private readonly node: EvictionDependencies) {}

  /** To be called many times a second. */
  look(): void {
    const { elements, space } = this.node.replica;
    const { rows } = elements.hiddenRows();
    if (rows !== this.#remainingRows) this.#sweptUs = this.#nowUs;
    this.#remainingRows = rows;
    if (space.bytes < space.bytesMax) this.#roomUs = this.#nowUs;
  }

  tick(): void {
    this.#leftBytes.pop();
    this.#leftBytes.unshift(0);
  }

  /** A key was evicted. */
  evicted(): void {
    this.#leftBytes[0] = (this.#leftBytes[0] ?? 0) + DEAD_BYTES;
  }

  /** Whether rows of deleted collections are going, or have gone just now and left their tombstones. */
  get isSwept(): boolean {
    return this.#nowUs - this.#sweptUs < REMAINS_WAIT_MS_MAX * US_PER_MS;
  }

  /** Whether writers have had no room for so long that nothing more is waited for. */
  get isStuck(): boolean {
    return this.#nowUs - this.#roomUs >= FULL_WAIT_MS_MAX * US_PER_MS;
  }

  /** How full the node will be soon, if nothing is written. */
  get share(): number {
    const { replica } = this.node;
    const goneBytes = Math.max(this.forgivenBytes, this.#goingBytes());
    return (replica.space.bytes - goneBytes - this.leavingBytes) / replica.memoryBytesMax;
  }

  /** What dead keys take beyond their share. Rows of deleted collections count as the dead keys that they become, up to all of the memory. */
  get forgivenBytes(): number {
    const { elements, memoryBytesMax } = this.node.replica;
    const { rows, bytes } = elements.hiddenRows();
    const dyingBytes = Math.min(rows * DEAD_BYTES, bytes, memoryBytesMax);
    return Math.max(0, this.#deadBytes() + dyingBytes - memoryBytesMax * DEAD_SHARE_MAX);
  }

  #goingBytes(): number {
    if (this.isSwept && !this.isStuck) return this.node.replica.elements.hiddenRows().bytes + this.#deadBytes();
    const leftBytes = this.#leftBytes.reduce((sum, bytes) => sum + bytes, 0);
    return Math.min(leftBytes, this.#deadBytes());
  }

  #deadBytes(): number {
    const { keyspaces, replica, routes } = this.node;
    return replica.counts.dead(routes.own(keyspaces.ns[0] ?? 1)) * DEAD_BYTES;
  }

  get #nowUs(): number {
    return this.node.world.clock.monotonicUs();
  }
}
