/** Replies of `DYNAMO OWNERS` and `DYNAMO VERSIONS`: maps in RESP3, flat name-value arrays in RESP2. */
import { createHash } from 'node:crypto';
import type { Member } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Role } from '../../../cluster/placement/placement.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { HashSlot, Partition } from '../../../cluster/ring/slots.js';
import { type ReplicaState, unionOf } from '../../../cluster/services/inspect-replicas.js';
import { type Dot, hasSeen, type Sibling, type VersionedObject } from '../../../cluster/versioning/object.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type Fields, type Reply, writeReply } from '../reply.js';

/** Enough hex digits of a value's SHA-256 to tell values apart. */
const HASH_DIGITS = 16;

/** A key's location on the ring. */
export interface KeyLocation {
  readonly slot: HashSlot;
  readonly partition: Partition;
  readonly keyspace: KeyspaceRow;
  /** The current number of primaries. */
  readonly primaries: number;
}

export interface Owner {
  readonly member: Member;
  readonly role: Role;
  readonly isReachable: boolean;
  /** The node has left the ring and is handing off its data. */
  readonly isLeaving: boolean;
}

/** `owners` is the partition's preference list. N, R and W are capped at the current number of primaries. */
export function writeOwners(out: ReplyBuffer, location: KeyLocation, owners: readonly Owner[]): void {
  const { n, r, w, sloppy } = location.keyspace;
  const { slot, partition, primaries } = location;
  writeReply(out, {
    slot,
    partition,
    n: Math.min(n, primaries),
    r: Math.min(r, primaries),
    w: Math.min(w, primaries),
    sloppy,
    nodes: owners.map(({ member, role, isReachable, isLeaving }) => ({
      ...nodeFields(member.id, member),
      role,
      reachable: isReachable,
      leaving: isLeaving,
    })),
  });
}

/**
 * Writes the key's versions on all primaries, and on other nodes that hold it or did not respond. `equal` means that
 * all responding replicas agree. `unreachable` lists the nodes that could not be queried.
 */
export function writeVersions(
  out: ReplyBuffer,
  location: KeyLocation,
  copies: readonly ReplicaState[],
  memberOf: (id: NodeId) => Member | undefined,
  timeOf: (counter: number) => number,
): void {
  const union = unionOf(copies);
  const shown = copies.filter((copy) => copy.role === 'primary' || copy.held !== undefined);
  const stateOf = (held: VersionedObject | undefined): Fields => ({
    state: held === undefined ? 'nothing' : 'holds',
    clock: new Map(held?.clock),
    siblings: held?.siblings.map((sibling) => siblingReply(sibling, timeOf(sibling.dot.counter))) ?? [],
    missing: missingDots(union, held).map(dotText),
    superseded: supersededDots(held, union).map(dotText),
  });
  writeReply(out, {
    slot: location.slot,
    partition: location.partition,
    equal: shown.every(({ held }) => typeof held === 'string' || isSame(held, union)),
    unreachable: shown.filter(({ held }) => typeof held === 'string').map(({ id }) => id),
    replicas: shown.map(({ id, role, held }) => ({
      ...nodeFields(id, memberOf(id)),
      role,
      ...(typeof held === 'string' ? { state: held } : stateOf(held)),
    })),
  });
}

export function nodeFields(node: NodeId, member: Member | undefined): Fields {
  return { node, address: member === undefined ? '' : `${member.host}:${member.port}` };
}

function siblingReply({ dot, tombstone, expiryMs, value }: Sibling, writtenMs: number): Reply {
  return {
    dot: dotText(dot),
    written: timeText(writtenMs),
    tombstone,
    expires: expiryMs === 0 ? undefined : timeText(expiryMs),
    bytes: value.length,
    sha256: createHash('sha256').update(value).digest('hex').slice(0, HASH_DIGITS),
  };
}

/** `actor:counter`. */
function dotText({ actor, counter }: Dot): string {
  return `${actor}:${counter}`;
}

/**
 * Formats a time as ISO 8601, or as a plain number if it is outside the range of `Date`, as a dot's counter or an
 * expiry can be.
 */
function timeText(ms: number): string {
  const time = new Date(ms);
  return Number.isNaN(time.getTime()) ? String(ms) : time.toISOString();
}

/** Returns the dots of siblings in `union` that the clock of `object` does not cover. */
function missingDots(union: VersionedObject | undefined, object: VersionedObject | undefined): Dot[] {
  return (union?.siblings ?? [])
    .map(({ dot }) => dot)
    .filter((dot) => object === undefined || !hasSeen(object.clock, dot));
}

/** Returns the dots of the siblings in `object` that have been superseded on other replicas. */
function supersededDots(object: VersionedObject | undefined, union: VersionedObject | undefined): Dot[] {
  const held = new Set((union?.siblings ?? []).map(({ dot }) => dotText(dot)));
  return (object?.siblings ?? []).map(({ dot }) => dot).filter((dot) => !held.has(dotText(dot)));
}

/** Compares both clocks and siblings, because two copies with the same siblings may have different histories. */
function isSame(a: VersionedObject | undefined, b: VersionedObject | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  if (a.clock.size !== b.clock.size || a.siblings.length !== b.siblings.length) return false;
  for (const [actor, counter] of a.clock) if (b.clock.get(actor) !== counter) return false;
  return supersededDots(a, b).length === 0;
}
