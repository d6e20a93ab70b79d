/** The progress of transfers, for operators. Pure: the time is passed in. */
import type { NodeId } from '../../ring/ring.js';
import { RATE_SECONDS } from './limits.js';

/** The transfers from or to one other node. */
export interface TransferProgress {
  readonly direction: 'incoming' | 'outgoing';
  readonly peer: NodeId;
  /** A partition counts once per distinct replication factor N. */
  readonly partitionsDone: number;
  readonly partitionsTotal: number;
  /** Keys and bytes transferred, in total and per second. */
  readonly keys: number;
  readonly bytes: number;
  readonly keysPerSecond: number;
  readonly bytesPerSecond: number;
  /** Estimated remaining time at the average rate so far, or undefined if unknown. */
  readonly etaSeconds: number | undefined;
  /** Wall-clock time. */
  readonly startedMs: number;
  /** Wall-clock time since which this node has waited for the peer to come up, or undefined if it is not waiting. */
  readonly waitsSinceMs: number | undefined;
}

const US_PER_S = 1_000_000;

/** A sliding-window rate, with one bucket per second of the monotonic clock. */
class Rate {
  readonly #sums = new Float64Array(RATE_SECONDS);
  readonly #seconds = new Float64Array(RATE_SECONDS).fill(-1);

  add(amount: number, nowUs: number): void {
    const second = Math.floor(nowUs / US_PER_S);
    const at = second % RATE_SECONDS;
    if (this.#seconds[at] !== second) this.#sums[at] = 0;
    this.#seconds[at] = second;
    this.#sums[at] = (this.#sums[at] ?? 0) + amount;
  }

  /** `sinceUs` is the start time of the transfer. */
  perSecond(nowUs: number, sinceUs: number): number {
    const second = Math.floor(nowUs / US_PER_S);
    let sum = 0;
    for (const [at, amount] of this.#sums.entries()) {
      if ((this.#seconds[at] ?? -1) > second - RATE_SECONDS) sum += amount;
    }
    return sum / Math.min(RATE_SECONDS, Math.max(1, (nowUs - sinceUs) / US_PER_S));
  }
}

/** The transfers to or from one other node, beginning with the first page. */
class PeerProgress {
  keys = 0;
  bytes = 0;
  readonly done = new Set<number>();
  readonly keyRate = new Rate();
  readonly byteRate = new Rate();

  constructor(
    readonly startedMs: number,
    readonly startedUs: number,
  ) {}
}

/** All transfers of one direction. */
export class ProgressTracker {
  readonly #byPeer = new Map<NodeId, PeerProgress>();

  constructor(private readonly direction: TransferProgress['direction']) {}

  /** A page was moved to or from `peer`. */
  moved(peer: NodeId, keys: number, bytes: number, now: { nowMs: number; nowUs: number }): void {
    const progress = this.#begin(peer, now);
    progress.keys += keys;
    progress.bytes += bytes;
    progress.keyRate.add(keys, now.nowUs);
    progress.byteRate.add(bytes, now.nowUs);
  }

  /** A partition was moved completely. */
  done(peer: NodeId, group: number, now: { nowMs: number; nowUs: number }): void {
    this.#begin(peer, now).done.add(group);
  }

  /**
   * Reports all active transfers and discards finished ones. `left` has the remaining group ids per peer, and `waits`
   * the peers that are down.
   */
  report(
    left: ReadonlyMap<NodeId, ReadonlySet<number>>,
    now: { nowMs: number; nowUs: number },
    waits: ReadonlyMap<NodeId, { readonly sinceMs: number }> = new Map(),
  ): TransferProgress[] {
    for (const [peer, groups] of left) if (groups.size > 0) this.#begin(peer, now);
    const reports: TransferProgress[] = [];
    for (const [peer, progress] of this.#byPeer) {
      const waiting = [...(left.get(peer) ?? [])].filter((group) => !progress.done.has(group)).length;
      if ((left.get(peer)?.size ?? 0) === 0) {
        this.#byPeer.delete(peer);
        continue;
      }
      reports.push({
        direction: this.direction,
        peer,
        partitionsDone: progress.done.size,
        partitionsTotal: progress.done.size + waiting,
        keys: progress.keys,
        bytes: progress.bytes,
        keysPerSecond: progress.keyRate.perSecond(now.nowUs, progress.startedUs),
        bytesPerSecond: progress.byteRate.perSecond(now.nowUs, progress.startedUs),
        etaSeconds: waits.has(peer) ? undefined : etaSeconds(progress, waiting, now.nowUs),
        startedMs: progress.startedMs,
        waitsSinceMs: waits.get(peer)?.sinceMs,
      });
    }
    return reports;
  }

  #begin(peer: NodeId, { nowMs, nowUs }: { nowMs: number; nowUs: number }): PeerProgress {
    let progress = this.#byPeer.get(peer);
    if (progress === undefined) {
      progress = new PeerProgress(nowMs, nowUs);
      this.#byPeer.set(peer, progress);
    }
    return progress;
  }
}

function etaSeconds({ done, startedUs }: PeerProgress, waiting: number, nowUs: number): number | undefined {
  if (waiting === 0) return 0;
  if (done.size === 0) return undefined;
  return Math.ceil((((nowUs - startedUs) / US_PER_S) * waiting) / done.size);
}
