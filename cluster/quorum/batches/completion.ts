/** Writes the rows of a decided record to W replicas with ordinary puts. Any node that has the record can do this. */

import { withTimeout } from '../../background/deadline.js';
import type { Failure } from '../../failure.js';
import { endOfTick } from '../../ports/timers.js';
import { callPeer } from '../../wire/peer-calls.js';
import type { QuorumDependencies } from '../dependencies.js';
import { encodeSameVersions } from '../same-versions.js';
import { type FinalRow, leaveToHandoff, type WriteProgress, writeAll } from '../write-all.js';
import { addReplicaSets, routeOf } from './batch-route.js';
import { COMPLETION_RETURN_MS, COMPLETION_STALL_MS, LAGGING_REPLICA_MS_MAX, STEPS_IN_FLIGHT_MAX } from './limits.js';

export interface CompletionOptions {
  /** `step` lets replicas store the rows individually or in bulk. */
  readonly scope: 'part' | 'step';
  /** Called once, when the keys may be unlocked. */
  readonly progressed?: ((progress: WriteProgress) => void) | undefined;
  /** Must call `write`, which stores a step locally if its rows are in memory. */
  readonly around?: (write: () => void) => void;
}

export class Completion {
  /** Resolves when all rows are written, or with a failure once the outcome is in doubt. Writing then continues. */
  readonly outcome: Promise<Failure | undefined>;
  /** Resolves when all rows are written or left to hinted handoff. */
  readonly ended: Promise<void>;
  #answer: (failure: Failure | undefined) => void = () => undefined;
  /** The steps that W replicas have not acknowledged yet. */
  readonly #inFlight = new Set<Promise<void>>();
  #progressed: CompletionOptions['progressed'];
  #advancedUs: number;
  #stepCount = 0;
  #isInDoubt = false;
  /** The steps that the local replica lacks, plus one until all have been started. */
  #unstored = 1;
  #state: 'writing' | 'abandoned' | 'ended' = 'writing';

  constructor(
    private readonly node: QuorumDependencies,
    private readonly steps: () => Iterable<readonly FinalRow[]>,
    private readonly options: CompletionOptions,
  ) {
    this.#progressed = options.progressed;
    this.#advancedUs = node.world.clock.monotonicUs();
    this.outcome = new Promise((resolve) => {
      this.#answer = resolve;
    });
    this.ended = this.#run();
  }

  /** Resolves when all rows are written, or when waiting for that would block a leader indefinitely. */
  async whenSettled(): Promise<void> {
    const { clock, timers } = this.node.world;
    const leftMs = (): number => COMPLETION_STALL_MS - (clock.monotonicUs() - this.#advancedUs) / 1000;
    while (this.#state !== 'ended' && leftMs() > 0) await withTimeout(timers, Math.ceil(leftMs()), this.ended);
    // The caller may be the missing replica, which announces itself before this node's link to it is up.
    if (this.#state !== 'ended') await withTimeout(timers, COMPLETION_RETURN_MS, this.ended);
  }

  /**
   * A quorum does not wait for the slowest replica, which would then block on its backlog until it counts as down. A
   * peer answers this empty query after the puts that were sent before it.
   */
  #awaitReplicas(rows: readonly FinalRow[]): Promise<unknown> {
    const { peers } = routeOf(this.node, addReplicaSets(this.node, [], rows), () => true);
    const responses = Promise.all(peers.map((peer) => callPeer(peer, encodeSameVersions([]))));
    return withTimeout(this.node.world.timers, LAGGING_REPLICA_MS_MAX, responses);
  }

  async #run(): Promise<void> {
    let sent: FinalRow[] = [];
    for (const rows of this.steps()) {
      if (sent.length >= this.node.thresholds.keysPerStep) await this.#awaitReplicas(sent.splice(0));
      if (this.options.scope === 'part' && this.#state === 'writing') sent = sent.concat(rows);
      if (this.#stepCount++ > 0) await endOfTick(this.node.world.timers);
      if (this.#inFlight.size >= STEPS_IN_FLIGHT_MAX) await Promise.race(this.#inFlight);
      if (this.node.leaders.isStopped) this.#state = 'abandoned';
      if (this.#state === 'writing') this.#write(rows);
      else leaveToHandoff(this.node, rows);
    }
    this.#stored();
    await Promise.all(this.#inFlight);
    this.#report('elsewhere');
    this.#answer(this.#state === 'writing' ? undefined : STOPPED);
    this.#state = 'ended';
  }

  #write(rows: readonly FinalRow[]): void {
    const { scope, around = (write) => write() } = this.options;
    const failed = (failure: Failure | undefined): void => {
      if (failure !== undefined && !this.#isInDoubt) void this.#doubt(failure);
    };
    const progressed = (progress: WriteProgress): void => (progress === 'local' ? this.#stored() : undefined);
    this.#unstored++;
    const written = new Promise<boolean>((resolve) =>
      around(() => writeAll(this.node, rows, scope, failed, progressed, resolve)),
    );
    const step = written.then((isWritten) => {
      this.#inFlight.delete(step);
      if (isWritten) this.#advancedUs = this.node.world.clock.monotonicUs();
      else this.#state = 'abandoned';
    });
    this.#inFlight.add(step);
  }

  /**
   * The remaining steps may wait for a replica for minutes. Before the keys are unlocked, this node therefore stores
   * all steps, so that no reader sees only some of them.
   */
  async #doubt(failure: Failure): Promise<void> {
    this.#isInDoubt = true;
    for (const rows of this.#stepCount > 1 ? this.steps() : []) {
      if (this.node.leaders.isStopped) break;
      leaveToHandoff(this.node, rows);
      await endOfTick(this.node.world.timers);
    }
    this.#report('elsewhere');
    this.#answer(failure);
  }

  #stored(): void {
    if (--this.#unstored === 0 && this.#state === 'writing') this.#report('local');
  }

  #report(progress: WriteProgress): void {
    const progressed = this.#progressed;
    this.#progressed = undefined;
    progressed?.(progress);
  }
}

const STOPPED: Failure = { code: 'OutcomeUnknown', reason: 'the node stopped during the commit' };
