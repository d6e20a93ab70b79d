/**
 * Finds out whether many keys have changed, with one query per node and without reading them. A key's *version* is a
 * 32-bit digest of its object and of its element rows. `QUERY_KIND.keyVersions`, little-endian:
 *
 * ```
 *   query:     any number of (partition u16 | db u8 | length u32, key)
 *   response:  for each key, its version u32
 * ```
 */

import { withTimeout } from '../../background/deadline.js';
import { FieldReader, FieldWriter, MalformedFields, tryDecode } from '../../bytes/byte-fields.js';
import { chunksByBytes } from '../../bytes/chunks.js';
import { readU32, writeU32 } from '../../bytes/words.js';
import { mayHaveRows } from '../../collections/key-state.js';
import type { PeerSet } from '../../membership/peers.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import { placementOf } from '../../quorum/key-placement.js';
import { isLinearizable, readersWanted } from '../../quorum/linearizable.js';
import { Address, isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { lastDeadlineMs } from '../../versioning/deadlines.js';
import { someHistory } from '../../versioning/encoded.js';
import { refersToRows } from '../../versioning/merging/history.js';
import { addressError } from '../../wire/messages.js';
import type { Peer } from '../../wire/peer.js';
import { callPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import { DEADLINE_MARGIN_MS, MESSAGE_BYTES, VERSIONS_WAIT_MS } from './limits.js';

/** The replicas disagree, or one cannot tell. The key must be read. */
export const UNKNOWN = 0;
/** The key has no object, not even a tombstone. */
export const MISSING = 1;

const VERSION_BYTES = 4;
const ROW_BYTES = 7;
const MIX = 0x9e3779b1;

/** Adds a version to the digest of several keys, which starts as `MISSING`. One unknown version makes it unknown. */
export function withVersion(digest: number, version: number): number {
  return digest === UNKNOWN || version === UNKNOWN ? UNKNOWN : 1 + ((digest + version) % 0xffff_ffff);
}

/** The replicas that are asked about the keys with this keyspace and leader. */
interface Choice {
  readonly keyspace: KeyspaceRow;
  readonly leader: Target | undefined;
  readonly targets: readonly Target[];
}

export class KeyVersions {
  /** Counts the changes of leaders and links. After one, a leader may lack a version that `read` has returned. */
  changes = 0;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly clock: { nowMs(): number; readonly skewMs: number },
    peers: PeerSet,
    private readonly features: Features,
  ) {
    const count = (): void => void this.changes++;
    node.leaders.onChange(count);
    peers.onAdded((peer) => peer.onReachableChange(count));
  }

  get isSupported(): boolean {
    return this.features.has('keyVersions');
  }

  /** Whether a plain read of the key sees every write that its leader has acknowledged. */
  hasFreshReads(address: Address): boolean {
    return isLinearizable(this.node.keyspaces.ofRow(address), placementOf(this.node, address));
  }

  /** Returns the version of each key on which a read quorum with its leader agrees, or `UNKNOWN`. Never rejects. */
  async read(addresses: readonly Address[]): Promise<Uint32Array> {
    const versions = new Uint32Array(addresses.length);
    const isReported = new Uint8Array(addresses.length);
    const report = (at: number, version: number): void => {
      versions[at] = isReported[at] === 0 || versions[at] === version ? version : UNKNOWN;
      isReported[at] = 1;
    };
    const ask = async (peer: Peer, indexes: readonly number[]): Promise<void> => {
      const query = new FieldWriter().u8(QUERY_KIND.keyVersions);
      for (const at of indexes) query.u16(addresses[at].partition).u8(addresses[at].db).text(addresses[at].key);
      const response = await withTimeout(this.node.world.timers, VERSIONS_WAIT_MS, callPeer(peer, query.finish()));
      const isValid = typeof response !== 'string' && response.length === indexes.length * VERSION_BYTES;
      indexes.forEach((at, row) => void report(at, isValid ? readU32(response, row * VERSION_BYTES) : UNKNOWN));
    };
    const responses: Promise<void>[] = [];
    for (const [peer, indexes] of this.#indexesByNode(addresses)) {
      if (peer === undefined) for (const at of indexes) report(at, this.local(addresses[at]));
      else {
        for (const some of chunksByBytes(indexes, (at) => ROW_BYTES + addresses[at].key.length, MESSAGE_BYTES))
          responses.push(ask(peer, some));
      }
    }
    await Promise.all(responses);
    return versions;
  }

  /** Serves `QUERY_KIND.keyVersions`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const addresses = tryDecode(() => decodeAddresses(body, this.node.routes.partitionCount)) ?? [];
    const response = Buffer.allocUnsafe(addresses.length * VERSION_BYTES);
    addresses.forEach((address, row) => void writeU32(response, row * VERSION_BYTES, this.local(address)));
    respond(response);
  };

  /** The version at this node's replica. */
  local(address: Address): number {
    const { leaseGrants, replica } = this.node;
    if (!replica.serves(address.partition) || leaseGrants.isRecalling(address.partition)) return UNKNOWN;
    const object = replica.peek(address);
    return object === undefined ? UNKNOWN : this.of(address, object ?? undefined);
  }

  /** The version of an object that was just read, with this node's element rows if it has any. */
  of(address: Address, object: ObjectBytes | undefined): number {
    if (object === undefined) return MISSING;
    const { replica } = this.node;
    let version = replica.fingerprint(address, object);
    if (lastDeadlineMs(object) !== 0) {
      // Expiry changes no fingerprint, and only the leader can tell whether a near deadline has passed.
      const [nowMs, marginMs] = [this.clock.nowMs(), this.clock.skewMs + DEADLINE_MARGIN_MS];
      const passedMs = lastDeadlineMs(object, nowMs + marginMs);
      if (passedMs > nowMs - marginMs) return UNKNOWN;
      version ^= Math.imul(passedMs, MIX);
    }
    if (mayHaveRows(object) || someHistory(object, refersToRows)) {
      const summary = replica.elements.knownSummary(address);
      if (summary === undefined) return UNKNOWN;
      version = Math.imul(version ^ summary.count, MIX) ^ summary.sum;
    }
    return Math.max(version >>> 0, MISSING + 1);
  }

  /** An undefined peer is this node. */
  #indexesByNode(addresses: readonly Address[]): Map<Peer | undefined, number[]> {
    const { keyspaces, leaders, routes } = this.node;
    const byNode = new Map<Peer | undefined, number[]>();
    const choices = new Map<Placement, Choice>();
    addresses.forEach((address, at) => {
      if (this.node.quorumChanges.affect(address)) return;
      const keyspace = keyspaces.ofRow(address);
      const placement = routes.placement(address.partition, keyspace.n);
      const leader = leaders.leaderOf(placement, address);
      let choice = choices.get(placement);
      if (choice?.keyspace !== keyspace || choice.leader !== leader) {
        choice = { keyspace, leader, targets: this.#quorumOf(keyspace, placement, leader) };
        choices.set(placement, choice);
      }
      for (const { peer } of choice.targets) byNode.get(peer)?.push(at) ?? byNode.set(peer, [at]);
    });
    return byNode;
  }

  /** The leader and as many other primaries as a read consults. Empty if they could miss a write. */
  #quorumOf(keyspace: KeyspaceRow, placement: Placement, leader: Target | undefined): readonly Target[] {
    const { leaders } = this.node;
    const primaries = placement.targets.slice(0, placement.n).filter(isReachable);
    const wanted = readersWanted(keyspace, placement);
    if (leader === undefined || !primaries.includes(leader) || primaries.length < wanted || placement.isMoving)
      return [];
    const rankOf = (target: Target): number =>
      target === leader ? 0 : target.peer === undefined ? 1 : leaders.hasFullShare(target.id) ? 2 : 3;
    const chosen = primaries.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, wanted);
    return leaders.mayMissWrites(placement, keyspace.w, chosen) ? [] : chosen;
  }
}

/** Throws `MalformedFields`. */
function decodeAddresses(body: Buffer, partitionCount: number): Address[] {
  const reader = new FieldReader(body);
  const addresses: Address[] = [];
  while (!reader.isAtEnd()) {
    const address = new Address(reader.u16() as Partition, reader.u8(), reader.text());
    const error = addressError(address.partition, partitionCount, address.db, address.key.length);
    if (error !== undefined || isElement(address)) throw new MalformedFields(error ?? 'an element has no version');
    addresses.push(address);
  }
  return addresses;
}
