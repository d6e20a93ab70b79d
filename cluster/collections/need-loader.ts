/** Loads what commands need into a many-row collection, in the way that `load-policy.ts` has chosen. */

import { chunksOf } from '../bytes/chunks.js';
import type { Failure } from '../failure.js';
import type { Replica } from '../storage/replica/replica.js';
import { BlockLoader } from './block-loader.js';
import type { Need } from './key-command.js';
import { HUGE_SHARE, LOAD_BATCH_SIZE } from './limits.js';
import type { LoadPolicy } from './load-policy.js';
import type { CollectionOptions, ManyRows } from './many-rows.js';
import type { ManyRowsCache } from './many-rows-cache.js';
import type { ReplicaSync } from './replica-sync.js';
import { TOO_MANY } from './row-reader.js';
import { KEEPS_CHANGING, storeFailure } from './row-source.js';
import type { ScansByName } from './scans-by-name.js';

interface Collections {
  readonly cache: ManyRowsCache;
  readonly options: CollectionOptions;
  readonly sync: ReplicaSync;
}

export class NeedLoader {
  /** Huge collections are loaded one after the other, because together they might not fit in memory. */
  #hugeLoads: Promise<unknown> = Promise.resolve();
  readonly #blocks: BlockLoader;

  constructor(
    private readonly replica: Replica,
    private readonly large: Collections,
    private readonly policy: LoadPolicy,
    private readonly scans: ScansByName,
  ) {
    this.#blocks = new BlockLoader(replica.elements, large.options);
  }

  /** HOT PATH. Starts reading a sorted set through its score index, if that needs no I/O. */
  beginIndexed(rows: ManyRows): void {
    if (this.#blocks.beginNow(rows)) this.policy.noteIndexed(rows.address);
  }

  /** Resolves to false if the collection must be loaded completely. */
  async loadParts(rows: ManyRows, needs: readonly Need[]): Promise<boolean | Failure> {
    const { address, loader } = rows;
    const paged = needs.filter((need) => need.kind === 'pages');
    const unread =
      paged.length === 0
        ? undefined
        : await this.#loadPages(
            rows,
            paged.flatMap(({ names }) => names),
          );
    if (unread !== undefined) return unread;
    const scans = needs.filter((need) => need.kind === 'scan');
    const scanned = await this.scans.read(address, scans).catch(storeFailure);
    if ('code' in scanned) return scanned;
    if (scans.length > 0) rows.scans = new Map([...(rows.scans ?? []), ...scanned.steps]);
    const names = [...namesIn(needs), ...scanned.names, ...(loader.blocks?.neighbours.splice(0) ?? [])];
    const ordered = needs.filter((need) => need.kind === 'order');
    if (ordered.length === 0 && loader.blocks === undefined) return (await this.loadNamed(rows, names)) ?? true;
    if (loader.blocks === undefined) this.policy.noteIndexed(address);
    await this.#blocks.readAhead(rows, names);
    for (const part of chunksOf(names, LOAD_BATCH_SIZE)) {
      const failure = await this.loadNamed(rows, part);
      if (failure !== undefined) return failure;
    }
    const queries = ordered.flatMap(({ blocks }) => blocks ?? []);
    const isLoaded = await this.#blocks.load(rows, queries);
    return isLoaded === false || this.#blocks.isExact(rows) ? isLoaded : KEEPS_CHANGING;
  }

  async #loadPages(rows: ManyRows, names: readonly string[]): Promise<Failure | undefined> {
    const head = await rows.loader.beginPages();
    if ('code' in head) return head;
    for (const part of chunksOf(new Set([...head, ...names]), LOAD_BATCH_SIZE)) {
      const failure = await this.loadNamed(rows, part);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  async loadNamed(rows: ManyRows, names: readonly string[]): Promise<Failure | undefined> {
    const { address, loader, source } = rows;
    const addresses = names.map((name) => address.element(name));
    if (rows.onlyServes !== undefined && !(await this.large.sync.syncRows(address, addresses))) return KEEPS_CHANGING;
    const failure = await source.load(addresses);
    if (failure === undefined) loader.loadNamed(names);
    return failure;
  }

  /** Loads more of a collection of which only the ends are loaded. */
  async narrowGap(rows: ManyRows, needs: readonly Need[]): Promise<Failure | undefined> {
    const { address, changed, loader, source } = rows;
    const wasUnloaded = loader.unloadedPredicate();
    for (const need of needs) {
      const isPart = need.kind === 'gap' || need.kind === 'entries' || need.kind === 'search';
      if (rows.isComplete || !(isPart || need.kind === 'all')) continue;
      const failure = await (isPart ? loader.loadMore(need) : this.loadAll(rows, loader.unloadedCount));
      if (failure !== undefined) return failure;
    }
    rows.noteNeed(rows.bytes - rows.chargedBytes);
    if (!source.isLocal) return undefined;
    const isExact = this.replica.elements.isFollowed(address, changed) && ![...changed.names].some(wasUnloaded);
    return isExact ? undefined : KEEPS_CHANGING;
  }

  async loadAll(rows: ManyRows, count: number): Promise<Failure | undefined> {
    const { loadedElementsMax, loadedBytesMax } = this.large.options;
    const bytes = this.replica.elements.bytesOf(rows.address);
    if (!this.policy.fits(rows.address, count)) return TOO_MANY;
    const load = async (): Promise<Failure | undefined> => {
      this.large.cache.evictFor(count, bytes, rows);
      const failure = await rows.loader.loadAll();
      rows.noteNeed(rows.bytes);
      if (rows.header.type === 'zset' && this.large.cache.isTooLarge(rows.address)) rows.noteTraversal();
      this.policy.noteLoaded(rows);
      return failure;
    };
    if (count <= loadedElementsMax * HUGE_SHARE && bytes <= loadedBytesMax * HUGE_SHARE) return load();
    const loading = this.#hugeLoads.then(load);
    this.#hugeLoads = loading.catch(() => undefined);
    return loading;
  }
}

export function namesIn(needs: readonly Need[]): string[] {
  return needs.flatMap((need) => (need.kind === 'names' || need.kind === 'order' ? need.names : []));
}
