/**
 * The origin's side of exactly-once forwarding: gives requests their ids, and finds the outcome of one whose reply is
 * lost.
 */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { sleep } from '../ports/timers.js';
import { hasWitness } from '../quorum/batches/batch-route.js';
import type { BatchSender } from '../quorum/batches/batch-sender.js';
import { OUTCOME_QUERY, type OutcomeReport, REPORT, type Receipts, type Ticket } from '../quorum/batches/receipts.js';
import { rejectsCounter } from '../quorum/counter-overflow.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { unreachableQuorum } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND } from '../wire/queries.js';
import { LEADER_CHECK_MS, LEADER_WAIT_MS_MAX, OUTCOME_MS_MAX, RESTART_WAIT_MS_MAX } from './limits.js';

/** One attempt to forward a request. The sender sets `isClosed` once it no longer needs the outcome. */
export interface OpenTicket extends Ticket {
  readonly leader: Peer;
  /** The key by which the request was routed. */
  readonly address: Address;
  readonly sentUs: number;
  isClosed: boolean;
}

/**
 * The reply of a request that has committed. `not run`: it has had no effect and never will, so it may be sent again
 * under a new id.
 */
export type RequestOutcome = Buffer | 'not run' | 'unknown';

export class OpenRequests {
  /** In the order of their ids. Those before `#head` are closed. */
  readonly #tickets: OpenTicket[] = [];
  #head = 0;
  #lastId = 0;

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly batches: Pick<BatchSender, 'self'>,
    private readonly receipts: Receipts,
    private readonly peers: { values(): Iterable<Peer> },
  ) {}

  /** HOT PATH. */
  open(leader: Peer, address: Address, sentUs: number): OpenTicket {
    const tickets = this.#tickets;
    while (this.#head < tickets.length && tickets[this.#head].isClosed) this.#head++;
    if (this.#head * 2 > tickets.length) {
      tickets.splice(0, this.#head);
      this.#head = 0;
    }
    // The hybrid clock keeps the ids increasing across restarts.
    const id = Math.max(this.#lastId + 1, this.quorum.hybridClock.last);
    const confirmed = this.#head < tickets.length ? tickets[this.#head].id : id;
    const ticket = { id, confirmed, leader, address, sentUs, isClosed: false };
    this.#lastId = id;
    tickets.push(ticket);
    return ticket;
  }

  /**
   * Queries the leader for a request's outcome. If the leader does not know, queries all other members, since any may
   * have been a fallback. Closes the ticket. Never rejects.
   */
  async outcomeOf(ticket: OpenTicket): Promise<RequestOutcome> {
    const outcome = await this.reportOf(ticket.leader, ticket);
    const final = outcome === 'unknown' ? await this.#reportOfOthers(ticket) : outcome;
    ticket.isClosed = true;
    return this.#count(final);
  }

  /**
   * Like `outcomeOf`, for a plain write. Its leader stores it first, so the other members can rule out only that they
   * have it, and only a leader that has been replaced will not pass it on. The ticket stays open.
   */
  async outcomeOfPut(ticket: OpenTicket): Promise<RequestOutcome | 'at most at its leader'> {
    const { leaders, world } = this.quorum;
    const untilUs = world.clock.monotonicUs() + LEADER_WAIT_MS_MAX * 1000;
    const mayRespond = (): boolean =>
      !leaders.isIneligible(ticket.leader.id) &&
      !leaders.isStopped &&
      world.clock.monotonicUs() < untilUs &&
      unreachableQuorum(this.quorum, ticket.address) === undefined;
    let report = await this.#query(ticket.leader, ticket);
    while (report === undefined && mayRespond()) {
      await sleep(world.timers, LEADER_CHECK_MS);
      report = await this.#query(ticket.leader, ticket);
    }
    const own = this.#outcomeIn(report, ticket);
    if (own !== 'unknown') return this.#count(own);
    const outcome = this.#count(await this.#reportOfOthers(ticket));
    return outcome === 'not run' ? 'at most at its leader' : outcome;
  }

  /** Resolves once the tickets that are open for that leader have been closed, or after `RESTART_WAIT_MS_MAX`. */
  async whenClosed(leader: NodeId): Promise<void> {
    const { clock, timers } = this.quorum.world;
    const untilUs = clock.monotonicUs() + RESTART_WAIT_MS_MAX * 1000;
    const open = this.#tickets.filter((ticket) => ticket.leader.id === leader);
    while (open.some(({ isClosed }) => !isClosed) && clock.monotonicUs() < untilUs)
      await sleep(timers, LEADER_CHECK_MS);
  }

  async #reportOfOthers(ticket: OpenTicket): Promise<RequestOutcome> {
    if (!hasWitness(this.quorum, ticket.address)) return 'unknown';
    const others = [undefined, ...this.peers.values()].filter((peer) => peer?.id !== ticket.leader.id);
    const reports = await Promise.all(others.map((peer) => this.reportOf(peer, ticket)));
    return reports.find(Buffer.isBuffer) ?? (reports.includes('unknown') ? 'unknown' : 'not run');
  }

  #count(outcome: RequestOutcome): RequestOutcome {
    if (Buffer.isBuffer(outcome)) this.quorum.paths['reply recovered from a receipt']++;
    this.quorum.counters[outcome === 'unknown' ? 'outcomes_unknown' : 'outcomes_recovered']++;
    return outcome;
  }

  /** The outcome as reported by `peer`, or by this node if `peer` is undefined. */
  async reportOf(peer: Peer | undefined, ticket: OpenTicket): Promise<RequestOutcome> {
    const { id, leader } = ticket;
    const report = await (peer ? this.#query(peer, ticket) : this.receipts.report(this.batches.self, leader.id, id));
    return this.#outcomeIn(report, ticket);
  }

  #outcomeIn(report: OutcomeReport | undefined, ticket: OpenTicket): RequestOutcome {
    // A node that has restarted since has lost its receipts.
    if (report?.kind !== 'committed')
      return report?.kind === 'none' && report.knownMs > this.#ageMs(ticket) ? 'not run' : 'unknown';
    if (!rejectsCounter(this.quorum, report.counter, 'a receipt')) this.quorum.hybridClock.observe(report.counter);
    return report.reply;
  }

  /** Retries after timeouts, until the request is `OUTCOME_MS_MAX` old. */
  async #query(peer: Peer, ticket: OpenTicket): Promise<OutcomeReport | undefined> {
    const query = encode(OUTCOME_QUERY, { leader: ticket.leader.id, id: ticket.id });
    for (;;) {
      const response = await queryOrRelay(this.quorum.leaders, peer, QUERY_KIND.outcome, query);
      if (typeof response !== 'string') return tryDecode(() => decode(REPORT, response));
      if (response !== 'timeout' || this.#ageMs(ticket) > OUTCOME_MS_MAX) return undefined;
    }
  }

  #ageMs({ sentUs }: OpenTicket): number {
    return (this.quorum.world.clock.monotonicUs() - sentUs) / 1000;
  }
}
