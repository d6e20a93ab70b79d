/** Wires up the request path for keys: `routing/`, `executor/`, `collections/`, and `remote-locks/`. */

import { LargeCollections } from '../collections/large-collections.js';
import { ONE_ROW_CACHE_SHARE } from '../collections/limits.js';
import type { CollectionOptions } from '../collections/many-rows.js';
import { OneRowCache } from '../collections/one-row.js';
import { collectionQueryHandler } from '../collections/sync-handler.js';
import type { BatchDependencies } from '../executor/batch.js';
import { Executor } from '../executor/executor.js';
import { ExpiryVerdicts } from '../executor/expiry-verdicts.js';
import { JobHosts } from '../executor/job-hosts.js';
import { KeyReader } from '../executor/key-reader.js';
import { LockTable } from '../executor/lock-table.js';
import type { ExecutorDependencies } from '../executor/run-batches.js';
import type { StrictKeys } from '../executor/strict-keys.js';
import type { Peers } from '../membership/peers.js';
import type { Store } from '../ports/store.js';
import { BatchReplica } from '../quorum/batches/batch-replica.js';
import { BatchSender } from '../quorum/batches/batch-sender.js';
import { IntentLog } from '../quorum/batches/intent-log.js';
import { Receipts } from '../quorum/batches/receipts.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { LeaderWork } from '../quorum/eligibility/leadership-transfer.js';
import { serveSameVersions } from '../quorum/same-versions.js';
import { Grants } from '../remote-locks/grants.js';
import { rowsQueryHandler } from '../remote-locks/leader-rows.js';
import { LockClient } from '../remote-locks/lock-client.js';
import { lockQueryHandler } from '../remote-locks/lock-service.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { NodeId } from '../ring/ring.js';
import { DeferredReplies } from '../routing/deferred-replies.js';
import type { Forwarding } from '../routing/dependencies.js';
import { ExpiryReads } from '../routing/expiry-reads.js';
import { forwardPrograms } from '../routing/forward-programs.js';
import { InboundRequests } from '../routing/inbound-requests.js';
import { OpenRequests } from '../routing/open-requests.js';
import { PopGate } from '../routing/pop-gate.js';
import { PutReceipts } from '../routing/put-receipts.js';
import { ReadBatcher } from '../routing/read-batcher.js';
import { RequestBatcher } from '../routing/request-batcher.js';
import { serveExpiryReads } from '../routing/serve-expiry.js';
import { type ProgramDecoder, servePrograms } from '../routing/serve-programs.js';
import { serveReads } from '../routing/serve-reads.js';
import type { SessionDependencies } from '../routing/session.js';
import { Session } from '../routing/session.js';
import { Preloader } from '../services/preloading/preloader.js';
import type { StrictBase } from '../strict/strict-node.js';
import type { LinkNotices } from '../wire/link-notices.js';
import { QUERY_KIND, type Queries } from '../wire/queries.js';
import type { Features } from '../wire/versions.js';

export interface CoreOptions
  extends CollectionOptions,
    Pick<BatchDependencies, 'valueBytesMax' | 'freeHeapBytes' | 'isCache'> {
  readonly self: NodeId;
  readonly peers: Pick<Peers, 'get' | 'values'>;
  readonly databases: Pick<Databases, 'stored' | 'storedNumbers' | 'stamp'>;
  readonly forwarding: Forwarding;
  readonly features: Features;
  /** See `WallClock.skewMs`. */
  readonly clockSkewMs: () => number;
  readonly notices: LinkNotices;
  readonly store: Store;
}

export class Core<S extends StrictKeys = StrictKeys> {
  readonly strict: S;
  readonly large: LargeCollections<Preloader>;
  readonly routing: SessionDependencies;
  readonly reader: KeyReader;
  readonly verdicts: ExpiryVerdicts;
  readonly leading: LeaderWork;
  decodeProgram: ProgramDecoder | undefined;
  readonly #deps: ExecutorDependencies;
  readonly #grants: Grants;
  readonly #batchReplica: BatchReplica;

