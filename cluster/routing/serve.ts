/**
 * HOT PATH. Runs a request at this node: a get or a put as its coordinator, an update or commands as a job at the key's
 * leader.
 */

import type { FieldWriter } from '../bytes/byte-fields.js';
import { mayHaveRows } from '../collections/key-state.js';
import { type CommandsJob, UpdateJob } from '../executor/jobs.js';
import { KEY_BUSY, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { roleAt } from '../placement/placement.js';
import { firstReachable } from '../placement/target.js';
import { RECEIPT_REPLY_BYTES_MAX } from '../quorum/batches/limits.js';
import type { TrackedRequest } from '../quorum/batches/receipts.js';
import type { PlacementDependencies } from '../quorum/dependencies.js';
import { GetOperation } from '../quorum/get.js';
import { placementOf } from '../quorum/key-placement.js';
import { isLinearizable } from '../quorum/linearizable.js';
import { replicate } from '../quorum/replicate.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { isPlainSet, needsPrevious, type Update } from '../updates/update.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import { commandsOf, encodeReplies } from './command-list.js';
import { commandsContent, TOO_MANY_LARGE_REPLIES } from './deferred-replies.js';
import type { RoutingDependencies } from './dependencies.js';
import {
  bareReply,
  type ForwardedReply,
  type GetOrPut,
  type Modification,
  valueContent,
  writeReply,
} from './forward-message.js';
import { putAsLeader } from './leader-put.js';
import { readUnderLease } from './leased-read.js';
import { REPLY_BUFFER_BYTES } from './limits.js';
import { isFreeAtLeader } from './put-route.js';

/** Reused, because large short-lived buffers would keep V8's garbage collector busy. */
const REPLY_BUFFER = Buffer.allocUnsafeSlow(REPLY_BUFFER_BYTES);

type Respond = (reply: ForwardedReply) => void;

/**
 * This node must be a primary of the key, or in a sloppy keyspace a fallback. No write starts after `notAfterUs`
 * (monotonic).
 */
export function coordinate(
  node: RoutingDependencies,
  request: GetOrPut,
  respond: Respond,
  notAfterUs = NEVER_US,
): void {
  const { quorum, table } = node;
  const { address } = request;
  const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
    respond({ failure, applied: failure === undefined, content: undefined, object });
  };
  if (request.kind === 'get') {
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    const leased = readUnderLease(node, address, keyspace, placement);
    if (leased === undefined) new GetOperation(quorum, address, undefined, done, keyspace, placement).start();
    else done(undefined, undefined, leased ?? undefined);
    return;
  }
  // The write's counter must be later than the hybrid time at which the request was accepted.
  quorum.hybridClock.observe(request.acceptedAt);
  if (table.waits(address, () => coordinate(node, request, respond, notAfterUs))) return;
  const row = { address, context: request.context, written: [request.written] };
  replicate(quorum, [row], { notAfterUs, reusesMemory: true }, (failure, objects) =>
    done(undefined, failure, objects[0]),
  );
}

/** Runs a request as the key's leader. `notAfterUs` and `origin` are set only for forwarded requests. */
export function runAtLeader(
  node: RoutingDependencies,
  request: Modification,
  respond: Respond,
  notAfterUs = NEVER_US,
  origin?: NodeId,
): void {
  const { quorum } = node;
  const { address, isRetry, acceptedAt, change, ticket } = request;
  quorum.hybridClock.observe(acceptedAt);
  if (origin !== undefined) quorum.leaders.noteJob(address, true);
  if (origin === undefined || isRetry || !isPlainSet(change)) {
    submitJob(node, request, respond, notAfterUs, origin);
    return;
  }
  const loaded = (): void => {
    const placement = placementOf(quorum, address);
    if (placement.isPrimary && quorum.replica.peek(address) !== undefined && isFreeAtLeader(node, address, placement))
      putAsLeader(node, address, change, { origin, notAfterUs, ticket }, respond);
    else submitJob(node, request, respond, notAfterUs, origin);
  };
  if (quorum.replica.peek(address) === undefined) quorum.replica.load(address, { loaded });
  else loaded();
}

function submitJob(
  node: RoutingDependencies,
  request: Modification,
  respond: Respond,
  notAfterUs: number,
  origin: NodeId | undefined,
): void {
  const { address, isRetry, change, ticket } = request;
  // Commands that may have run already are answered like any operation whose outcome is unknown.
  const commands = isRetry ? undefined : commandsOf(change);
  const job =
    commands === undefined ? updateJob(node, request, respond, origin) : commandsJob(node, address, commands, respond);
  job.notAfterUs = notAfterUs;
  if (ticket !== undefined && origin !== undefined)
    job.request = new TrackedJob(node, job, origin, ticket.id, ticket.confirmed);
  if (job.request === undefined || node.receipts.begin(job.request)) node.popGate.submit(job, address);
  else job.end(NOT_LEADER);
}

