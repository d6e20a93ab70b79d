import type { Failure } from '../failure.js';
import { isAmongPrimaries, roleAt } from '../placement/placement.js';
import { firstReachable, type Target } from '../placement/target.js';
import { GetOperation } from '../quorum/get.js';
import { isNothingDone, lacksRoom } from '../quorum/outcome.js';
import { replicate } from '../quorum/replicate.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import type { ForwardedReply, ForwardedRequest, GetOrPut, Modification } from './asking/forwarded.js';
import { commandsOf, encodeAnswers } from './changes/command.js';
import { ANSWERS_MEMORY_BYTES } from './collections/limits.js';
import type { Coordination } from './coordination.js';
import {
  AskedChange,
  AskedCommands,
  type Asker,
  type Asking,
  type ChangeDone,
  type CommandsDone,
  type Seen,
} from './leading/asked.js';

/** Long buffers that live shortly make V8 collect garbage all the time. */
const ANSWERS_MEMORY = Buffer.allocUnsafeSlow(ANSWERS_MEMORY_BYTES);
const NO_ROOM: Failure = { code: 'OutcomeUnknown', reason: 'too many long answers are under way' };
/**
 * Runs an operation that another node could have run. This node must be a primary of the key, or in a sloppy keyspace
 * one of its fallbacks. No write begins after `notAfterUs` (monotonic).
 */
export function coordinate(
  node: Coordination,
  request: ForwardedRequest,
  answer: (reply: ForwardedReply) => void,
  notAfterUs = NEVER_US,
  asker?: Asker,
): void {
  // This node's counters for it are higher.
  if (request.kind !== 'get') node.hybridClock.observe(request.asked);
  if (request.kind === 'modify') runChange(node, request, answer, notAfterUs, asker);
  else getOrPut(node, request, answer, notAfterUs);
}

function getOrPut(
  node: Coordination,
  request: GetOrPut,
  answer: (reply: ForwardedReply) => void,
  notAfterUs: number,
): void {
  const { address } = request;
  const done = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
    answer({ failure, applied: failure === undefined, previous: undefined, object });
  };
  if (request.kind === 'get') new GetOperation(node, address, undefined, done).start();
  else if (!node.takenKeys.waits(address, () => getOrPut(node, request, answer, notAfterUs))) {
    replicate(
      node,
      [{ address, context: request.context, written: [request.written] }],
      { notAfterUs, reusesMemory: true },
      (failure, objects) => done(undefined, failure, objects[0]),
    );
  }
}

function runChange(
  node: Coordination,
  request: Modification,
  answer: (reply: ForwardedReply) => void,
  notAfterUs: number,
  asker: Asker | undefined,
): void {
  const { address, again, asked, change } = request;
  const asking = { notAfterUs, seen: asker && seenBy(node, request, asker) };
  // A second run would do twice what it does.
  const commands = again ? undefined : commandsOf(change);
  if (commands !== undefined) {
    runCommands(node, request, commands, answer, asking, asker);
    return;
  }
  const done: ChangeDone = (failure, applied, previous, object, isLeft) =>
    answer({ failure: toldTo(asker, node, address, failure), applied, previous, object, isWritten: !isLeft });
  node.turns.run(address, new AskedChange(change, again ? asked : undefined, done, asking));
}

function runCommands(
  node: Coordination,
  { address }: ForwardedRequest,
  commands: readonly Buffer[],
  answer: (reply: ForwardedReply) => void,
  { notAfterUs = NEVER_US, seen }: Asking,
  asker: Asker | undefined,
): void {
  const { longAnswers } = node.turns;
  let reply = answer;
  const takesLong =
    asker &&
    ((): void => {
      reply = longAnswers.later(answer);
    });
  const done: CommandsDone = (failure, answers, counter, object, isLeft) => {
    // For another node they are encoded once more at once.
    const memory = asker === undefined ? undefined : ANSWERS_MEMORY;
    const previous = longAnswers.short(encodeAnswers(counter, answers, memory));
    if (previous !== undefined)
      reply({ failure: toldTo(asker, node, address, failure), applied: isLeft, previous, object });
    else reply({ failure: NO_ROOM, applied: false, previous, object: undefined });
  };
  node.turns.run(address, new AskedCommands(commands, done, { notAfterUs, seen, takesLong }));
}

/** In the bytes between nodes a store that has failed may have written. Another node can run what has done nothing as if for the first time. */
function toldTo(
  asker: Asker | undefined,
  { keyspaces }: Coordination,
  address: Address,
  failure: Failure | undefined,
): Failure | undefined {
  if (asker === undefined || failure?.code !== 'StoreFailed' || !isNothingDone(failure)) return failure;
  const needed = lacksRoom(failure) ? 0 : keyspaces.ofRow(address).w;
  return { code: 'WriteQuorumNotMet', answered: 0, needed, attempted: false };
}

/** What `asker` has seen, if it and this node are primaries of the key, and it has no other replicas than those. */
function seenBy(
  { keyspaces, routes }: Coordination,
  { address, seen }: Modification,
  { id, askedUs }: Asker,
): Seen | undefined {
  if (seen === undefined) return undefined;
  const placement = routes.placement(address.partition, keyspaces.ofRow(address).n);
  return isAmongPrimaries(placement, id) ? { clock: seen, askedUs } : undefined;
}

/** Whether this node is one of the key's primaries. */
export function isPrimary(node: Coordination, address: Address): boolean {
  return node.routes.placement(address.partition, node.keyspaces.ofRow(address).n).isPrimary;
}

/**
 * Whether this node runs a get or a put that another node has forwarded. It does as a primary; as a retiring holder,
 * which the other node may still take for a primary; or as a fallback that can't reach any primary.
 */
export function acceptsForwarded(node: Coordination, address: Address): boolean {
  const keyspace = node.keyspaces.ofRow(address);
  const placement = node.routes.placement(address.partition, keyspace.n);
  const { targets, n, ownPlace } = placement;
  const role = ownPlace < 0 ? undefined : roleAt(placement, ownPlace);
  return (
    role === 'primary' ||
    role === 'retiring' ||
    (keyspace.sloppy && ownPlace >= n && firstReachable(targets, n) === undefined)
  );
}

/**
 * The node that should coordinate an operation on the key: the first reachable primary. If there is none, in a sloppy
 * keyspace the first reachable fallback. Nodes in `tried` are skipped.
 */
export function coordinatorOf(node: Coordination, address: Address, tried: readonly Target[]): Target | undefined {
  const { n, sloppy } = node.keyspaces.ofRow(address);
  const placement = node.routes.placement(address.partition, n);
  return firstReachable(placement.targets, sloppy ? placement.targets.length : placement.n, tried);
}

/**
 * The node that runs changes of a key: its lead. Where none of the primaries is in, any node can run what merges, and the first that can be
 * reached does.
 */
export function leadOf(node: Coordination, address: Address): Target | undefined {
  const placement = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  return node.leads.leadOf(placement) ?? coordinatorOf(node, address, []);
}

/** Whether this node runs changes of the key, as far as it knows. */
export function isLead(node: Coordination, address: Address): boolean {
  const lead = leadOf(node, address);
  return lead !== undefined && lead.peer === undefined;
}
