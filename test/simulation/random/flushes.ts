/**
 * Injects flushes of the clients' database, and database swaps, and checks these invariants:
 *
 * - Every node that stayed reachable knows of a flush by the time it is acknowledged.
 * - Writes that such a node acknowledged before the flush are gone, and no notified node returns them.
 * - Dots that it mints after the flush are above the watermark, so the flush does not excuse their loss.
 * - At the end, all nodes agree on the state of the databases.
 *
 * Writes accepted by unreachable nodes are ordered against the flush by those nodes' clocks. The checks excuse the loss
 * of any write up to the watermark.
 */

import type { ClusterNode } from '../../../cluster/node.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { epochCounterIn } from '../../../cluster/versioning/format-10/counter.js';
import { COUNTER } from '../../../cluster/versioning/kinds.js';
import { originCounterIn } from '../../../cluster/versioning/merging/history.js';
import type { Cluster } from '../world/cluster.js';
import type { Incarnation, Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import { DB, nameOfRow } from '../world/row-name.js';
import type { Trace } from '../world/trace.js';
import type { History, Request } from './history.js';
import { type DotName, dotName, type Ledger } from './ledger.js';

const SWAP_CHANCE = 0.2;
const DATABASES = 16;

export interface FlushDeps {
  readonly cluster: Cluster;
  readonly trace: Trace;
  readonly history: History;
  readonly ledger: Ledger;
  readonly violation: (text: string) => void;
}

/** An acknowledged flush. */
interface Flush {
  readonly upTo: number;
  readonly host: string;
  readonly startedAt: number;
  readonly endedAt: number;
  /** The node that ran the flush and the nodes that stayed reachable throughout. */
  readonly notifiedHosts: ReadonlySet<string>;
}

/** A flush watermark, and the logical time in the history from which a process must know it. */
interface Notification {
  readonly upTo: number;
  readonly at: number;
}

export class Flushes {
  readonly #random: Prng;
  readonly #deps: FlushDeps;
  readonly #acknowledged: Flush[] = [];
  /** The flushes that each process was notified of, in order. */
  readonly #notifications = new Map<Incarnation, Notification[]>();
  #begun = 0;

  constructor(random: Prng, deps: FlushDeps) {
    this.#random = random;
    this.#deps = deps;
  }

  /** Whether any flush was requested. Even a failed one may have taken effect. */
  get anyBegun(): boolean {
    return this.#begun > 0;
  }

  /** Checks that every dot the node mints from now on is above the watermarks it knows. */
  watch({ host, incarnation }: Machine, { replica }: ClusterNode): void {
    if (incarnation === undefined) return;
    const store = replica.store.bind(replica);
    replica.store = (address, record, durability, waiter) => {
      const upTo = this.#watermarkAt(incarnation, Number.POSITIVE_INFINITY);
      const [newest] = decodeObject(record).siblings;
      if (newest !== undefined && newest.dot.counter <= upTo) {
        this.#deps.violation(
          `flushed before it was written: ${dotName(newest.dot)} of ${nameOfRow(address)} at ${host}`,
        );
      }
      return store(address, record, durability, waiter);
    };
  }

  /** Makes the machine's node flush the database or, occasionally, swap two databases. */
  inject(machine: Machine): void {
    const { incarnation, node } = machine;
    if (incarnation === undefined || node === undefined) return;
    if (this.#random.chance(SWAP_CHANCE)) {
      const [a, b] = [this.#random.below(DATABASES), this.#random.below(DATABASES)];
      this.#deps.trace.line(machine.host, `swaps the databases ${a} and ${b}`);
      void node.databases.swap(a, b);
      return;
    }
    const { cluster, history, trace } = this.#deps;
    trace.line(machine.host, 'flushes');
    this.#begun++;
    const startedAt = history.mark();
    const reachable = new Map<Machine, number>();
    for (const each of cluster.machines) {
      const view = node.peers.get(each.id)?.view();
      if (view?.reachable === true) reachable.set(each, view.changes);
    }
    void node.databases.flush([DB]).then((upTo) => {
      if (!incarnation.alive || typeof upTo !== 'number') return;
      const reached = cluster.machines.filter((each) => {
        if (each === machine) return true;
        const changes = reachable.get(each);
        return each.node !== undefined && changes !== undefined && changes === node.peers.get(each.id)?.view().changes;
      });
      trace.line(machine.host, `has flushed up to ${upTo}, with ${reached.map(({ host }) => host).join(',')}`);
      for (const each of reached) this.#recordNotified(each, upTo);
      this.#acknowledged.push({
        upTo,
        host: machine.host,
        startedAt,
        endedAt: history.mark(),
        notifiedHosts: new Set(reached.map(({ host }) => host)),
      });
    });
  }

  /**
   * Returns the writes of a key that may be missing: those up to the final watermark, and increments of a base value
   * below it.
   */
  excusedOf(key: string): ReadonlySet<DotName> {
    const upTo = this.#finalWatermark();
    const names = new Set<DotName>();
    for (const { name, sibling } of this.#deps.ledger.mintedOf(key)) {
      const { dot, kind, value, history } = sibling;
      const addsTo = kind === COUNTER ? epochCounterIn(value, 0) : history && originCounterIn(history);
      if (dot.counter <= upTo || (addsTo !== undefined && addsTo < upTo)) names.add(name);
    }
    return names;
  }

  /** Checks the invariants at the end, once the cluster has converged. */
  check(keys: readonly string[], finalDots: (key: string) => readonly DotName[]): void {
    const { cluster, history, violation } = this.#deps;
    const known = new Set(cluster.machines.map(({ node }) => JSON.stringify(knownTo(node))));
    if (known.size > 1) violation(`no agreement about databases: ${[...known].join(' or ')}`);
    for (const key of keys) {
      const excused = this.excusedOf(key);
      for (const name of finalDots(key)) if (excused.has(name)) violation(`outlived a flush: ${key} holds ${name}`);
    }
    for (const flush of this.#acknowledged) for (const request of history.requests) this.#checkRequest(flush, request);
  }

  #checkRequest({ upTo, host, startedAt, endedAt, notifiedHosts }: Flush, request: Request): void {
    const { ledger, violation } = this.#deps;
    const { id, key, kind, outcome } = request;
    if (kind === 'get' && request.startedAt > endedAt && request.incarnation !== undefined) {
      if (this.#watermarkAt(request.incarnation, request.startedAt) < upTo) return;
      for (const { dot } of request.object?.siblings ?? []) {
        if (dot.counter <= upTo) violation(`outlived a flush: get ${id} of ${key} was shown ${dotName(dot)}`);
      }
      return;
    }
    if (kind === 'get' || outcome !== 'acknowledged' || (request.endedAt ?? startedAt) >= startedAt) return;
    for (const name of request.dot === undefined ? ledger.dotsOf(id) : [request.dot]) {
      const minted = ledger.mintedOf(key).find((each) => each.name === name);
      if (minted !== undefined && minted.sibling.dot.counter > upTo && notifiedHosts.has(minted.host)) {
        violation(`outlived a flush: ${kind} ${id} of ${key} at ${minted.host} was before that at ${host}`);
      }
    }
  }

  #recordNotified({ host, incarnation, node }: Machine, upTo: number): void {
    if (incarnation === undefined) return;
    if (node !== undefined && node.databases.flushedUpTo(DB) < upTo) {
      this.#deps.violation(`not told of a flush: ${host}`);
      return;
    }
    const notifications = this.#notifications.get(incarnation) ?? [];
    notifications.push({ upTo, at: this.#deps.history.mark() });
    this.#notifications.set(incarnation, notifications);
  }

  /** Returns the highest watermark that the process was notified of before logical time `at`. */
  #watermarkAt(incarnation: Incarnation, at: number): number {
    const notifications = this.#notifications.get(incarnation) ?? [];
    return notifications.reduce((highest, each) => (each.at < at ? Math.max(highest, each.upTo) : highest), 0);
  }

  #finalWatermark(): number {
    return Math.max(0, ...this.#deps.cluster.machines.map(({ node }) => node?.databases.flushedUpTo(DB) ?? 0));
  }
}

function knownTo(node: ClusterNode | undefined): unknown {
  if (node === undefined) return undefined;
  const dbs = Array.from({ length: DATABASES }, (_, db) => db);
  return dbs.map((db) => [node.databases.stored(db), node.databases.flushedUpTo(db)]);
}
