/**
 * Tells a cluster from one that a member has founded after losing its disk (`README.md`). Nodes of different lineages
 * get no link, unless one gives way in the handshake.
 *
 * ```
 *   lineage   when it was founded, ms u48 big-endian | directory id of the founder (6), or zeros if it is provisional
 *   claim     lineage (12) | start of the founders' id (8) | flags u8: 1 has state, 2 is alone, 4 is empty
 * ```
 *
 * A starting node sends an empty claim, which suits every lineage, because it exchanges no state yet.
 */
import type { NodeId } from '../ring/ring.js';
import type { LineageCheck } from '../wire/handshake.js';
import { DIR_ID_BYTES } from './ownership.js';

const TIME_BYTES = 6;
export const LINEAGE_BYTES = TIME_BYTES + DIR_ID_BYTES;
const FOUNDERS_BYTES = 8;
const FLAGS_AT = LINEAGE_BYTES + FOUNDERS_BYTES;
const FLAG = { hasState: 1, isAlone: 2, isEmpty: 4 } as const;
const NO_DIR_ID = '00'.repeat(DIR_ID_BYTES);

/** The lineage of every cluster that was founded through `peers` or by an earlier release. It counts as the oldest. */
export const COMMON_LINEAGE = '00'.repeat(LINEAGE_BYTES);

/** What a node says about itself in a handshake. */
export interface Claim {
  /** In hex, so that an older lineage sorts first. */
  readonly lineage: string;
  readonly founders: Buffer;
  /** Whether it has replicated state, such as a flush, that would override that of another cluster. */
  readonly hasState: boolean;
  readonly isAlone: boolean;
  /** Whether it holds no keys, and is not about to form a cluster with another node. */
  readonly isEmpty: boolean;
}

const EARLIER_RELEASE: Claim = {
  lineage: COMMON_LINEAGE,
  founders: Buffer.alloc(FOUNDERS_BYTES),
  hasState: true,
  isAlone: false,
  isEmpty: false,
};

export function newLineage(nowMs: number, dirId: string): string {
  const time = Math.max(0, Math.floor(nowMs)).toString(16);
  return time.padStart(2 * TIME_BYTES, '0') + dirId;
}

/**
 * For a cluster that is founded below protocol 17. A node that joins it under an earlier release stores no lineage, and
 * later claims the common one.
 */
export function provisionalLineage(nowMs: number): string {
  return newLineage(nowMs, NO_DIR_ID);
}

/** Whether the nodes may be of one cluster, which one of them has joined under an earlier release. */
function mayHaveLostLineage(own: Claim, other: Claim): boolean {
  const [older, newer] = [own.lineage, other.lineage].sort();
  return older === COMMON_LINEAGE && newer.endsWith(NO_DIR_ID) && haveSameFounders(own, other);
}

function haveSameFounders(own: Claim, other: Claim): boolean {
  return own.founders.compare(other.founders, 0, FOUNDERS_BYTES, 0, FOUNDERS_BYTES) === 0;
}

/** Whether `own` takes the lineage of `other`. Never true in both directions. */
export function givesWay(own: Claim, other: Claim): boolean {
  if (own.hasState) return false;
  // An earlier release cannot give way, and does not say whether it is a former cluster or wants to join.
  if (other === EARLIER_RELEASE) return true;
  const isNewer = own.lineage > other.lineage;
  if (!haveSameFounders(own, other)) return isFresh(own) && (isNewer || !isFresh(other));
  // A cluster with the same founders is a former or a later self. Being alone tells which, even with a wrong clock.
  if (own.isAlone !== other.isAlone) return own.isAlone;
  // Only the clocks tell now, and a wrong one must not cost any keys.
  return isNewer && (own.isEmpty || !other.hasState);
}

function isFresh({ hasState, isAlone, isEmpty }: Claim): boolean {
  return !hasState && isAlone && isEmpty;
}

export interface ClaimingNode {
  claim(): Claim;
  take(lineage: string): void;
  /** Whether the membership log has this node. */
  knows(id: NodeId): boolean;
}

export class Lineages implements LineageCheck {
  /** Undefined while the node starts. */
  #node: ClaimingNode | undefined;
  /** The lineages in which a peer has claimed state. */
  readonly #withState = new Set<string>();

  attach(node: ClaimingNode): void {
    this.#node = node;
  }

  announce(): Buffer {
    return this.#node === undefined ? Buffer.alloc(0) : encodeClaim(this.#claimOf(this.#node));
  }

  /** A member claims its cluster's state before that arrives. Others would otherwise give way to it, and get the state. */
  #claimOf(node: ClaimingNode): Claim {
    const claim = node.claim();
    return !claim.isAlone && this.#withState.has(claim.lineage) ? { ...claim, hasState: true } : claim;
  }

  check(sent: Buffer, received: Buffer | undefined, self: NodeId, other: NodeId): string | undefined {
    const [own, theirs] = [decodeClaim(sent), decodeClaim(received)];
    if (theirs?.hasState && theirs !== EARLIER_RELEASE) this.#withState.add(theirs.lineage);
    if (this.#node === undefined || own === undefined || theirs === undefined) return undefined;
    // A downgraded member still has the lineage on its disk.
    if (theirs === EARLIER_RELEASE && this.#node.knows(other)) return undefined;
    // A founder that has lost its disk does not know its former members, so its side still refuses them.
    if (mayHaveLostLineage(own, theirs) && this.#node.knows(other)) {
      if (own.lineage !== COMMON_LINEAGE) this.#node.take(COMMON_LINEAGE);
      return undefined;
    }
    // The other side decides by the same two claims.
    const agreed = givesWay(own, theirs) ? theirs.lineage : own.lineage;
    if (agreed !== theirs.lineage && !givesWay(theirs, own))
      return refusal(own.lineage > theirs.lineage ? self : other);
    const current = this.#claimOf(this.#node);
    if (agreed === current.lineage) return undefined;
    if (agreed !== theirs.lineage || !givesWay(current, theirs)) return 'a node has changed during the handshake';
    this.#node.take(agreed);
    return undefined;
  }
}

function refusal(newer: NodeId): string {
  return (
    `the nodes are of different clusters: that of node ${newer} was founded later, by a node that ran alone. ` +
    'A node that was used or flushed, or has a strict keyspace, needs an empty directory and seeds. ' +
    'Stop all nodes of the cluster whose data you do not need, and start them that way'
  );
}

function encodeClaim(claim: Claim): Buffer {
  const flags =
    (claim.hasState ? FLAG.hasState : 0) | (claim.isAlone ? FLAG.isAlone : 0) | (claim.isEmpty ? FLAG.isEmpty : 0);
  return Buffer.concat([
    Buffer.from(claim.lineage, 'hex'),
    claim.founders.subarray(0, FOUNDERS_BYTES),
    Buffer.of(flags),
  ]);
}

/** Takes undefined for an earlier release, which sends no claim. Returns undefined for a starting node. */
export function decodeClaim(bytes: Buffer | undefined): Claim | undefined {
  if (bytes === undefined) return EARLIER_RELEASE;
  if (bytes.length <= FLAGS_AT) return undefined;
  const has = (flag: number): boolean => (bytes[FLAGS_AT] & flag) !== 0;
  return {
    lineage: bytes.toString('hex', 0, LINEAGE_BYTES),
    founders: bytes.subarray(LINEAGE_BYTES, FLAGS_AT),
    hasState: has(FLAG.hasState),
    isAlone: has(FLAG.isAlone),
    isEmpty: has(FLAG.isEmpty),
  };
}
