/** HOT PATH. Runs a request at this node: a get or a put as its coordinator, an update or commands as a job at the key's leader. */

import type { FieldWriter } from '../bytes/byte-fields.js';
import { CommandsJob, UpdateJob } from '../executor/jobs.js';
import type { ModifyDone } from '../executor/keys.js';
import { OBJECT_ANSWERED_MAX } from '../executor/limits.js';
import { KEY_BUSY, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { roleAt } from '../placement/placement.js';
import { firstReachable } from '../placement/target.js';
import { RECEIPT_REPLY_BYTES_MAX } from '../quorum/batches/limits.js';
import type { TrackedRequest } from '../quorum/batches/receipts.js';
import type { PlacementDependencies } from '../quorum/dependencies.js';
import { GetOperation } from '../quorum/get.js';
import { placementOf } from '../quorum/key-placement.js';
import { replicate } from '../quorum/replicate.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestKind } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import { commandsOf, encodeAnswers } from './command-list.js';
import type { RoutingDependencies } from './dependencies.js';
import { bareReply, type ForwardedReply, type GetOrPut, type Modification, writeReply } from './forwarded.js';
import { ANSWERS_MEMORY_BYTES } from './limits.js';
import { NO_ROOM_FOR_ANSWERS } from './long-answers.js';

/** Short-lived long buffers would keep V8's garbage collector busy. */
const ANSWERS_MEMORY = Buffer.allocUnsafeSlow(ANSWERS_MEMORY_BYTES);

type Answer = (reply: ForwardedReply) => void;

/** This node must be a primary of the key, or in a sloppy keyspace a fallback. No write starts after `notAfterUs` (monotonic). */
export function coordinate(node: RoutingDependencies, request: GetOrPut, answer: Answer, notAfterUs = NEVER_US): void {
  const { quorum, table } = node;
  const { address } = request;
  const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
    answer({ failure, applied: failure === undefined, previous: undefined, object });
  };
  if (request.kind === 'get') {
    new GetOperation(quorum, address, undefined, done).start();
    return;
  }
  // The write must get a higher counter than the moment at which it was requested.
  quorum.hybridClock.observe(request.asked);
  if (table.waits(address, () => coordinate(node, request, answer, notAfterUs))) return;
  const row = { address, context: request.context, written: [request.written] };
  replicate(quorum, [row], { notAfterUs, reusesMemory: true }, (failure, objects) =>
    done(undefined, failure, objects[0]),
  );
}

/** `notAfterUs` and `origin` are given for the request of another node. */
export function runAtLeader(
  node: RoutingDependencies,
  request: Modification,
  answer: Answer,
  notAfterUs = NEVER_US,
  origin?: NodeId,
): void {
  const { address, again, asked, change, ticket } = request;
  node.quorum.hybridClock.observe(asked);
  if (origin !== undefined) node.quorum.leads.noteJob(address, true);
  // Commands that may have run already are answered like any operation whose outcome is unknown.
  const commands = again ? undefined : commandsOf(change);
  const job = commands === undefined ? updateJob(request, answer) : commandsJob(node, address, commands, answer);
  job.notAfterUs = notAfterUs;
  if (ticket !== undefined && origin !== undefined)
    job.request = new TrackedJob(node, job, origin, ticket.id, ticket.confirmed);
  if (job.request === undefined || node.receipts.begin(job.request)) node.executor.submit(job, address);
  else job.end(NOT_LEADER);
}

class TrackedJob implements TrackedRequest {
  constructor(
    private readonly node: RoutingDependencies,
    private readonly job: UpdateJob<Answer> | CommandsJob,
    readonly origin: NodeId,
    readonly id: number,
    readonly confirmed: number,
    readonly peersKnown = node.quorum.leads.peersKnownTo(origin),
  ) {}

  writeReply(to: FieldWriter): void {
    const { job, node } = this;
    if (job instanceof UpdateJob) job.report(to, writeReceipt);
    else if (job.answers.reduce((sum, { length }) => sum + length, 0) <= RECEIPT_REPLY_BYTES_MAX) {
      writeReceipt(
        to,
        undefined,
        false,
        encodeAnswers(node.quorum.hybridClock.last, job.answers, ANSWERS_MEMORY),
        undefined,
      );
    }
  }

  end(): void {
    this.node.receipts.end(this);
  }
}

const writeReceipt: ModifyDone<FieldWriter> = (to, failure, applied, previous, object) => {
  if ((previous?.length ?? 0) + (object?.length ?? 0) <= RECEIPT_REPLY_BYTES_MAX)
    writeReply(to, { failure, applied, previous, object });
};

function updateJob({ address, again, asked, change }: Modification, answer: Answer): UpdateJob<Answer> {
  const job = new UpdateJob(address, change, answer, (reply, failure, applied, previous, object) =>
    reply({ failure, applied, previous, object, isWritten: true }),
  );
  if (again) job.ranSince = asked;
  return job;
}

function commandsJob(
  { quorum, longAnswers }: RoutingDependencies,
  address: Address,
  commands: readonly Buffer[],
  answer: Answer,
): CommandsJob {
  let reply = answer;
  const job = new CommandsJob(address, commands, (failure, answers, object) => {
    // A request can no longer be declined once its origin waits for a slow reply.
    if (failure !== undefined) return reply(bareReply(failure === NOT_LEADER && reply !== answer ? KEY_BUSY : failure));
    const previous = longAnswers.short(encodeAnswers(quorum.hybridClock.last, answers, ANSWERS_MEMORY));
    if (previous === undefined) return reply(bareReply({ code: 'OutcomeUnknown', reason: NO_ROOM_FOR_ANSWERS }));
    const isShort = object !== undefined && object.length <= OBJECT_ANSWERED_MAX && newestKind(object) !== LARGE;
    reply({ failure, applied: false, previous, object: isShort ? object : undefined });
  });
  job.onSlow = () => {
    reply = longAnswers.later(answer);
  };
  return job;
}

/**
 * Whether this node coordinates a get or a put that another node has forwarded. It does as a primary; as a retiring holder, which the other
 * node may still take for a primary; and as a fallback that reaches no primary.
 */
export function acceptsForwarded(node: PlacementDependencies, address: Address): boolean {
  const placement = placementOf(node, address);
  const { targets, n, ownPlace } = placement;
  const role = ownPlace < 0 ? undefined : roleAt(placement, ownPlace);
  if (role === 'primary' || role === 'retiring') return true;
  return node.keyspaces.ofRow(address).sloppy && ownPlace >= n && firstReachable(targets, n) === undefined;
}
