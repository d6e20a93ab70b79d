/**
 * HOT PATH. The origin's side of a plain write that the key's leader orders. The leader stores it before any other node
 * has it, so a lost reply needs more care than that of a job:
 *
 * ```
 *   the leader, or else any other member, has
 *      ├─ the receipt of a job ───> done
 *      ├─ the dot of the write ───> the current leader writes again, unless the key's clock covers that dot
 *      ├─ no receipt ─────────────> sent again; only the failed leader's disk can have the first attempt
 *      └─ no response ────────────> retried like other updates, unless the key was written meanwhile
 * ```
 */
import type { Failure } from '../failure.js';
import { moreInformative } from '../quorum/outcome.js';
import { writeAll } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { SetUpdate } from '../updates/set.js';
import type { Peer } from '../wire/peer.js';
import { bareReply, type ForwardedReply } from './forward-message.js';
import { LeaderRequest, type Transport } from './leader-request.js';
import type { OpenTicket, RequestOutcome } from './open-requests.js';

const UNCONFIRMED: Failure = { code: 'OutcomeUnknown', reason: 'the leader of the key has not confirmed the write' };

export class PutRequest extends LeaderRequest {
  protected readonly onlyReads = false;
  /** Whether an earlier attempt may be stored somewhere. */
  #mayBeStored = false;
  /** The attempt that only its failed leader can have. The ticket stays open, which delays that node's restart. */
  #stranded: OpenTicket | undefined;

  constructor(
    transport: Transport,
    address: Address,
    public change: SetUpdate,
    private readonly done: (reply: ForwardedReply) => void,
  ) {
    super(transport, address);
  }

  /** Starts as the retry of an attempt that another coordinator may have stored. */
  startAfter(failure: Failure, acceptedAt: number): void {
    this.failure = failure;
    this.acceptedAt = acceptedAt;
    this.start();
  }

  override start(): void {
    // If that node has returned already, clients may have seen its attempt.
    if (this.#stranded !== undefined && !this.node.quorum.leaders.isIneligible(this.#stranded.leader.id))
      this.failure ??= UNCONFIRMED;
    super.start();
  }

  override track(leader: Peer, sentUs: number): void {
    if (this.node.features.has('putReceipts')) super.track(leader, sentUs);
  }

  protected override async outcomeOf(ticket: OpenTicket): Promise<RequestOutcome> {
    const outcome = await this.node.openRequests.outcomeOfPut(ticket);
    if (outcome !== 'at most at its leader' || this.#stranded !== undefined) {
      ticket.isClosed = true;
      return outcome === 'at most at its leader' ? 'unknown' : outcome;
    }
    this.#mayBeStored = true;
    this.#stranded = ticket;
    return 'not run';
  }

  protected override answered(reply: ForwardedReply, isHere: boolean): void {
    if (reply.dot === undefined) super.answered(reply, isHere);
    else {
      this.#mayBeStored = true;
      this.change = { ...this.change, unlessSeen: reply.dot };
      this.node.quorum.paths['plain put, recovered by its dot']++;
      this.start();
    }
  }

  protected ended(reply: ForwardedReply): void {
    const { address, done } = this;
    const { failure, applied, object } = reply;
    if (failure?.code === 'KeyBusy' && this.#tryResend()) return;
    if (this.#stranded !== undefined) this.#stranded.isClosed = true;
    if (failure !== undefined) done(this.#mayBeStored ? bareReply(moreInformative(failure, UNCONFIRMED)) : reply);
    else if (applied || object === undefined) done(reply);
    // The first attempt took effect, but fewer than W replicas may have it.
    else
      writeAll(this.node.quorum, [{ address, object }], 'step', (unwritten) =>
        done(unwritten ? bareReply(UNCONFIRMED) : reply),
      );
  }

  #tryResend(): boolean {
    const next = new PutRequest(this.transport, this.address, this.change, this.done);
    next.#mayBeStored = this.#mayBeStored;
    next.#stranded = this.#stranded;
    if (this.#mayBeStored) next.acceptedAt = this.acceptedAt;
    return this.tryResend(next);
  }
}
