/**
 * Merges the evaluators' hits, and reads the page. A hit whose document has changed meanwhile is ranked again by what
 * was read, so every row matches and is in order for the content that it returns.
 */

import type { Content, Selector } from '../../types/searchable.js';
import type { Document } from '../documents/document.js';
import { evaluate } from '../evaluation/evaluate.js';
import type { Hit, Hits } from '../evaluation/hits.js';
import { mergeHits, pageOf, wantedHits } from '../evaluation/order.js';
import { NO_STATISTICS, needsStatistics, statisticsOf, sumStatistics } from '../evaluation/statistics.js';
import type { SearchRequest } from '../query/request.js';
import type { Work } from '../work.js';
import type { Attempt } from './attempt.js';
import { DocumentReads } from './document-reads.js';
import { RESTART } from './interruption.js';
import { EXCLUDED_BYTES_MAX, ITEMS_PER_YIELD, SPARE_HITS_MIN } from './limits.js';
import type { ResultOf } from './messages.js';
import { verify } from './verification.js';

export interface Row {
  readonly hit: Hit;
  readonly content: Content;
}

export interface SearchResult {
  readonly total: number;
  readonly rows: readonly Row[];
}

const NO_HITS: Hits = { total: 0, best: [] };
const NO_CONTENT: Content = { select: () => [], text: () => undefined, whole: () => [] };

export class PageSearch {
  /** A key that this node evaluates itself may be large and no hit, so only its indexed fields are read at first. */
  readonly #indexed: DocumentReads;
  readonly #contents: DocumentReads;
  /** Without content to return, the hits need no reading. */
  readonly #needsContent: boolean;
  /** The keys that this node evaluates itself, and their hits. */
  readonly #own = new Set<string>();
  #ownBytes = 0;
  #ownHits = NO_HITS;
  #statistics = NO_STATISTICS;
  /** How many hits on either side of the page are read with it. It doubles until it outruns the writers. */
  #margin = 0;

  constructor(
    private readonly attempt: Attempt,
    private readonly request: SearchRequest,
  ) {
    const selectors = request.returned?.flatMap((item): Selector[] => ('selector' in item ? [item.selector] : []));
    this.#indexed = new DocumentReads(attempt, []);
    this.#contents = new DocumentReads(attempt, selectors ?? 'whole');
    this.#needsContent = selectors?.length !== 0;
  }

