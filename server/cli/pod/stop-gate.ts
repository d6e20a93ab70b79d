/**
 * Decides when the node of a deleted pod may stop. With `podManagementPolicy: Parallel`, a rollout deletes the next pod
 * even if a lower one is unready, and older controllers ignore `minReadySeconds`. Does no I/O.
 */
import type { Outcome } from './local-node.js';
import type { PodStatus, StatefulSet } from './stateful-set.js';

/** The part of the grace period that is kept for a clean shutdown. */
const SHUTDOWN_MS = 90_000;
/** A node that cannot serve for this long is down already, and its restart may be the cure. */
const OUT_OF_SERVICE_MS = 30_000;
/** The longest wait if the API has never responded, since the stop may then be an uninstall. */
const BLIND_WAIT_MS = 300_000;
/** Deletions within this time count as one request to delete all pods. */
const AT_ONCE_MS = 30_000;

export interface Workload extends StatefulSet {
  readonly pods: readonly PodStatus[];
}

export interface Observation {
  readonly nowMs: number;
  /** Undefined if the API has failed. */
  readonly workload: Workload | undefined;
  /** If so, the API will not respond again. */
  readonly isTokenExpired?: boolean;
  /** The text of the node's `/readyz`, if it responds. */
  readonly readiness: string | undefined;
  /** The outcome of `DYNAMO CANSTOP`. */
  readonly canStop: Outcome;
}

/** After `abort`, the node stops too, but without the assurance that this is safe. */
export type Decision = { readonly action: 'stop' } | { readonly action: 'wait' | 'abort'; readonly reason: string };

const STOP: Decision = { action: 'stop' };

export class StopGate {
  #deadlineMs: number;
  #servedMs: number;
  /** The last time at which the token was valid or the node objected. */
  #heldMs: number;
  #workload: Workload | undefined;

  constructor(
    private readonly ordinal: number,
    startMs: number,
  ) {
    this.#deadlineMs = startMs + BLIND_WAIT_MS;
    this.#servedMs = startMs;
    this.#heldMs = startMs;
  }

  decide({ nowMs, workload = this.#workload, isTokenExpired, readiness, canStop }: Observation): Decision {
    // While the API fails, its last response stays in force, so that waiting pods do not all stop together.
    this.#workload = workload;
    let reason = objectionOf(canStop);
    if (reason !== undefined || !isTokenExpired) this.#heldMs = nowMs;
    if (workload !== undefined) {
      const deletion = workload.pods.find(({ ordinal }) => ordinal === this.ordinal)?.deletion;
      // Either the kubelet restarts the container after a failed probe, or all pods go, as with their namespace.
      if (deletion === undefined || areAllDeletedAtOnce(workload)) return STOP;
      this.#deadlineMs = deletion.deadlineMs - SHUTDOWN_MS;
      // An unready pod does not queue, because the others are waiting for it.
      const isUnready = readiness !== undefined && !readiness.startsWith('ready');
      if (!isUnready)
        reason ??= isTokenExpired
          ? this.#awaitedDelay(workload, deletion.atMs, nowMs)
          : this.#awaitedPod(workload, deletion.atMs, nowMs);
    }
    if (readiness !== undefined && !readiness.startsWith('no quorum') && canStop !== 'unreachable')
      this.#servedMs = nowMs;
    if (nowMs - this.#servedMs >= OUT_OF_SERVICE_MS) return STOP;
    if (reason !== undefined) return { action: nowMs < this.#deadlineMs ? 'wait' : 'abort', reason };
    return canStop === 'denied' ? { action: 'abort', reason: 'no login of the Secret may run DYNAMO CANSTOP' } : STOP;
  }

  /** Deleted pods stop in the order of their deletion, because `DYNAMO CANSTOP` would allow each of them alone. */
  #earlierPods(pods: readonly PodStatus[], deletedMs: number): PodStatus[] {
    return pods.filter(
      ({ ordinal, deletion }) => deletion !== undefined && (deletion.atMs - deletedMs || this.ordinal - ordinal) < 0,
    );
  }

  /** Replaces `#awaitedPod` when the list of pods can no longer change. Each earlier pod gets the time to stop. */
  #awaitedDelay({ minReadyMs, pods }: Workload, deletedMs: number, nowMs: number): string | undefined {
    const delayMs = minReadyMs + SHUTDOWN_MS * this.#earlierPods(pods, deletedMs).length;
    if (nowMs >= this.#heldMs + delayMs) return undefined;
    return `the token of the pod has expired, so a stop must be safe for ${delayMs / 1000} seconds`;
  }

  #awaitedPod({ replicas, minReadyMs, pods }: Workload, deletedMs: number, nowMs: number): string | undefined {
    const earlier = this.#earlierPods(pods, deletedMs).at(0);
    if (earlier !== undefined) return `pod ${earlier.ordinal} stops first`;
    for (let ordinal = 0; ordinal < replicas; ordinal++) {
      const { deletion, readySinceMs } = pods.find((pod) => pod.ordinal === ordinal) ?? {};
      // Pods that were deleted later wait for this one.
      if (deletion !== undefined) continue;
      if (readySinceMs === undefined) return `pod ${ordinal} is not ready`;
      if (nowMs < readySinceMs + minReadyMs) return `pod ${ordinal} has been ready for less than minReadySeconds`;
    }
    return undefined;
  }
}

/** A missing pod may have gone long ago, so it does not count as deleted. */
function areAllDeletedAtOnce({ replicas, pods }: Workload): boolean {
  const timesMs = pods.flatMap(({ deletion }) => deletion?.atMs ?? []);
  const areAllDeleted = timesMs.length === pods.length && pods.length >= replicas;
  return areAllDeleted && Math.max(...timesMs) - Math.min(...timesMs) <= AT_ONCE_MS;
}

function objectionOf(canStop: Outcome): string | undefined {
  if (canStop === 'unreachable' || canStop === 'silent') return 'the node does not respond';
  // NOSPARE follows from a keyspace's settings, so waiting would not help.
  return typeof canStop === 'string' || canStop.reason.startsWith('NOSPARE') ? undefined : canStop.reason;
}
