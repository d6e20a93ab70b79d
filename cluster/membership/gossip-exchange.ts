/** Builds the messages of a gossip exchange from each side's cluster view. Does no I/O. See `gossip-message.ts`. */
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../ring/ring.js';
import type { ClusterView } from './cluster-view.js';
import { compareDots, type EventId, type MembershipEvent } from './event.js';
import {
  encodeGossip,
  type GossipDelta,
  type GossipMessage,
  type Introduction,
  type NodeOwnershipVersion,
  type SenderFlags,
} from './gossip-message.js';
import { GOSSIP_BYTES_MAX } from './limits.js';
import { encodeOwnership, versionOf } from './ownership.js';

/** One side of an exchange. */
export interface Side {
  readonly id: NodeId;
  readonly flags: SenderFlags;
  readonly view: ClusterView;
}

const SAME = encodeGossip({ step: 'same' });

/**
 * The last encoded LISTS message and the state that it was built from. The log only grows, so an unchanged event count
 * means an unchanged log.
 */
interface LastLists {
  readonly flags: SenderFlags;
  readonly events: number;
  readonly revision: number;
  readonly bytes: Buffer;
}

const lastLists = new WeakMap<ClusterView, LastLists>();

/**
 * How two nodes relate: they are in the same cluster, one adopts the other's membership log, or they are in different
 * clusters.
 */
export type ClusterRelation = 'same' | 'adopts' | 'is adopted' | 'foreign';

/** 'adopts' means that `own` adopts the other node's log, and 'is adopted' means the reverse. */
export function relationOf(own: Side, otherId: NodeId, other: Introduction): ClusterRelation {
  const { foundersId } = own.view.history;
  if (foundersId.equals(other.founders)) return 'same';
  if (hasNoFounders(foundersId)) return 'adopts';
  if (hasNoFounders(other.founders)) return 'is adopted';
  if (own.flags.isFresh && other.flags.isFresh) return otherId < own.id ? 'adopts' : 'is adopted';
  if (own.flags.isFresh) return 'adopts';
  return other.flags.isFresh ? 'is adopted' : 'foreign';
}

/** The first message of an exchange. */
export function digestOf(own: Side): Buffer {
  const { history, ownerships } = own.view;
  return encodeGossip({
    step: 'digest',
    ...introductionOf(own),
    history: history.digest,
    events: history.events.length,
    ownerships: ownerships.digest,
  });
}

/** Builds the response to a digest. Not for nodes of a foreign cluster. */
export function respondToDigest(own: Side, digest: GossipMessage & { step: 'digest' }): Buffer {
  const { history, ownerships } = own.view;
  const isSame =
    history.foundersId.equals(digest.founders) &&
    own.flags.scheme === digest.flags.scheme &&
    history.digest.equals(digest.history) &&
    history.events.length === digest.events &&
    ownerships.digest.equals(digest.ownerships);
  return isSame ? SAME : listsOf(own);
}

/** The result is cached, because many nodes request the same lists between changes. */
function listsOf(own: Side): Buffer {
  const { history, ownerships } = own.view;
  const last = lastLists.get(own.view);
  const events = history.events.length;
  const { revision } = ownerships;
  if (last?.events === events && last.revision === revision && isDeepStrictEqual(last.flags, own.flags))
    return last.bytes;
  const marks: NodeOwnershipVersion[] = [];
  for (const ownership of ownerships.all()) marks.push({ node: ownership.node, ...versionOf(ownership) });
  const dots = history.events.map(({ dot }) => dot);
  const bytes = encodeGossip({ step: 'lists', ...introductionOf(own), dots, marks });
  lastLists.set(own.view, { flags: own.flags, events, revision, bytes });
  return bytes;
}

/**
 * Builds the initiator's reply to LISTS: the entries that the responder lacks, and a request for those that the
 * initiator lacks.
 */
export function buildGive(own: Side, relation: ClusterRelation, lists: GossipMessage & { step: 'lists' }): Buffer {
  const { history, ownerships } = own.view;
  const adopts = relation === 'adopts';
  const isAdopted = relation === 'is adopted';
  const { lacking, unknown } = diffEvents(history.events, isAdopted ? [] : lists.dots);
  const marks = new Map(isAdopted ? [] : lists.marks.map((version) => [version.node, version]));
  const toSend: NodeId[] = [];
  if (!adopts)
    for (const { node } of ownerships.all()) if (ownerships.isAheadOf(node, marks.get(node))) toSend.push(node);
  return encodeGossip({
    step: 'give',
    ...introductionOf(own),
    ...deltaOf(own.view, adopts ? [] : lacking, toSend),
    dots: adopts ? lists.dots : unknown,
    nodes: isAdopted
      ? []
      : lists.marks.filter((version) => adopts || ownerships.isBehind(version.node, version)).map(({ node }) => node),
  });
}

/**
 * Returns the events missing from `dots`, and the dots missing from `events`. `events` must be sorted; `dots` is sorted
 * here if necessary.
 */
function diffEvents(
  events: readonly MembershipEvent[],
  dots: readonly EventId[],
): { readonly lacking: MembershipEvent[]; readonly unknown: EventId[] } {
  const isOrdered = dots.every((dot, at) => compareDots(dots[at - 1] ?? dot, dot) <= 0);
  const ordered = isOrdered ? dots : [...dots].sort(compareDots);
  const lacking: MembershipEvent[] = [];
  const unknown: EventId[] = [];
  let at = 0;
  for (const dot of ordered) {
    let event = events[at];
    while (event !== undefined && compareDots(event.dot, dot) < 0) {
      lacking.push(event);
      event = events[++at];
    }
    if (event !== undefined && compareDots(event.dot, dot) === 0) at++;
    else unknown.push(dot);
  }
  for (const event of events.slice(at)) lacking.push(event);
  return { lacking, unknown };
}

/**
 * Builds the response to a GIVE, with the entries that the initiator requested. Call it after merging the GIVE's
 * content.
 */
export function respondToGive(own: Side, give: GossipMessage & { step: 'give' }): Buffer {
  const events = give.dots.flatMap((dot) => own.view.history.get(dot) ?? []);
  return encodeGossip({ step: 'parcel', ...deltaOf(own.view, events, give.nodes) });
}

/**
 * Includes events in order up to the size limit, so that the founders come first. The rest is left for a later
 * exchange.
 */
function deltaOf(view: ClusterView, wanted: readonly MembershipEvent[], nodes: readonly NodeId[]): GossipDelta {
  let bytes = 0;
  const fits = (part: Buffer): boolean => {
    bytes += part.length;
    return bytes <= GOSSIP_BYTES_MAX;
  };
  const events = wanted.map((event) => event.bytes).filter(fits);
  const ownerships = nodes
    .flatMap((node) => view.ownerships.get(node) ?? [])
    .map((ownership) => encodeOwnership(ownership, view.partitionCount))
    .filter(fits);
  return { events, ownerships };
}

function introductionOf({ flags, view }: Side): Introduction {
  return { flags, founders: view.history.foundersId };
}

function hasNoFounders(founders: Buffer): boolean {
  return founders.every((byte) => byte === 0);
}