class TrackedJob implements TrackedRequest {
  constructor(
    private readonly node: RoutingDependencies,
    private readonly job: UpdateJob<Respond> | CommandsJob,
    readonly origin: NodeId,
    readonly id: number,
    readonly confirmed: number,
    readonly peersKnown = node.quorum.leaders.peersKnownTo(origin),
  ) {}

  writeReply(to: FieldWriter): void {
    const { job, node } = this;
    if (job instanceof UpdateJob)
      job.report(to, (_to, failure, applied, previous, object) => {
        const content = needsPrevious(job.change) ? valueContent(previous) : undefined;
        writeReceipt(to, { failure, applied, content, object: objectToReturn(node, job.change, object) });
      });
    else if (job.replies.reduce((sum, { length }) => sum + length, 0) <= RECEIPT_REPLY_BYTES_MAX) {
      const bytes = encodeReplies(node.quorum.hybridClock.last, job.replies, REPLY_BUFFER);
      writeReceipt(to, { failure: undefined, applied: false, content: { kind: 'replies', bytes }, object: undefined });
    }
  }

  end(): void {
    this.node.receipts.end(this);
  }
}

function writeReceipt(to: FieldWriter, reply: ForwardedReply): void {
  if ((reply.content?.bytes.length ?? 0) + (reply.object?.length ?? 0) <= RECEIPT_REPLY_BYTES_MAX)
    writeReply(to, reply);
}

/**
 * A large object is returned only if the client's context token is computed from it, or if the origin may have to
 * replicate an earlier attempt (`put-request.ts`).
 */
function objectToReturn(
  { quorum }: RoutingDependencies,
  change: Update,
  object: ObjectBytes | undefined,
): ObjectBytes | undefined {
  const isNeeded = change.kind === 'set' && (change.context !== undefined || change.unlessSeen !== undefined);
  return isNeeded || (object?.length ?? 0) <= quorum.thresholds.replyObjectBytesMax ? object : undefined;
}

function updateJob(
  node: RoutingDependencies,
  { address, isRetry, acceptedAt, change }: Modification,
  respond: Respond,
  origin: NodeId | undefined,
): UpdateJob<Respond> {
  const isPlain = isPlainSet(change);
  if (isPlain) node.quorum.paths['plain put, as a job']++;
  const job = new UpdateJob(address, change, respond, (reply, failure, applied, previous, object) => {
    const short = objectToReturn(node, change, object);
    // A client with `NOLOOP` recognises its own value by the object.
    const isOwnValue = applied && change.kind === 'set';
    const isWhole = short !== object && !isPlain && (isOwnValue || coordinatesPuts(node.quorum, origin, address));
    reply({
      failure,
      applied,
      content: needsPrevious(change) ? valueContent(previous) : undefined,
      object: isWhole ? object : short,
      isWritten: true,
    });
  });
  if (isRetry) job.ranSince = acceptedAt;
  return job;
}

/** Whether the origin's next plain put supersedes only what its own replica holds. Undefined stands for this node. */
function coordinatesPuts(node: PlacementDependencies, origin: NodeId | undefined, address: Address): boolean {
  const placement = placementOf(node, address);
  if (isLinearizable(node.keyspaces.ofRow(address), placement)) return false;
  return origin === undefined || placement.targets.slice(0, placement.n).some(({ id }) => id === origin);
}

function commandsJob(
  { quorum, deferredReplies, popGate }: RoutingDependencies,
  address: Address,
  commands: readonly Buffer[],
  respond: Respond,
): CommandsJob {
  let reply = respond;
  const job = popGate.jobOf(address, commands, (failure, replies, object) => {
    // A request can no longer be declined once its origin waits for a slow reply.
    if (failure !== undefined)
      return reply(bareReply(failure?.code === 'NotLeader' && reply !== respond ? KEY_BUSY : failure));
    const bytes = deferredReplies.inlineOrHandle(encodeReplies(quorum.hybridClock.last, replies, REPLY_BUFFER));
    if (bytes === undefined) return reply(bareReply({ code: 'OutcomeUnknown', reason: TOO_MANY_LARGE_REPLIES }));
    const { patchSavesBytesMin, replyObjectBytesMax } = quorum.thresholds;
    const isShort =
      object !== undefined &&
      object.length <= Math.min(replyObjectBytesMax, patchSavesBytesMin) &&
      !mayHaveRows(object);
    reply({ failure, applied: false, content: commandsContent(bytes), object: isShort ? object : undefined });
  });
  job.onSlow = () => {
    reply = deferredReplies.defer(respond);
  };
  return job;
}

/**
 * Whether this node coordinates a get or a put that another node has forwarded. It does as a primary; as a retiring
 * holder, which the other node may still take for a primary; and as a fallback that reaches no primary.
 */
export function acceptsForwarded(node: PlacementDependencies, address: Address): boolean {
  const placement = placementOf(node, address);
  const { targets, n, ownPosition } = placement;
  const role = ownPosition < 0 ? undefined : roleAt(placement, ownPosition);
  if (role === 'primary' || role === 'retiring') return true;
  return node.keyspaces.ofRow(address).sloppy && ownPosition >= n && firstReachable(targets, n) === undefined;
}
