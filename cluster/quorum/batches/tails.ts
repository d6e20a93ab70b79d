/** The records that this node has accepted as a witness, until it knows that W replicas have their rows. */
import type { Timer } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import type { QuorumDependencies } from '../dependencies.js';
import { stretchOf } from '../key-placement.js';
import type { FinalRow } from '../write-all.js';
import { unpackSteps } from './batch-message.js';
import { Completion } from './completion.js';
import { STEP_MS_MAX, TAIL_MS_MAX } from './limits.js';

/** The rows of a record that needed several messages. */
export interface HeldSteps {
  readonly steps: readonly Buffer[];
  /** The address names of the keys. */
  readonly names: ReadonlySet<string>;
  readonly isSeparable: boolean;
  /** Whether the sender has failed, or has lost its locks. */
  isSenderGone(): boolean;
}

export interface Tail {
  readonly sender: NodeId;
  readonly id: number;
  rows: readonly FinalRow[];
  large: HeldSteps | undefined;
  /** This node's eligibility epoch when it accepted the record. */
  readonly epoch: number;
  /** Checks left until this node completes the record itself. */
  checksLeft: number;
  completion: Completion | undefined;
  isCommitted: Promise<boolean> | undefined;
}

const COMMITTED = Promise.resolve(true);
const CHECK_MS = TAIL_MS_MAX / 2;

export class Tails {
  /** By sender, then by record id. */
  readonly #tails = new Map<NodeId, Map<number, Tail>>();
  #timer: Timer | undefined;

  constructor(private readonly node: QuorumDependencies) {}

  /** HOT PATH. */
  add(sender: NodeId, id: number, rows: readonly FinalRow[], large?: HeldSteps): Tail {
    const { leaders, world } = this.node;
    const tails = this.#tails.get(sender) ?? new Map<number, Tail>();
    const checksLeft = large === undefined ? 1 : Math.ceil((TAIL_MS_MAX + large.steps.length * STEP_MS_MAX) / CHECK_MS);
    const { epoch } = leaders;
    const tail = tails.get(id) ?? {
      sender,
      id,
      rows,
      large,
      epoch,
      checksLeft,
      completion: undefined,
      isCommitted: undefined,
    };
    this.#tails.set(sender, tails.set(id, tail));
    if (!leaders.isStopped) this.#timer ??= world.timers.every(CHECK_MS, () => this.#completeOverdue());
    return tail;
  }

  has(sender: NodeId, id: number): boolean {
    return this.#tails.get(sender)?.has(id) === true;
  }

  /** HOT PATH. The sender reports that W replicas have the rows. */
  committed(sender: NodeId, id: number): void {
    const tail = this.#tails.get(sender)?.get(id);
    if (tail === undefined) return;
    tail.isCommitted = COMMITTED;
    this.node.leases.settleAll(tail.rows);
    this.#drop(tail);
  }

  /** Writes the rows to W replicas. Resolves to whether the record's receipts are valid. */
  complete(tail: Tail): Promise<boolean> {
    tail.isCommitted ??= this.#write(tail);
    return tail.isCommitted;
  }

  /** Completes the record if this node has it. */
  async settle(sender: NodeId, id: number): Promise<void> {
    const tail = this.#tails.get(sender)?.get(id);
    if (tail !== undefined) await this.#settle(tail);
  }

  /**
   * Completes the records that the leader of the keys that satisfy `leads` must find written, in case their senders
   * have failed. Large ones would block it for long, so they are left to a working sender.
   */
  settleFor(leads: (name: string) => boolean): Promise<unknown>[] {
    const all = [...this.#tails.values()].flatMap((tails) => [...tails.values()]);
    const isDue = ({ large }: Tail): boolean =>
      large === undefined || (large.isSenderGone() && [...large.names].some(leads));
    return all.filter(isDue).map((tail) => this.#settle(tail));
  }

  stop(): void {
    this.#timer?.stop();
  }

  async #settle(tail: Tail): Promise<void> {
    void this.complete(tail);
    await tail.completion?.whenSettled();
  }

  async #write(tail: Tail): Promise<boolean> {
    const { leaders, paths, routes } = this.node;
    const { large, rows } = tail;
    paths[large === undefined ? 'record completed by a witness' : 'large record completed by a witness']++;
    const steps = () => (large === undefined ? [rows] : unpackSteps(large.steps, routes.partitionCount));
    const completion = new Completion(this.node, steps, { scope: large?.isSeparable === true ? 'step' : 'part' });
    tail.completion = completion;
    void completion.ended.then(() => this.#drop(tail));
    const failure = await completion.outcome;
    await leaders.whenReconfirmed();
    // If this node was ineligible in the meantime, a leader may have continued without these rows, which would
    // invalidate the recorded replies.
    return failure === undefined && leaders.isInEpoch(tail.epoch);
  }

  /** Receipts keep the tail, so it must not keep the rows. */
  #drop(tail: Tail): void {
    const tails = this.#tails.get(tail.sender);
    if (tails?.get(tail.id) === tail) tails.delete(tail.id);
    tail.rows = [];
    tail.large = tail.completion = undefined;
  }

  #completeOverdue(): void {
    const nowUs = this.node.world.clock.monotonicUs();
    for (const [sender, tails] of this.#tails) {
      for (const tail of tails.values()) {
        if (tail.checksLeft <= 0 || tail.large?.isSenderGone() === true) void this.complete(tail);
        // A busy sender confirms late, and completing its records would add to the load.
        else tail.checksLeft -= tail.rows.length === 0 ? 1 : 1 / stretchOf(this.node, tail.rows[0].address, nowUs);
      }
      if (tails.size === 0) this.#tails.delete(sender);
    }
    if (this.#tails.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
