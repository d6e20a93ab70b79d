/** The leader's side of a read near a deadline (`expiry-reads.ts`). */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { Job } from '../executor/job.js';
import type { Tx } from '../executor/tx.js';
import type { Failure } from '../failure.js';
import { wallSpanMs } from '../ports/clock.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { isLeader, placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { lastDeadlineMs } from '../versioning/deadlines.js';
import { isPast } from '../wire/forward-stamp.js';
import type { QueryResponder } from '../wire/queries.js';
import type { RoutingDependencies } from './dependencies.js';
import { EXPIRY_RESPONSE, type ExpiryRequest, type ExpiryResponse, expiryRequests } from './expiry-message.js';

class ReadJob extends Job {
  #response: ExpiryResponse = { kind: 'failed' };

  constructor(
    readonly address: Address,
    private readonly done: (failure: Failure | undefined, response: ExpiryResponse) => void,
  ) {
    super();
  }

  run(tx: Tx): void {
    tx.get(this.address, undefined, (_state, _failure, object) => {
      this.#response = { kind: 'read', nowMs: tx.nowMs(), object };
    });
    tx.end();
  }

  protected ended(failure: Failure | undefined): void {
    this.done(failure, this.#response);
  }
}

/**
 * HOT PATH. Returns the key's object if this node leads the key and no job uses it. Every later job then has a time
 * that is not before the current one.
 */
export function peekIfFree({ quorum, table }: RoutingDependencies, address: Address): ObjectBytes | undefined {
  return table.isFree(address.name) ? peekAsLeader(quorum, address) : undefined;
}

/** Like `peekIfFree`, for a busy key whose holder started after all the deadlines that have passed by `nowMs`. */
function peekIfHeldLater(
  { quorum, table }: RoutingDependencies,
  address: Address,
  nowMs: number,
): ObjectBytes | undefined {
  const sinceUs = table.busySinceUs(address.name);
  if (sinceUs === undefined) return undefined;
  const { clock } = quorum.world;
  const sinceMs = nowMs - wallSpanMs(clock, Math.ceil((clock.monotonicUs() - sinceUs) / 1000));
  const held = peekAsLeader(quorum, address);
  return held !== undefined && lastDeadlineMs(held, nowMs) < sinceMs ? held : undefined;
}

function peekAsLeader(quorum: QuorumDependencies, address: Address): ObjectBytes | undefined {
  const { leaders, replica } = quorum;
  leaders.checkStall();
  if (!leaders.canLead(placementOf(quorum, address), address)) return undefined;
  return (replica.serves(address.partition) && replica.peek(address)) || undefined;
}

/** Calls `respond` at once if the request's version is current, and otherwise after a job has read the key. */
export function decideExpiry(
  routing: RoutingDependencies,
  { address, fingerprint, strippedMs }: ExpiryRequest,
  respond: (response: ExpiryResponse) => void,
): void {
  const { executor, forwarding, quorum } = routing;
  const { paths, replica, world } = quorum;
  const nowMs = world.clock.nowMs();
  const held = peekIfFree(routing, address) ?? peekIfHeldLater(routing, address, nowMs);
  if (held !== undefined && strippedMs <= nowMs && replica.fingerprint(address, held) === fingerprint) {
    respond({ kind: 'current', nowMs });
    return;
  }
  if (!isLeader(quorum, address)) {
    respond({ kind: 'notLeader' });
    return;
  }
  paths['read near a deadline, as a job']++;
  const notAfterUs = world.clock.monotonicUs() + forwarding.withinMs * 1000;
  const job = new ReadJob(address, (failure, response) => {
    if (failure === undefined) respond(response);
    else if (failure.code === 'NotLeader' || failure.code === 'LeaderGone') respond({ kind: 'notLeader' });
    else respond({ kind: failure.code === 'KeyBusy' || isPast(notAfterUs, quorum) ? 'busy' : 'failed' });
  });
  job.notAfterUs = notAfterUs;
  executor.submit(job, address);
}

/** Serves `QUERY_KIND.expiryRead`. */
export function serveExpiryReads(routing: RoutingDependencies): QueryResponder {
  return (_from, body, respond) => {
    const request = tryDecode(() => decode(expiryRequests(routing.quorum.routes.partitionCount), body));
    if (request === undefined) respond(Buffer.alloc(0));
    else decideExpiry(routing, request, (response) => respond(encode(EXPIRY_RESPONSE, response)));
  };
}
