/**
 * The phase of a run after all faults have ended. The cluster must converge on its own within a bounded simulated time.
 */
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { Convergence } from '../checkers/convergence.js';
import type { Cluster } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import type { Scheduler } from '../world/scheduler.js';
import type { History } from './history.js';
import type { MembershipChanges } from './membership-changes.js';

const SETTLE_MS_MIN = 15_000;
/**
 * Deadline for convergence. Hinted handoff backs off for up to a minute after a failure, and each node runs
 * anti-entropy with a random peer at least every two seconds.
 */
const SETTLE_MS_MAX = 120_000;
/**
 * Deadline for membership changes. They may complete one after another, since a node leaves only once its successors
 * hold all its data.
 */
const CHANGES_MS_MAX = 180_000;
const POLL_MS = 500;
/** Larger clusters are polled less often, because each poll compares all their data. */
const FULL_RATE_MACHINES_MAX = 20;
const SHORT_POLL_MS = 20;

export interface RecoveryDeps {
  readonly scheduler: Scheduler;
  readonly cluster: Cluster;
  readonly history: History;
  readonly keys: readonly string[];
  readonly settlement: Convergence;
  readonly changes: MembershipChanges;
  readonly nextId: () => number;
  readonly violation: (text: string) => void;
}

export class RecoveryPhase {
  readonly #deps: RecoveryDeps;
  #readsInFlight = 0;

  constructor(deps: RecoveryDeps) {
    this.#deps = deps;
  }

  /**
   * Waits until membership changes have completed and all nodes reach each other. Returns false if they do not connect
   * in time.
   */
  async untilStable(): Promise<boolean> {
    const { changes, cluster } = this.#deps;
    // Nodes take a few seconds to detect links that a stall has broken.
    await this.#pause(SETTLE_MS_MIN);
    if (changes.begun > 0) {
      await this.#until(() => changes.pending().length === 0, CHANGES_MS_MAX, POLL_MS);
      for (const text of changes.pending()) this.#deps.violation(text);
    }
    return this.#waitFor(() => cluster.isFullyConnected(), 'all nodes to reach each other');
  }

  /** Waits until the cluster has repaired everything by itself. */
  async settle(): Promise<void> {
    const { cluster, settlement, violation } = this.#deps;
    const pollMs = POLL_MS * Math.max(1, Math.floor(cluster.machines.length / FULL_RATE_MACHINES_MAX));
    await this.#until(() => settlement.problems().length === 0, SETTLE_MS_MAX, pollMs);
    for (const text of settlement.problems()) violation(text);
  }

  /** Reads every key through every node to trigger read repair. */
  async sweep(): Promise<void> {
    for (const machine of this.#deps.cluster.machines) {
      for (const key of this.#deps.keys) this.#readThrough(machine, key);
      await this.#waitFor(() => this.#readsInFlight === 0, 'the reads of a sweep');
      await this.#pause(300);
    }
  }

  async flush(): Promise<void> {
    let left = 0;
    for (const { node } of this.#deps.cluster.machines) {
      left++;
      node?.replica.flush().then(
        () => left--,
        (error: unknown) => this.#deps.violation(`no flush in peace: ${String(error)}`),
      );
    }
    await this.#waitFor(() => left === 0, 'the flushes');
  }

  #readThrough({ host, incarnation, node }: Machine, key: string): void {
    const { history, nextId, violation } = this.#deps;
    const id = nextId();
    const request = history.begin({ id, client: -1, session: id, host, incarnation, key, kind: 'get' });
    this.#readsInFlight++;
    const session = node?.openSession();
    session?.get(this.#deps.cluster.addressOf(key), undefined, (_state, failure, bytes) => {
      this.#readsInFlight--;
      history.end(request, failure === undefined ? 'acknowledged' : 'refused');
      if (failure !== undefined) violation(`no answer in peace: ${key} at ${host}: ${failure.code}`);
      if (bytes !== undefined) request.object = decodeObject(Buffer.from(bytes.subarray(0, objectLength(bytes))));
    });
  }

  async #waitFor(isDone: () => boolean, what: string): Promise<boolean> {
    await this.#until(isDone, SETTLE_MS_MAX, SHORT_POLL_MS);
    const done = isDone();
    if (!done) this.#deps.violation(`waited in vain for ${what}`);
    return done;
  }

  async #until(isDone: () => boolean, withinMs: number, pollMs: number): Promise<void> {
    const untilUs = this.#deps.scheduler.nowUs + withinMs * 1000;
    while (!isDone() && this.#deps.scheduler.nowUs < untilUs) await this.#pause(pollMs);
  }

  async #pause(ms: number): Promise<void> {
    await this.#deps.scheduler.run(this.#deps.scheduler.nowUs + ms * 1000);
  }
}
