/** Runs the steps of a search on the local replica, for other nodes and for this one. */

import { MalformedFields } from '../../../cluster/bytes/byte-fields.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Statistics } from '../evaluation/hits.js';
import type { LocalIndex } from '../feed/local-index.js';
import type { LocalIndexes } from '../feed/local-indexes.js';
import { DEPTH_MAX, isRange, partsOf, type Range, wholeShard } from '../feed/version-table.js';
import type { Scope } from '../index/snapshot.js';
import type { SearchRequest } from '../query/request.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import type { Work } from '../work.js';
import { Declined } from './interruption.js';
import { areQuorumsChanging, QUORUMS_DIFFER } from './keyspace-changes.js';
import { EXCLUDED_BYTES_MAX, ITEM_BYTES, ITEMS_PER_YIELD } from './limits.js';
import { type BodyOf, type ListedKey, type ResultOf, type Selection, STEPS, type StepName } from './messages.js';
import type { Ownership } from './ownership.js';
import type { Task } from './task.js';

export interface Step<N extends StepName> {
  readonly name: N;
  readonly index: RegisteredIndex;
  /** Needed for hits and statistics. */
  readonly request: SearchRequest | undefined;
  /** The one that `open` has returned. */
  readonly token: number;
  readonly body: BodyOf<N>;
}

interface Context {
  readonly task: Task;
  readonly local: LocalIndex;
  readonly unsure: Awaited<ReturnType<LocalIndex['caughtUp']>>;
}

type Handlers = { readonly [N in StepName]: (context: Context, step: Step<N>) => Work<ResultOf<N>> };

/** Finding a range costs as much as listing this many entries. */
const RANGE_COST = 32;

