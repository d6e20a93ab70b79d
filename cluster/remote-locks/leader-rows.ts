/**
 * Access to a large collection's rows for a transaction on a node that is not a replica. Rows are fetched on demand
 * from the leader that granted the lock. If they change or the leader fails, the transaction is retried.
 */

import assert from 'node:assert/strict';
import { type FieldReader, readFields, tryDecode } from '../bytes/byte-fields.js';
import { chunksByBytes } from '../bytes/chunks.js';
import { decode, encode } from '../bytes/codecs.js';
import { LOAD_BATCH_SIZE } from '../collections/limits.js';
import { isSameSummary, summaryAt } from '../collections/replica-sync.js';
import type { LocalRows, RowSource } from '../collections/row-source.js';
import type { BlockPage, BlockQuery } from '../collections/scores/score-keys.js';
import type { LockDependencies } from '../executor/lock-set.js';
import { LEADER_GONE, type LockedKey, type RowsAtLeader } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Timers } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { finalRow, type Policy, type RowPut } from '../quorum/row-put.js';
import { type Address, elementName } from '../ring/address.js';
import { FAILURE } from '../routing/forward-message.js';
import type { Extent } from '../storage/counts/collection-counts.js';
import type { Summary } from '../storage/counts/tally.js';
import { type Element, type ElementRange, isCutShort } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import type { Features } from '../wire/versions.js';
import { BUILD_WAIT_MS, FETCH_CACHED_MAX, FETCH_PER_END, FETCH_TRIES_MAX } from './limits.js';
import { isBeyondEnds, readEnds, rowsIn } from './list-ends.js';
import { failureIn } from './lock-messages.js';
import {
  BLOCKS,
  CHANGED,
  NAMED_ROWS,
  RANGE_ROWS,
  ROWS_CLOCK,
  type RowsQuery,
  rowsQuery,
  WRITTEN,
} from './rows-message.js';

