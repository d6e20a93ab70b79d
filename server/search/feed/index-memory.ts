/** Keeps the indexes of a node within their memory limit. One that does not fit is released, and rebuilt later. */

import type { Log } from '../../../cluster/ports/log.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import { FEED_RETRY_MS, FREED_SHARE_MIN } from '../limits.js';
import type { LocalIndex } from './local-index.js';

export interface MemoryLimits {
  readonly bytesMax: () => number;
  /** For the part that is on V8's heap. */
  readonly heapBytesMax: number;
}

const ADVICE = 'delete documents or indexes';

export class IndexMemory {
  #bytesMax: number;
  /** What the indexes used after the last release. */
  #usedBytes = 0;
  /** Runs while an index has an error. */
  #timer: Timer | undefined;

  constructor(
    private readonly deps: MemoryLimits & { readonly timers: Timers; readonly log: Log },
    private readonly indexes: () => readonly LocalIndex[],
  ) {
    this.#bytesMax = deps.bytesMax();
  }

  get bytes(): number {
    return this.#total('bytes');
  }

  /** HOT PATH. */
  checkMemory(): void {
    while (this.#total('bytes') > this.#bytesMax) {
      const reason = `does not fit into search-maxmemory (${this.#bytesMax} bytes on each node): raise it, or ${ADVICE}`;
      this.release(this.#victim('bytes'), reason);
    }
    while (this.#total('heapBytes') > this.deps.heapBytesMax) {
      const reason = `does not fit into the JavaScript heap: raise Node.js's --max-old-space-size, or ${ADVICE}`;
      this.release(this.#victim('heapBytes'), reason);
    }
  }

  release(index: LocalIndex, reason = `cannot allocate memory: ${ADVICE}`): void {
    const isFirst = index.error === undefined;
    index.release(reason);
    if (isFirst) this.deps.log.error({ reason: index.error?.message }, 'a search index has run out of memory');
    this.#usedBytes = this.bytes;
    this.#timer ??= this.deps.timers.every(FEED_RETRY_MS, () => this.#recover());
  }

  /** After a raise, searches wait for the rebuild instead of failing. */
  limitChanged(): void {
    const before = this.#bytesMax;
    this.#bytesMax = this.deps.bytesMax();
    for (const index of this.#bytesMax > before ? this.indexes() : []) {
      index.error = undefined;
      if (index.isReleased) index.start();
    }
    this.checkMemory();
  }

  close(): void {
    this.#timer?.stop();
    this.#timer = undefined;
  }

  /** Rebuilds one index at a time. */
  #recover(): void {
    const failed = this.indexes().filter(({ error }) => error !== undefined);
    if (failed.length === 0) this.close();
    const rebuilt = failed.find(({ isReleased }) => !isReleased);
    if (rebuilt === undefined) {
      if (this.bytes < this.#usedBytes * (1 - FREED_SHARE_MIN)) for (const index of failed) index.mayFitNow = true;
      failed.find(({ isDueForRebuild }) => isDueForRebuild)?.start();
    } else if (rebuilt.builtShare === 1) {
      rebuilt.error = undefined;
      this.deps.log.info({ index: rebuilt.registered.definition.name }, 'a search index fits into memory again');
    }
  }

  #total(part: 'bytes' | 'heapBytes'): number {
    let bytes = 0;
    for (const { feed, isReleased } of this.indexes()) if (!isReleased) bytes += feed.keys[part];
    return bytes;
  }

  /** The largest index, unless one is being rebuilt after a failure: that must not displace one that works. */
  #victim(part: 'bytes' | 'heapBytes'): LocalIndex {
    const held = this.indexes().filter(({ isReleased }) => !isReleased);
    return (
      held.find(({ error }) => error !== undefined) ??
      held.reduce((a, b) => (b.feed.keys[part] > a.feed.keys[part] ? b : a))
    );
  }
}
