/**
 * A wave queries the primaries of several partitions in parallel for their next keys, and merges the pages once every
 * keyspace class has a read quorum. As for a get, the primaries beyond that quorum are queried only if one is late or
 * fails, and fallbacks replace unreachable ones. Without a quorum, the result is a read failure rather than an
 * incomplete list.
 */

import { addTo } from '../../bytes/add-to.js';
import type { Failure } from '../../failure.js';
import type { QuorumChange } from '../../placement/keyspaces/quorum-changes.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import { mayMissOtherWrites } from '../../quorum/changed-quorums.js';
import type { ReadDependencies } from '../../quorum/dependencies.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { HEDGE_MS } from './limits.js';
import { type HolderRole, type MergedPage, mergePages, type ReceivedPage, siblingCandidates } from './merge-pages.js';
import { decodeScanResponse, encodeScanQuery, type ScanPage, type ScanQuery } from './page.js';
import type { ScanPosition } from './scan-position.js';
import { missingResponses, type QuorumClass, quorumClassOf, type ScanQuorum, scanQuorumOf } from './scan-quorum.js';
import type { ScanResponder } from './scan-responder.js';

/** Quorum state for one position of the query. */
interface PartitionRead {
  readonly position: ScanPosition;
  /** One quorum per `QuorumClass`. */
  readonly quorums: readonly ScanQuorum[];
  readonly queried: Set<Target>;
  readonly received: Map<Target, ScanPage>;
  /** Nodes that need more time. */
  readonly late: Set<Target>;
  outstanding: number;
  outcome: MergedPage | Failure | undefined;
}

/** The result for each position of the query, in order. */
export type WaveOutcome = readonly (MergedPage | Failure)[];

/** Queries the replicas. A page that covers an empty hash range means the caller must retry. Never rejects. */
export function runWave(
  node: ReadDependencies,
  responder: ScanResponder,
  classes: readonly QuorumClass[],
  query: ScanQuery,
): Promise<WaveOutcome> {
  return new Promise((resolve) => new ScanWave(node, responder, classes, query, resolve).start());
}

class ScanWave {
  readonly #reads: readonly PartitionRead[];
  readonly #changes: readonly QuorumChange[];
  #pending: number;
  #hedge: Timer | undefined;