export class LeaderRows implements RowSource {
  readonly isLocal = false;
  readonly elementsPerEnd = FETCH_PER_END;
  readonly fullLoadBelow = 2 * FETCH_PER_END;
  /** Fetched rows, keyed by address name. */
  readonly #known = new Map<string, ObjectBytes | null>();
  readonly #owner: Address;
  readonly #rows: RowsAtLeader | undefined;
  /** The expected count and checksum, verified on every read. */
  #summary: Summary | undefined;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly leader: Peer,
    { address, atLeader, summary }: LockedKey,
    private readonly features: Features,
  ) {
    this.#owner = address;
    this.#rows = atLeader;
    this.#summary = summary;
    for (const { name, object } of atLeader?.ends ? rowsIn(atLeader.ends) : [])
      this.#known.set(address.element(name).name, object);
  }

  async read(fullRange: ElementRange): Promise<Element[] | Failure> {
    const granted = this.#rows?.ends && readEnds(this.#rows.ends, fullRange);
    if (granted !== undefined) return granted;
    const [owner, summary] = [this.#owner, await this.#summaryNow()];
    if (summary === undefined) return LEADER_GONE;
    const all: Element[] = [];
    for (let range = fullRange; ;) {
      const reply = await this.#query({ kind: 'range', owner, summary, range }, RANGE_ROWS.read);
      if ('code' in reply) return reply;
      all.push(...reply.rows);
      // Cache the rows, because writing one requires its previous version.
      if (this.#known.size < FETCH_CACHED_MAX) {
        for (const { name, object } of reply.rows) this.#known.set(owner.element(name).name, object);
      }
      const last = reply.rows.at(-1)?.name;
      if (!reply.hasMore || last === undefined || isCutShort(all, fullRange)) return all;
      range = {
        ...range,
        limit: fullRange.limit - all.length,
        ...(fullRange.isReverse ? { to: last } : { from: `${last}\0` }),
      };
    }
  }

  async blocks(header: Buffer, blocks: BlockQuery): Promise<BlockPage | Failure | undefined> {
    if (!this.features.has('scoreBlocks')) return undefined;
    const [owner, summary] = [this.#owner, await this.#summaryNow()];
    if (summary === undefined) return LEADER_GONE;
    for (;;) {
      const reply = await this.#query({ kind: 'blocks', owner, summary, header, blocks }, BLOCKS.read);
      if ('code' in reply) return reply;
      if (!reply.isBuilding) return reply.page;
    }
  }

  peekBlocks(): undefined {
    return undefined;
  }

  peek(row: Address): ObjectBytes | null | undefined {
    const [known, ends] = [this.#known.get(row.name), this.#rows?.ends];
    return known === undefined && ends !== undefined && isBeyondEnds(ends, elementName(row)) ? null : known;
  }

  async load(rows: readonly Address[]): Promise<Failure | undefined> {
    const [owner, summary] = [this.#owner, await this.#summaryNow()];
    if (summary === undefined) return LEADER_GONE;
    const unknown = rows.filter((row) => this.peek(row) === undefined);
    for (let at = 0; at < unknown.length;) {
      const names = fitting(
        unknown.slice(at, at + LOAD_BATCH_SIZE).map(elementName),
        ({ length }) => length,
        this.node.thresholds.fetchBytes,
      );
      const objects = await this.#query({ kind: 'named', owner, summary, names }, NAMED_ROWS.read);
      if ('code' in objects) return objects;
      for (const object of objects.slice(0, names.length)) this.#known.set(unknown[at++].name, object ?? null);
    }
    return undefined;
  }

  rowsAtHand(isReverse: boolean): number | undefined {
    return this.#rows?.ends?.[isReverse ? 'back' : 'front'].length;
  }

  extent(): Extent | undefined {
    return this.#rows?.extent;
  }

  clock(): VersionVector {
    return this.#rows?.clock ?? new Map();
  }

  seen(): Promise<VersionVector | Failure> {
    return this.#query({ kind: 'seen', owner: this.#owner }, ROWS_CLOCK.read);
  }

  async put(puts: readonly RowPut[], loose: Policy['bulkDurability']): Promise<Failure | undefined> {
    const all = puts.map(({ address, final }) => {
      assert(final !== undefined, 'a row of a new collection is not final');
      return { name: elementName(address), object: final };
    });
    for (const rows of chunksByBytes(all, bytesOf, this.node.thresholds.fetchBytes)) {
      const reply = await this.#query({ kind: 'put', owner: this.#owner, loose, rows }, () => rows);
      if ('code' in reply) return reply;
      // The leader would take these rows for another writer's, and refuse every later query.
      this.#summary = undefined;
    }
    return undefined;
  }

  async #query<T>(query: RowsQuery, read: (reply: FieldReader) => T): Promise<T | Failure> {
    const { leaders, routes } = this.node;
    const body = encode(rowsQuery(routes.partitionCount), query);
    for (let tries = 0; tries < FETCH_TRIES_MAX; tries++) {
      const reply = await queryOrRelay(leaders, this.leader, QUERY_KIND.rows, body);
      if (reply === 'timeout') continue;
      if (typeof reply === 'string' || reply.equals(CHANGED)) break;
      return readFields(reply, (fields) => failureIn(reply) ?? read(fields)) ?? LEADER_GONE;
    }
    return LEADER_GONE;
  }

  /**
   * The lock grant for a one-row collection has no summary, so fetch one if the collection is converted to many rows.
   */
  async #summaryNow(): Promise<Summary | undefined> {
    const summary = this.#summary ?? (await summaryAt(this.node, { peer: this.leader }, this.#owner));
    this.#summary = summary === 'late' ? undefined : summary;
    return this.#summary;
  }
}

/** Handles `QUERY_KIND.rows`. */
export function rowsQueryHandler({ quorum: node, large, table }: LockDependencies): QueryResponder {
  return (_from, body, reply) => {
    const query = tryDecode(() => decode(rowsQuery(node.routes.partitionCount), Buffer.from(body)));
    if (query === undefined || !table.isLocked(query.owner.name)) reply(CHANGED);
    else
      void serveQuery(node, large.localRows(query.owner), query).then((made) =>
        reply(Buffer.isBuffer(made) ? made : encode(FAILURE, made)),
      );
  };
}

async function serveQuery(node: QuorumDependencies, own: LocalRows, query: RowsQuery): Promise<Buffer | Failure> {
  const { owner } = query;
  if (query.kind === 'seen') {
    const seen = await own.seen();
    return 'code' in seen ? seen : encode(ROWS_CLOCK, seen);
  }
  if (query.kind === 'put') {
    const rows = query.rows.map(({ name, object }) => finalRow(owner.element(name), object));
    return (await own.put(rows, query.loose)) ?? WRITTEN;
  }
  const { fetchBytes } = node.thresholds;
  const reply = await (query.kind === 'range'
    ? range(own, query.range, fetchBytes)
    : query.kind === 'named'
      ? named(own, owner, query.names, fetchBytes)
      : blocks(own, query, node.world.timers));
  const isUnchanged = isSameSummary(query.summary, node.replica.elements.knownSummary(owner));
  return isUnchanged ? reply : CHANGED;
}

async function range(own: LocalRows, requested: ElementRange, bytesMax: number): Promise<Buffer | Failure> {
  const page = { ...requested, limit: Math.min(requested.limit, LOAD_BATCH_SIZE), bytesMax };
  const read = await own.read(page);
  if ('code' in read) return read;
  const rows = fitting(read, bytesOf, bytesMax);
  const hasMore = rows.length < requested.limit && (rows.length < read.length || isCutShort(read, page));
  return encode(RANGE_ROWS, { rows, hasMore });
}

async function named(
  own: LocalRows,
  owner: Address,
  names: readonly string[],
  bytesMax: number,
): Promise<Buffer | Failure> {
  const rows = names.map((name) => owner.element(name));
  const failure = await own.load(rows);
  if (failure !== undefined) return failure;
  if (rows.some((row) => own.peek(row) === undefined)) return CHANGED;
  const objects = rows.map((row) => own.peek(row) ?? undefined);
  const first = fitting(objects, (object) => (object === undefined ? 0 : objectLength(object)), bytesMax);
  return encode(NAMED_ROWS, first);
}

function blocks(
  own: LocalRows,
  query: Extract<RowsQuery, { kind: 'blocks' }>,
  timers: Timers,
): Promise<Buffer | Failure> {
  return new Promise((resolve) => {
    // Only the request for the size normally meets a build. Any other would start again each time on a slow disk.
    const timer =
      query.blocks.by === 'size'
        ? timers.after(BUILD_WAIT_MS, () => resolve(encode(BLOCKS, { isBuilding: true, page: undefined })))
        : undefined;
    void own.blocks(query.header, query.blocks).then((page) => {
      timer?.stop();
      if (page === undefined || !('code' in page)) resolve(encode(BLOCKS, { isBuilding: false, page }));
      else resolve(page.code === 'IndexBuilding' ? page : CHANGED);
    });
  });
}

function bytesOf({ name, object }: Element): number {
  return name.length + objectLength(object);
}

/** Returns as many leading items as fit in one message, but at least one. */
function fitting<T>(items: readonly T[], bytesOfItem: (item: T) => number, bytesMax: number): readonly T[] {
  return chunksByBytes(items, bytesOfItem, bytesMax).next().value ?? [];
}