  async run(): Promise<SearchResult> {
    const { attempt, request } = this;
    const { counters, thresholds } = attempt.parts;
    await this.#prepare();
    const wanted = wantedHits(request);
    const pageSize = wanted === 0 || !this.#needsContent ? 0 : Math.max(request.limit, SPARE_HITS_MIN);
    for (let spare = Math.min(pageSize, thresholds.spareHitsMax); ; counters.refills++) {
      const ownBefore = this.#own.size;
      const result = await this.#readPage(await this.#evaluate(wanted + spare), wanted);
      if (result !== undefined) return result;
      spare = 2 * (spare + this.#own.size - ownBefore);
    }
  }

  /** Settles the statistics, and evaluates the keys on which the replicas differ. */
  async #prepare(): Promise<void> {
    const { attempt, request } = this;
    const isScored = needsStatistics(request);
    const verified = await verify(attempt, isScored ? request : undefined);
    if (verified.statistics !== undefined) {
      this.#statistics = sumStatistics(verified.statistics);
      return;
    }
    const [, measured] = await Promise.all([
      this.#indexed.readDiffering(verified),
      isScored && verified.isComplete ? this.#measure(verified.differing) : [],
    ]);
    const keys = verified.differing.concat(await this.#indexed.readArrived(measured));
    const { documents } = await attempt.task.run(this.#indexed.parse(keys));
    const own = isScored ? await attempt.task.run(statisticsOf(request, documents)) : NO_STATISTICS;
    this.#statistics = sumStatistics([...measured.flatMap(({ head }) => head.statistics ?? []), own]);
    await attempt.task.run(this.#takeOver(keys, documents));
  }

  async #measure(excluded: readonly string[]): Promise<ResultOf<'measure'>[]> {
    const { attempt, request } = this;
    return [...(await attempt.round('measure', request, attempt.forEvaluators(excluded, {}))).values()];
  }

  /** `documents` replace what this node has of `keys`. */
  *#takeOver(keys: readonly string[], documents: readonly Document[]): Work<void> {
    const { request } = this;
    const taken = new Set(keys);
    const kept = yield* filtered(this.#ownHits.best, ({ key }) => !taken.has(key));
    for (const key of keys) {
      if (this.#own.has(key)) continue;
      this.#own.add(key);
      this.#ownBytes += key.length;
    }
    const hits = yield* evaluate(request, documents, this.#statistics, documents.length);
    this.#ownHits = yield* mergeHits(request, [{ total: kept.length, best: kept }, hits], this.#own.size);
  }

  *#takeOverRead(keys: readonly string[], reads: DocumentReads): Work<void> {
    yield* this.#takeOver(keys, (yield* reads.parse(keys)).documents);
  }

  /** The best `count` hits among the keys of the evaluators. */
  async #evaluate(count: number): Promise<Hits> {
    const { attempt, request } = this;
    if (this.#ownBytes > 2 * EXCLUDED_BYTES_MAX) throw RESTART;
    const bodies = attempt.forEvaluators([...this.#own], { statistics: this.#statistics, count });
    const results = await attempt.round(
      'evaluate',
      request,
      bodies,
      ({ head, items }) => items.length === Math.min(count, head.total),
    );
    const arrived = await this.#indexed.readArrived(results.values());
    if (arrived.length > 0) await attempt.task.run(this.#takeOverRead(arrived, this.#indexed));
    const parts = Array.from(results.values(), ({ head, items }) => ({ total: head.total, best: items }));
    return parts.length === 1 ? parts[0] : attempt.task.run(mergeHits(request, parts, count));
  }

  /** Returns undefined if too few of `evaluated` are unchanged to fill the page. */
  async #readPage(evaluated: Hits, wanted: number): Promise<SearchResult | undefined> {
    const { task } = this.attempt;
    const isComplete = evaluated.best.length === evaluated.total;
    const confirmed = new Set<string>();
    for (let theirs = evaluated; isComplete || theirs.best.length >= wanted;) {
      const { total, hits, unread } = await task.run(this.#select(theirs, confirmed));
      if (unread.length > 0) await this.#contents.read(unread.map(({ key }) => key));
      const changed = unread.length === 0 ? [] : await task.run(this.#changedAmong(unread, confirmed));
      if (changed.length === 0) return { total, rows: await task.run(this.#rowsOf(hits)) };
      this.attempt.parts.paths['hit changed before it was read'] += changed.length;
      this.#margin = 2 * Math.max(this.#margin, changed.length);
      theirs = await task.run(this.#replace(theirs, changed));
    }
    return undefined;
  }

  /** The current page, and the hits to read if it has any that are not confirmed. */
  *#select(theirs: Hits, confirmed: ReadonlySet<string>): Work<{ total: number; hits: readonly Hit[]; unread: Hit[] }> {
    const { request } = this;
    const parts = [theirs, this.#ownHits];
    const merged =
      this.#own.size === 0 ? theirs : yield* mergeHits(request, parts, theirs.best.length + this.#own.size);
    const { total, hits } = yield* pageOf(request, merged);
    const isUnread = ({ key }: Hit): boolean => !confirmed.has(key);
    const unread = this.#needsContent ? yield* filtered(hits, isUnread) : [];
    if (unread.length === 0 || this.#margin === 0) return { total, hits, unread };
    const around = yield* pageOf(widened(request, this.#margin), merged);
    const onPage = new Set(unread);
    const nearby = yield* filtered(around.hits, (hit) => isUnread(hit) && !onPage.has(hit));
    return { total, hits, unread: unread.concat(nearby) };
  }

  *#changedAmong(hits: readonly Hit[], confirmed: Set<string>): Work<string[]> {
    const changed = yield* filtered(hits, ({ key, version }) => {
      confirmed.add(key);
      return this.#contents.get(key)?.version !== version;
    });
    return changed.map(({ key }) => key);
  }

  *#replace({ total, best }: Hits, changed: readonly string[]): Work<Hits> {
    yield* this.#takeOverRead(changed, this.#contents);
    const kept = yield* filtered(best, ({ key }) => !this.#own.has(key));
    return { total: total - (best.length - kept.length), best: kept };
  }

  *#rowsOf(hits: readonly Hit[]): Work<Row[]> {
    const rows: Row[] = [];
    for (const hit of hits) {
      if (rows.push({ hit, content: this.#contents.get(hit.key)?.content ?? NO_CONTENT }) % ITEMS_PER_YIELD === 0)
        yield;
    }
    return rows;
  }
}

function widened(request: SearchRequest, margin: number): SearchRequest {
  const { offset, limit, nearest } = request;
  const before = Math.min(offset, margin);
  return {
    ...request,
    offset: offset - before,
    limit: before + limit + margin,
    nearest: nearest && { ...nearest, count: nearest.count + margin },
  };
}

function* filtered(hits: readonly Hit[], keeps: (hit: Hit) => boolean): Work<Hit[]> {
  const kept: Hit[] = [];
  for (let at = 0; at < hits.length; at++) {
    if (keeps(hits[at])) kept.push(hits[at]);
    if (at % ITEMS_PER_YIELD === ITEMS_PER_YIELD - 1) yield;
  }
  return kept;
}
