/** HOT PATH. Forwards programs (multi-key jobs such as scripts) to the leader of their keys, in one message. */

import { FieldWriter, tryDecode } from '../bytes/byte-fields.js';
import { decode } from '../bytes/codecs.js';
import { isPending } from '../executor/job.js';
import { Conflicts } from '../executor/job-precedence.js';
import type { ProgramJob } from '../executor/jobs.js';
import { LOCK_WAIT_MS_MAX, RETRY_MS } from '../executor/limits.js';
import { LEADER_GONE } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { sleep } from '../ports/timers.js';
import { rejectsCounter } from '../quorum/counter-overflow.js';
import { isPrimary } from '../quorum/key-placement.js';
import { BUFFER } from '../storage/cache/waiters.js';
import { encodeStamp, startWindowMs } from '../wire/forward-stamp.js';
import { IGNORE_RESULT } from '../wire/ignore-result.js';
import type { Peer } from '../wire/peer.js';
import { callPeer } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { RoutingDependencies } from './dependencies.js';
import { PROGRAM_OFFERS_MAX, REPLY_BUFFER_BYTES } from './limits.js';
import type { RequestOutcome } from './open-requests.js';
import { NO_REPLY, PROGRAMS, type ProgramResult, programResults } from './program-message.js';

const UNKNOWN: Failure = { code: 'OutcomeUnknown', reason: 'the leader of its keys has not confirmed the commit' };
const MEMORY = Buffer.allocUnsafeSlow(REPLY_BUFFER_BYTES);

/**
 * Forwards the jobs and completes them. Jobs that had no effect at the leader are left pending, so that they can run
 * locally. Never rejects.
 */
export async function forwardPrograms(
  node: RoutingDependencies,
  leader: Peer,
  jobs: readonly ProgramJob[],
): Promise<void> {
  const { clock, timers } = node.quorum.world;
  const untilUs = clock.monotonicUs() + LOCK_WAIT_MS_MAX * 1000;
  // Prefer forwarding declined jobs again. Running them here takes remote locks and may copy a large collection, which
  // would keep the keys busy and make the leader decline even more jobs.
  for (let [left, declines] = [jobs, 0]; left.length > 0 && leader.reachable();) {
    const statuses = await offerOnce(node, leader, left);
    if (statuses.length === 0 || statuses.includes('unsuited') || statuses.includes('wrong host')) return;
    const mayWait = statuses.includes('busy') && clock.monotonicUs() < untilUs;
    if (!(mayWait && areAllBusy(left, statuses)) && ++declines >= PROGRAM_OFFERS_MAX) return;
    if (mayWait) await sleep(timers, RETRY_MS);
    left = left.filter(isPending);
  }
}

/** Whether each pending job has a busy key, or must follow a job that has. */
function areAllBusy(jobs: readonly ProgramJob[], statuses: readonly ProgramResult['status'][]): boolean {
  const busy = new Conflicts();
  for (const [at, job] of jobs.entries()) {
    if (!isPending(job)) continue;
    if (statuses[at] !== 'busy' && !busy.withClient(job)) return false;
    busy.add(job);
  }
  return true;
}

/** Resolves to the statuses in the leader's response, if there is one. */
async function offerOnce(
  node: RoutingDependencies,
  leader: Peer,
  jobs: readonly ProgramJob[],
): Promise<ProgramResult['status'][]> {
  const { forwarding, openRequests, quorum } = node;
  const sentUs = quorum.world.clock.monotonicUs();
  const tickets = jobs.map(({ keys }) => openRequests.open(leader, keys[0].address, sentUs));
  const clients = jobs.map(({ client }) => client);
  const programs = jobs.map(({ client, mayNeedMore, forwardable }, at) => {
    const request = forwardable?.encode(leader.id) ?? NO_REPLY;
    return { id: tickets[at].id, client: clients.indexOf(client), mayNeedMore, request };
  });
  const writer = new FieldWriter(MEMORY)
    .u8(QUERY_KIND.programs)
    .raw(encodeStamp({ process: forwarding.process, withinMs: startWindowMs(forwarding, leader, sentUs), sentUs }));
  PROGRAMS.write(writer, { counter: quorum.hybridClock.next(), confirmed: tickets[0].confirmed, programs });
  const response = await callPeer(leader, writer.finish());
  const results = typeof response === 'string' ? [] : readResults(node, response);
  let outcomes = jobs.map((job, at): RequestOutcome => {
    const { status, reply } = results.at(at) ?? { status: 'unknown' };
    if (status === 'unsuited') {
      quorum.paths['job returned to its origin']++;
      job.forwardable?.markUnsuitable();
    }
    if (status === 'wrong host') node.executor.hosts.reconsider(job);
    return status === 'committed' ? reply : status === 'unknown' ? status : 'not run';
  });
  if (outcomes.includes('unknown')) {
    outcomes = await Promise.all(
      outcomes.map((it, at) => (it === 'unknown' ? openRequests.outcomeOf(tickets[at]) : it)),
    );
    // A read-only batch leaves no receipts, so its jobs may appear not to have run. They must not be rerun after later
    // jobs from the same client that may have committed.
    const later = new Conflicts();
    for (const [at, job] of [...jobs.entries()].reverse()) {
      if (outcomes[at] === 'not run' && !later.withClient(job)) continue;
      if (outcomes[at] === 'not run') job.end(LEADER_GONE);
      later.add(job);
    }
  }
  for (const [at, outcome] of outcomes.entries()) {
    tickets[at].isClosed = true;
    if (outcome === 'not run') continue;
    quorum.counters.transactions_sent++;
    quorum.paths[jobs[at].forwardable?.spansLeaders ? 'job run at a host' : 'job run at its leader']++;
    jobs[at].end(outcome !== 'unknown' && jobs[at].forwardable?.acceptReply(outcome) ? undefined : UNKNOWN);
  }
  return results.map(({ status }) => status);
}

function readResults({ quorum }: RoutingDependencies, body: Buffer): readonly ProgramResult[] {
  const response = tryDecode(() => decode(programResults(quorum.routes.partitionCount), body));
  if (response !== undefined && !rejectsCounter(quorum, response.counter, 'a forwarded script')) {
    quorum.hybridClock.observe(response.counter);
    // Merge the rows now. Replication may reach this node later, and the client's next plain put must supersede these
    // writes.
    for (const { address, object } of response.rows)
      if (isPrimary(quorum, address)) quorum.replica.merge(address, object, BUFFER, IGNORE_RESULT);
  }
  return response?.results ?? [];
}