  constructor(
    private readonly node: ReadDependencies,
    private readonly responder: ScanResponder,
    private readonly classes: readonly QuorumClass[],
    private readonly query: ScanQuery,
    private readonly done: (outcome: WaveOutcome) => void,
  ) {
    this.#reads = query.positions.map((position) => ({
      position,
      quorums: classes.map((kind) => scanQuorumOf(kind, node.routes.placement(position.partition, kind.n))),
      queried: new Set(),
      received: new Map(),
      late: new Set(),
      outstanding: 0,
      outcome: undefined,
    }));
    this.#changes = node.quorumChanges.under('');
    this.#pending = this.#reads.length;
  }

  start(): void {
    const { leaders, world } = this.node;
    if (!leaders.areAllCaughtUp || this.#changes.length > 0) {
      this.#send(this.#reads, unqueriedPrimaries);
      return;
    }
    this.#hedge = world.timers.after(HEDGE_MS, () => {
      const unfinished = this.#reads.filter(({ outcome }) => outcome === undefined);
      this.#send(unfinished, unqueriedPrimaries);
    });
    this.#send(this.#reads, (read) => this.#firstChoice(read));
  }

  /** The choice is stable, so that only these nodes need a window. A slow node has given up its share. */
  #firstChoice({ quorums }: PartitionRead): readonly Target[] {
    const rankOf = ({ id, peer }: Target): number =>
      peer === undefined ? 0 : this.node.leaders.hasFullShare(id) ? 1 : 2;
    const chosen = quorums.flatMap(({ primaries, needed }) =>
      primaries
        .filter(isReachable)
        .sort((a, b) => rankOf(a) - rankOf(b))
        .slice(0, needed),
    );
    return [...new Set(chosen)];
  }

  /** Queries the nodes that `targetsOf` returns for each read, with one query per node. */
  #send(reads: readonly PartitionRead[], targetsOf: (read: PartitionRead) => readonly Target[]): void {
    const byTarget = new Map<Target, PartitionRead[]>();
    for (const read of reads) {
      for (const target of targetsOf(read)) {
        read.queried.add(target);
        read.outstanding++;
        addTo(byTarget, target, read);
      }
    }
    for (const [target, queried] of byTarget) void this.#sendTo(target, queried);
    for (const read of reads) if (read.outstanding === 0) this.#advance(read);
  }

  async #sendTo(target: Target, reads: readonly PartitionRead[]): Promise<void> {
    const positions = reads.map(({ position }) => position);
    const pages = await this.#pagesOf(target, { ...this.query, positions });
    for (const [index, read] of reads.entries()) {
      read.outstanding--;
      const page = pages?.[index];
      if (page !== undefined && page.upTo === read.position.after) read.late.add(target);
      else if (page !== undefined) read.received.set(target, page);
      this.#advance(read);
    }
  }

  async #pagesOf(target: Target, query: ScanQuery): Promise<readonly (ScanPage | undefined)[] | undefined> {
    const { peer } = target;
    if (peer === undefined) return this.responder.pages(query);
    const response = await queryPeer(peer, QUERY_KIND.scan, encodeScanQuery(query));
    if (typeof response === 'string') return undefined;
    return decodeScanResponse(response, query.positions, query);
  }

  #advance(read: PartitionRead): void {
    if (read.outcome !== undefined) return;
    const { quorums, received, late, outstanding, position } = read;
    const spare = unqueriedPrimaries(read);
    const isAnyAwaited = outstanding + late.size + spare.length > 0;
    if (quorums.every((quorum) => this.#missing(quorum, [...received.keys()], isAnyAwaited) === 0)) {
      this.#finish(read, this.#merged(read));
      return;
    }
    if (outstanding > 0) return;
    if (spare.length > 0) {
      this.#send([read], () => spare);
      return;
    }
    const responders = [...received.keys(), ...late];
    const missing = quorums.map((quorum) => this.#missing(quorum, responders, false));
    const lacking = missing.findIndex((count) => count > 0);
    const fallbacks = fallbacksOf(read, missing, this.#changes.length > 0);
    if (lacking < 0) this.#finish(read, { keys: [], examined: 0, upTo: position.after });
    else if (fallbacks.length > 0) this.#send([read], () => fallbacks);
    else {
      this.node.counters.read_quorum_failures++;
      const { needed } = quorums[lacking];
      this.#finish(read, { code: 'ReadQuorumNotMet', answered: needed - missing[lacking], needed });
    }
  }

  #missing(quorum: ScanQuorum, responders: readonly Target[], isAnyAwaited: boolean): number {
    const { node } = this;
    const mayMiss = (change: QuorumChange): boolean => mayMissOtherWrites(node, quorum.placement, change, responders);
    return missingResponses(node.leaders, quorum, responders, isAnyAwaited) || Number(this.#changes.some(mayMiss));
  }

  #merged({ quorums, received }: PartitionRead): MergedPage {
    const { keyspaces } = this.node;
    const pages = Array.from(received, ([target, page]): ReceivedPage => {
      // After a change of the quorums any node may have the latest write, so a read decides unless all agree.
      const roles = quorums.map((quorum) => (this.#changes.length > 0 ? 'primary' : roleOf(quorum, target)));
      return { page, role: (key) => roles[quorumClassOf(this.classes, keyspaces, key)] ?? 'none' };
    });
    return this.query.findsSiblings ? siblingCandidates(pages) : mergePages(pages);
  }

  #finish(read: PartitionRead, outcome: MergedPage | Failure): void {
    read.outcome = outcome;
    this.#pending--;
    if (this.#pending > 0) return;
    this.#hedge?.stop();
    this.done(this.#reads.flatMap((read) => read.outcome ?? []));
  }
}

function unqueriedPrimaries({ quorums, queried }: PartitionRead): readonly Target[] {
  const primaries = new Set(quorums.flatMap((quorum) => quorum.primaries));
  return [...primaries].filter((target) => isReachable(target) && !queried.has(target));
}

/** Picks one fallback for each missing response. With `isAnyUseful`, also for keyspaces that are not sloppy. */
function fallbacksOf(
  { quorums, queried }: PartitionRead,
  missing: readonly number[],
  isAnyUseful: boolean,
): readonly Target[] {
  const isLeft = (target: Target): boolean => isReachable(target) && !queried.has(target);
  const candidatesOf = ({ fallbacks, placement }: ScanQuorum) => (isAnyUseful ? placement.targets : fallbacks);
  return [...new Set(quorums.flatMap((quorum, at) => candidatesOf(quorum).filter(isLeft).slice(0, missing[at])))];
}

function roleOf({ primaries, fallbacks }: ScanQuorum, target: Target): HolderRole {
  if (primaries.includes(target)) return 'primary';
  return fallbacks.includes(target) ? 'fallback' : 'none';
}