  /**
   * Strict keyspaces and the executor depend on each other, so `makeStrict` must not call into its argument during
   * construction.
   */
  constructor(quorum: QuorumDependencies, options: CoreOptions, makeStrict: (base: StrictBase) => S) {
    const { self, peers, databases, forwarding, valueBytesMax, freeHeapBytes, isCache } = options;
    const table = new LockTable(quorum.world);
    const large = new LargeCollections(quorum, options, (target) => new Preloader(quorum, target));
    const deferredReplies = new DeferredReplies(quorum.world.timers, self);
    const strict = makeStrict({
      table,
      large,
      longAnswers: deferredReplies,
      grants: () => this.#grants,
      openSession: () => this.openSession(),
    });
    this.verdicts = new ExpiryVerdicts(quorum, table, strict, options.features);
    const locking = { quorum, table, large, strict, verdicts: this.verdicts, reader: new KeyReader(quorum, large) };
    const oneRows = new OneRowCache(() => quorum.replica.memoryBytesMax * ONE_ROW_CACHE_SHARE);
    const batches = new BatchSender(quorum, self, options.features, new IntentLog(quorum, options.store));
    const receipts = new Receipts(quorum);
    const openRequests = new OpenRequests(quorum, batches, receipts, peers);
    this.#batchReplica = new BatchReplica(quorum, receipts, {
      reaches: (id) => grants.reaches(id),
      unlock: (sender, record, stored) => grants.recordStored(sender, record, stored),
    });
    const grants: Grants = new Grants(locking, peers, batches, this.#batchReplica);
    const remote = new LockClient(quorum, grants, self, options.features);
    const hosts = new JobHosts(quorum, (to, jobs) => forwardPrograms(this.routing, to, jobs));
    const limits = { valueBytesMax, freeHeapBytes };
    this.#deps = {
      ...locking,
      ...limits,
      hosts,
      batches,
      receipts,
      oneRows,
      remote,
      databases,
      isCache,
    };
    const executor = new Executor(this.#deps);
    const routing = {
      quorum,
      features: options.features,
      executor,
      popGate: new PopGate(executor, options.commands),
      table,
      forwarding,
      deferredReplies,
      readBatcher: new ReadBatcher(quorum, forwarding, options.features),
      receipts,
      putReceipts: new PutReceipts(self, receipts, options.notices),
      openRequests,
    };
    this.#grants = grants;
    this.strict = strict;
    this.large = large;
    this.reader = locking.reader;
    const expiryReads = new ExpiryReads(routing, options.clockSkewMs);
    this.routing = { ...routing, batcher: new RequestBatcher(routing), expiryReads, strict, databases };
    this.leading = {
      writes: quorum.writes,
      revoke: (matches) => table.revoke(matches),
      whenUnlocked: (matches, done) => table.whenUnlocked(matches, done),
      whenRecovered: (leader) => openRequests.whenClosed(leader),
      whenCommitted: (leads) => {
        const writes = [
          ...[...batches.unfinished.values()].flatMap((record) => record.whenSettled(leads) ?? []),
          ...this.#batchReplica.tails.settleFor(leads),
        ];
        return writes.length === 0 ? undefined : Promise.all(writes);
      },
    };
  }

  get oneRows(): OneRowCache {
    return this.#deps.oneRows;
  }

  get intentLog(): IntentLog {
    return this.#deps.batches.log;
  }

  openSession(): Session {
    return new Session(this.routing);
  }

  /** Registers the core's query handlers, and returns the handler for all requests from peers. */
  serve(queries: Queries): InboundRequests {
    const { quorum, large, valueBytesMax } = this.#deps;
    const { deferredReplies, features } = this.routing;
    queries.on(
      QUERY_KIND.transaction,
      lockQueryHandler({ ...this.#deps, grants: this.#grants, deferredReplies, features }),
    );
    queries.on(QUERY_KIND.sameVersions, serveSameVersions(quorum, quorum.routes.partitionCount));
    queries.on(QUERY_KIND.batch, this.#batchReplica.answer);
    queries.on(QUERY_KIND.fence, this.#grants.fences.answer);
    queries.on(QUERY_KIND.outcome, this.routing.receipts.answer);
    queries.on(
      QUERY_KIND.programs,
      servePrograms(this.routing, (request) => this.decodeProgram?.(request)),
    );
    queries.on(QUERY_KIND.reads, serveReads(this.routing));
    queries.on(QUERY_KIND.expiryRead, serveExpiryReads(this.routing));
    queries.on(QUERY_KIND.rows, rowsQueryHandler(this.#deps));
    queries.on(
      QUERY_KIND.collection,
      collectionQueryHandler(quorum, large.preloader, (id, from) => deferredReplies.chunk(id, from)),
    );
    const requests = new InboundRequests({ ...this.routing, valueBytesMax }, queries);
    queries.on(QUERY_KIND.relayedUpdate, requests.answerRelayed);
    return requests;
  }

  /** Returns the approximate peak memory of decoded collections since the last call. */
  takeDecodedBytes(): number {
    return this.large.cache.takePeakBytes() + this.#deps.oneRows.bytes;
  }

  stop(): void {
    this.#deps.table.stop();
    this.#grants.stop();
    this.#deps.batches.stop();
    this.#deps.receipts.stop();
    this.#batchReplica.stop();
  }
}