export class LocalSteps {
  readonly #handlers: Handlers = {
    open: (context, step) => this.#open(context, step),
    examine: (context, step) => this.#examine(context, step),
    measure: (context, step) => this.#measure(context, step),
    evaluate: (context, step) => this.#evaluate(context, step),
  };

  constructor(
    private readonly node: Pick<ClusterNode, 'routes' | 'hybridClock' | 'quorumChanges'>,
    private readonly indexes: LocalIndexes,
    private readonly ownership: Ownership,
  ) {}

  /** Rejects with an `Interruption`, a `SearchError` or `MalformedFields`. */
  async run<N extends StepName>(task: Task, step: Step<N>): Promise<ResultOf<N>> {
    const local = this.indexes.get(step.index.id);
    if (local === undefined) throw new Declined();
    const unsure = await local.caughtUp();
    return task.schedule(this.#checked({ task, local, unsure }, step));
  }

  /** The checks run in the slice that reads the index, or takes its snapshot. */
  *#checked<N extends StepName>(context: Context, step: Step<N>): Work<ResultOf<N>> {
    const { local } = context;
    if (local.error !== undefined) throw new Declined([], local.error.message);
    const isCurrent = step.name === 'open' || this.ownership.isCurrent(step.token);
    if (!isCurrent || this.indexes.get(step.index.id) !== local) throw new Declined();
    return yield* this.#handlers[step.name](context, step);
  }

  *#open({ local, unsure }: Context, { index, request, body }: Step<'open'>): Work<ResultOf<'open'>> {
    const { held, compared, evaluated } = body;
    if (areQuorumsChanging(this.node, index)) throw new Declined([], QUORUMS_DIFFER);
    this.#requireServed(local, [...held, ...compared, ...evaluated]);
    const lacking = this.ownership.lacking(index, held);
    if (lacking.length > 0) throw new Declined(lacking);
    const token = this.ownership.promise(index, held);
    const digests = compared.map((shard) => local.versions.digest(wholeShard(shard)));
    const documents = held.reduce((sum, shard) => sum + local.versions.digest(wholeShard(shard)).count, 0);
    const answered = new Set(unsure.length === 0 ? [] : [...held, ...compared]);
    const items = unsure.filter(({ shard }) => answered.has(shard)).map(({ key }) => key);
    const { removedUpTo } = local.feed.keys;
    const writtenUpTo = this.node.hybridClock.highWatermark;
    // A replica that is a quorum by itself has every acknowledged write.
    const mark = compared.length === 0 || evaluated.length === 0 ? 0 : this.indexes.arrivals.mark();
    const { scope } = this.#select(local, { evaluated, excluded: [], since: 0, removedUpTo });
    const statistics = yield* statisticsIn(local, evaluated.length === 0 ? undefined : request, scope);
    return { head: { token, mark, removedUpTo, writtenUpTo, documents, digests, statistics }, items };
  }

  *#examine({ task, local }: Context, { body: { split, listed } }: Step<'examine'>): Work<ResultOf<'examine'>> {
    const require = (range: Range): void => {
      if (!isRange(range, local.registered.shards.count)) throw new MalformedFields('invalid range');
      this.#requireServed(local, [range.shard]);
    };
    const digests = [];
    for (const [at, range] of split.entries()) {
      require(range);
      digests.push(...local.versions.split(range));
      task.reserve(ITEM_BYTES.document);
      if (at % RANGE_COST === RANGE_COST - 1) yield;
    }
    const items: ListedKey[] = [];
    let sinceYield = 0;
    for (const [at, whole] of listed.entries()) {
      for (const ranges = [whole]; ranges.length > 0;) {
        const [range] = ranges.splice(-1);
        require(range);
        const { count } = local.versions.digest(range);
        if (count > ITEMS_PER_YIELD && range.depth < DEPTH_MAX) {
          ranges.push(...partsOf(range));
          continue;
        }
        task.reserve(count * ITEM_BYTES.entry);
        for (const { key, version, state } of local.versions.entries(range))
          items.push({ range: at, key, version, isDocument: state === 'document' });
        sinceYield += RANGE_COST + count;
        if (sinceYield < ITEMS_PER_YIELD) continue;
        sinceYield = 0;
        yield;
      }
    }
    return { head: { removedUpTo: local.feed.keys.removedUpTo, digests }, items };
  }

  *#measure({ local }: Context, { index, request, body }: Step<'measure'>): Work<ResultOf<'measure'>> {
    const { scope, arrived } = this.#select(local, body);
    const { partitioner } = this.node.routes;
    const shardOf = (key: string) => index.shards.of(partitioner.addressOf(index.db, Buffer.from(key, 'latin1')));
    const { documents, failures } = local.versions.count(scope, shardOf);
    const statistics = yield* statisticsIn(local, request, scope);
    return { head: { documents, failures, statistics, arrived }, items: [] };
  }

  *#evaluate({ task, local }: Context, { request, body }: Step<'evaluate'>): Work<ResultOf<'evaluate'>> {
    if (request === undefined) throw new MalformedFields('an evaluation needs a query');
    const { scope, arrived } = this.#select(local, body);
    const documents = body.evaluated.reduce((sum, shard) => sum + local.versions.digest(wholeShard(shard)).count, 0);
    const expectedBytes = Math.min(body.count, documents) * ITEM_BYTES.hit;
    task.reserve(expectedBytes);
    const { total, best } = yield* local.index.search(request, scope, body.statistics, body.count);
    let bytes = 0;
    for (const [at, hit] of best.entries()) {
      bytes += STEPS.evaluate.bytesOf(hit);
      if (at % ITEMS_PER_YIELD === ITEMS_PER_YIELD - 1) yield;
    }
    task.reserve(Math.max(0, bytes - expectedBytes));
    return { head: { total, arrived }, items: best };
  }

  #requireServed(local: LocalIndex, shards: readonly number[]): void {
    if (shards.some((shard) => shard >= local.registered.shards.count)) throw new MalformedFields('invalid shard');
    const missing = shards.filter((shard) => !local.serves(shard));
    if (missing.length > 0) throw new Declined([...new Set(missing)]);
  }

  #select(
    local: LocalIndex,
    { evaluated, excluded, since, removedUpTo }: Selection,
  ): { scope: Scope; arrived: string[] } {
    this.#requireServed(local, evaluated);
    const arrivals = since === 0 ? [] : this.indexes.arrivals.since(since);
    if (arrivals === undefined) throw new Declined();
    const shards = new Uint8Array(local.registered.shards.count);
    for (const shard of evaluated) shards[shard] = 1;
    const leftOut = new Set(excluded);
    const arrived: string[] = [];
    let bytes = 0;
    for (const { indexId, key, shard, writtenAt } of arrivals) {
      if (writtenAt > removedUpTo || indexId !== local.registered.id || shards[shard] !== 1 || leftOut.has(key))
        continue;
      bytes += ITEM_BYTES.hit + key.length;
      if (bytes > EXCLUDED_BYTES_MAX) throw new Declined();
      leftOut.add(key);
      arrived.push(key);
    }
    return { scope: { shards, excluded: leftOut }, arrived };
  }
}

function* statisticsIn(
  local: LocalIndex,
  request: SearchRequest | undefined,
  scope: Scope,
): Work<Statistics | undefined> {
  return request && (yield* local.index.statistics(request, scope));
}
