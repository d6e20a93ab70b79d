/**
 * The peer handshake, without I/O: each side takes a frame body and returns the next step. See `PROTOCOL.md`.
 *
 * ```
 *   dialler                      listener
 *      | ---- HELLO greeting D ---> |   magic, cluster, partitions, versions fit?
 *      | <- CHALLENGE greeting L -- |   the same questions, and: is it the node that was dialled?
 *      | ------ PROOF mac D ------> |   knows the secret?
 *      | <----- READY mac L ------- |   knows the secret?
 *
 *   greeting   0       8         10        12         16           20           36        56      64      96
 *              +-------+---------+---------+----------+------------+------------+---------+-------+-------+------
 *              | magic | min u16 | max u16 | features | partitions | cluster id | node id | actor | nonce | later
 *              |   8   | version | version |   u32    |    u32     |     16     |   20    |   8   |  32   | fields
 *              +-------+---------+---------+----------+------------+------------+---------+-------+-------+------
 *              the later fields end with a trailer for the lineage (feature 16), then one for the patterns (feature 4)
 *   trailer    00 00 ff ff ff ff ff ff | content | its length u16
 *   mac        HMAC-SHA-256(secret, "cartwheel peer handshake\n", role u8, length u32, greeting D, length u32, greeting L)
 * ```
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { encode, U16 } from '../bytes/codecs.js';
import type { NodeId } from '../ring/ring.js';
import { ACTOR_BYTES, type ActorId, readActor } from '../versioning/actor.js';
import { CHALLENGE, type ClosingReason, HELLO, messageName, PROOF, READY } from './messages.js';
import { unsupportedVersion, VERSION_MIN } from './versions.js';

export const NONCE_BYTES = 32;
const GREETING_BYTES = 96;

// The trailing line feed detects streams corrupted by newline conversion.
const MAGIC = Buffer.from('CTWHEEL\n', 'latin1');
/** Feature bits. Receivers ignore those that they do not know. Bit 0 is obsolete but always set. */
const FEATURES = 1;
/**
 * Set by a dialler with several secrets, whose PROOF has one MAC for each. Release 1.1.0 expects the listener to echo
 * it.
 */
const SEVERAL_PROOFS = 2;
const HAS_PATTERNS = 4;
const IS_ADVANCED = 8;
const HAS_LINEAGE = 16;
const FEATURES_AT = 12;
/**
 * Starts a trailer. Earlier releases read it as the default peer timeout, or as an invalid time, and ignore the
 * rest.
 */
const TRAILER_MARK = Buffer.from('0000ffffffffffff', 'hex');
const TRAILER_LENGTH_BYTES = 2;
/**
 * A HELLO advertises a minimum version no higher than this. A listener on an unsupported release then sends its
 * greeting instead of closing the link, so the dialler learns its version and can report the mismatch. The dialler
 * checks that greeting against its real range.
 */
const HELLO_VERSION_MIN = 5;
const MAC_LABEL = 'cartwheel peer handshake\n';
const MAC_BYTES = 32;
/** Each of a secret file's two lines, and its whole text. */
const PROOFS_MAX = 3;
const CLUSTER_ID_BYTES = 16;
const NODE_ID_BYTES = 20;
const CLUSTER_ID_AT = 20;
const NODE_ID_AT = 36;
const ACTOR_AT = 56;
const NONCE_AT = 64;
// The role is part of the MAC, so that a proof can't be sent back to the side that made it.
const ROLE_DIALLER = 1;
const ROLE_LISTENER = 2;

/** Compares the placement patterns of the two sides, once the other side is authenticated. */
export interface PatternCheck {
  announce(): Buffer;
  /**
   * Takes both announcements, of which an earlier release sends none. Returns the reason if the link must be refused.
   */
  check(sent: Buffer, received: Buffer | undefined): string | undefined;
}

/** Like `PatternCheck`, for the lineages of the two sides (`membership/lineage.ts`). */
export interface LineageCheck {
  announce(): Buffer;
  check(sent: Buffer, received: Buffer | undefined, self: NodeId, other: NodeId): string | undefined;
}

/** One side's identity, and the settings that the other side must match. */
export interface Party {
  readonly clusterName: string;
  /** The two sides must have one secret in common. */
  readonly secrets: readonly string[];
  readonly partitionCount: number;
  readonly nodeId: NodeId;
  readonly actor: ActorId;
  readonly versionMin: number;
  readonly versionMax: number;
  /** Extra data appended to the greeting (see `WireOptions.extension`). */
  readonly extension?: Buffer | undefined;
  readonly patterns?: PatternCheck | undefined;
  readonly lineages?: LineageCheck | undefined;
  /** Whether a test has advanced this side's time. The two sides would otherwise disagree on what has expired. */
  readonly isAdvanced?: boolean | undefined;
}

/** The peer's authenticated identity and the negotiated version. */
export interface PeerIdentity {
  readonly nodeId: NodeId;
  readonly actor: ActorId;
  /** The highest version that both sides speak. */
  readonly version: number;
  /** The lowest version in the peer's greeting. Only a listener names its real one. */
  readonly versionMin: number;
  /** What the peer has announced about its lineage. */
  readonly claim?: Buffer;
}

/** What to do after a frame of the handshake. */
export type HandshakeStep =
  | { readonly step: 'send'; readonly kind: number; readonly body: Buffer }
  /** The handshake is done. `body`, if there is any, must still be sent. */
  | {
      readonly step: 'ready';
      readonly identity: PeerIdentity;
      readonly kind: number;
      readonly body: Buffer | undefined;
      /** The extra data in the peer's greeting. */
      readonly extension: Buffer;
    }
  /**
   * Close the link, sending the reason first if `notifyPeer` is set. It is unset if the other end may not be a
   * Cartwheel node.
   */
  | { readonly step: 'refuse'; readonly reason: ClosingReason; readonly text: string; readonly notifyPeer: boolean };

interface Greeting {
  readonly bytes: Buffer;
  readonly identity: PeerIdentity;
}

/** The dialling side of one link's handshake. */
export class DiallingHandshake {
  readonly #greeting: Buffer;
  #awaited = CHALLENGE;
  #other: Greeting | undefined;

  /** `nonce` is `NONCE_BYTES` random bytes. `expected` is the node being dialled, or undefined to accept any node. */
  constructor(
    private readonly party: Party,
    nonce: Buffer,
    private readonly expected: NodeId | undefined,
  ) {
    this.#greeting = encodeGreeting({ ...party, versionMin: Math.min(party.versionMin, HELLO_VERSION_MIN) }, nonce);
    if (party.secrets.length > 1) this.#greeting[FEATURES_AT] |= SEVERAL_PROOFS;
  }

  /** The body of the HELLO. */
  hello(): Buffer {
    return this.#greeting;
  }

  /** Handles the next frame. `body` may be overwritten after this call. */
  receive(kind: number, body: Buffer): HandshakeStep {
    if (kind !== this.#awaited) return outOfOrder(kind, this.#awaited);
    if (this.#other === undefined) {
      const other = readGreeting(this.party, body);
      if ('step' in other) return other;
      if (this.expected !== undefined && other.identity.nodeId !== this.expected) {
        return refuse('node', `dialled node ${this.expected}, but ${other.identity.nodeId} answered`);
      }
      this.#other = other;
      this.#awaited = READY;
      const proofs = this.party.secrets.map((secret) => mac(secret, ROLE_DIALLER, this.#greeting, other.bytes));
      return { step: 'send', kind: PROOF, body: Buffer.concat(proofs) };
    }
    const secret = provedSecret(this.party, ROLE_LISTENER, this.#greeting, this.#other.bytes, body);
    if (secret === undefined) return wrongSecret();
    const refusal = checkTrailers(this.party, this.#greeting, this.#other);
    if (refusal !== undefined) return refusal;
    return {
      step: 'ready',
      identity: this.#other.identity,
      kind: 0,
      body: undefined,
      extension: laterFieldsOf(this.#other.bytes).extension,
    };
  }
}

/** The listening side of one link's handshake. */
export class ListeningHandshake {
  readonly #greeting: Buffer;
  #awaited = HELLO;
  #other: Greeting | undefined;

  /** `nonce` is NONCE_BYTES random bytes. */
  constructor(
    private readonly party: Party,
    nonce: Buffer,
  ) {
    this.#greeting = encodeGreeting(party, nonce);
  }

  /** Handles the next frame. `body` may be overwritten after this call. */
  receive(kind: number, body: Buffer): HandshakeStep {
    if (kind !== this.#awaited) return outOfOrder(kind, this.#awaited);
    if (this.#other === undefined) {
      const other = readGreeting(this.party, body);
      if ('step' in other) return other;
      this.#other = other;
      this.#awaited = PROOF;
      this.#greeting[FEATURES_AT] |= other.bytes[FEATURES_AT] & SEVERAL_PROOFS;
      return { step: 'send', kind: CHALLENGE, body: this.#greeting };
    }
    const secret = provedSecret(this.party, ROLE_DIALLER, this.#other.bytes, this.#greeting, body);
    if (secret === undefined) return wrongSecret();
    const refusal = checkTrailers(this.party, this.#greeting, this.#other);
    if (refusal !== undefined) return refusal;
    const response = mac(secret, ROLE_LISTENER, this.#other.bytes, this.#greeting);
    return {
      step: 'ready',
      identity: this.#other.identity,
      kind: READY,
      body: response,
      extension: laterFieldsOf(this.#other.bytes).extension,
    };
  }
}

/** Returns the unauthenticated node id in a greeting, or undefined if `body` is not a greeting. */
export function greetingNodeId(body: Buffer): NodeId | undefined {
  if (body.length < GREETING_BYTES || !body.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  return body.toString('hex', NODE_ID_AT, NODE_ID_AT + NODE_ID_BYTES) as NodeId;
}

function encodeGreeting(party: Party, nonce: Buffer): Buffer {
  const bytes = Buffer.alloc(GREETING_BYTES);
  MAGIC.copy(bytes, 0);
  bytes.writeUInt16LE(party.versionMin, 8);
  bytes.writeUInt16LE(party.versionMax, 10);
  const features =
    FEATURES |
    (party.patterns ? HAS_PATTERNS : 0) |
    (party.isAdvanced ? IS_ADVANCED : 0) |
    (party.lineages ? HAS_LINEAGE : 0);
  bytes.writeUInt32LE(features, FEATURES_AT);
  bytes.writeUInt32LE(party.partitionCount, 16);
  clusterId(party.clusterName).copy(bytes, CLUSTER_ID_AT);
  bytes.write(party.nodeId, NODE_ID_AT, NODE_ID_BYTES, 'hex');
  bytes.write(party.actor, ACTOR_AT, ACTOR_BYTES, 'hex');
  nonce.copy(bytes, NONCE_AT, 0, NONCE_BYTES);
  const parts = party.extension === undefined ? [bytes] : [bytes, party.extension];
  for (const content of [party.lineages?.announce(), party.patterns?.announce()])
    if (content !== undefined) parts.push(TRAILER_MARK, content, encode(U16, content.length));
  return Buffer.concat(parts);
}

function laterFieldsOf(greeting: Buffer): {
  extension: Buffer;
  claim: Buffer | undefined;
  patterns: Buffer | undefined;
} {
  let extension = greeting.subarray(GREETING_BYTES);
  const takeTrailer = (feature: number): Buffer | undefined => {
    const end = extension.length - TRAILER_LENGTH_BYTES;
    if ((greeting[FEATURES_AT] & feature) === 0 || end < 0) return undefined;
    const start = Math.max(TRAILER_MARK.length, end - extension.readUInt16LE(end));
    const content = extension.subarray(start, end);
    extension = extension.subarray(0, start - TRAILER_MARK.length);
    return content;
  };
  const patterns = takeTrailer(HAS_PATTERNS);
  const claim = takeTrailer(HAS_LINEAGE);
  return { extension, claim, patterns };
}

/** The lineage comes first, so that no patterns are adopted from another cluster. */
function checkTrailers(party: Party, own: Buffer, other: Greeting): HandshakeStep | undefined {
  const [sent, received] = [laterFieldsOf(own), laterFieldsOf(other.bytes)];
  const foreign = sent.claim && party.lineages?.check(sent.claim, received.claim, party.nodeId, other.identity.nodeId);
  if (foreign !== undefined) return refuse('cluster', foreign);
  const error = sent.patterns && party.patterns?.check(sent.patterns, received.patterns);
  return error === undefined ? undefined : refuse('partitions', error);
}

/** Reads the other side's greeting and compares it with our own. Fields that later versions append are ignored. */
function readGreeting(party: Party, body: Buffer): Greeting | (HandshakeStep & { step: 'refuse' }) {
  if (body.length < MAGIC.length || body.compare(MAGIC, 0, MAGIC.length, 0, MAGIC.length) !== 0) {
    return { step: 'refuse', reason: 'malformed', text: 'not a peer: wrong magic bytes', notifyPeer: false };
  }
  if (body.length < GREETING_BYTES) return refuse('malformed', 'greeting is truncated');
  const bytes = Buffer.from(body);
  const versionMin = bytes.readUInt16LE(8);
  const versionMax = bytes.readUInt16LE(10);
  const version = Math.min(versionMax, party.versionMax);
  if (version < versionMin || version < party.versionMin) {
    if (versionMax < VERSION_MIN) return refuse('version', unsupportedVersion(versionMax));
    const [theirs, ours] = [`${versionMin} to ${versionMax}`, `${party.versionMin} to ${party.versionMax}`];
    return refuse('version', `no common protocol version: one side speaks ${theirs}, the other ${ours}`);
  }
  if (bytes.compare(clusterId(party.clusterName), 0, CLUSTER_ID_BYTES, CLUSTER_ID_AT, NODE_ID_AT) !== 0) {
    return refuse('cluster', 'the nodes have different cluster names');
  }
  if (((bytes[FEATURES_AT] & IS_ADVANCED) !== 0) !== (party.isAdvanced === true)) {
    return refuse('cluster', 'a test has advanced the time of only one side');
  }
  const partitionCount = bytes.readUInt32LE(16);
  if (partitionCount !== party.partitionCount) {
    return refuse('partitions', `one side has ${partitionCount} partitions, the other ${party.partitionCount}`);
  }
  const nodeId = bytes.toString('hex', NODE_ID_AT, NODE_ID_AT + NODE_ID_BYTES) as NodeId;
  if (nodeId === party.nodeId) return refuse('self', `both sides are node ${nodeId}`);
  const { claim } = laterFieldsOf(bytes);
  return {
    bytes,
    identity: { nodeId, actor: readActor(bytes, ACTOR_AT), version, versionMin, ...(claim && { claim }) },
  };
}

/** Caches the hash of the cluster name, which is the same for every link of a process. */
let lastClusterId = { name: '', id: clusterIdOf('') };

function clusterId(name: string): Buffer {
  if (lastClusterId.name !== name) lastClusterId = { name, id: clusterIdOf(name) };
  return lastClusterId.id;
}

function clusterIdOf(name: string): Buffer {
  return createHash('sha256').update(name).digest().subarray(0, CLUSTER_ID_BYTES);
}

/** The MAC covers the role and both greetings, including ids, versions and nonces. */
function mac(secret: string, role: number, dialler: Buffer, listener: Buffer): Buffer {
  const hmac = createHmac('sha256', secret)
    .update(MAC_LABEL)
    .update(Buffer.from([role]));
  for (const greeting of [dialler, listener]) {
    const length = Buffer.alloc(4);
    length.writeUInt32LE(greeting.length);
    hmac.update(length).update(greeting);
  }
  return hmac.digest();
}

/** Returns the first of the party's secrets for which `body` has a MAC. */
function provedSecret(party: Party, role: number, dialler: Buffer, listener: Buffer, body: Buffer): string | undefined {
  const length = body.length / MAC_BYTES;
  if (!Number.isInteger(length) || length > PROOFS_MAX) return undefined;
  const proofs = Array.from({ length }, (_, at) => body.subarray(at * MAC_BYTES, (at + 1) * MAC_BYTES));
  return party.secrets.find((secret) => {
    const expected = mac(secret, role, dialler, listener);
    return proofs.some((proof) => timingSafeEqual(expected, proof));
  });
}

function outOfOrder(kind: number, awaited: number): HandshakeStep {
  // If the very first frame is wrong, the other end may not speak this protocol, so no reason is sent.
  const text = `received ${messageName(kind)}, expected ${messageName(awaited)}`;
  return { step: 'refuse', reason: 'malformed', text, notifyPeer: awaited !== HELLO };
}

function wrongSecret(): HandshakeStep {
  return refuse('secret', 'the nodes have different cluster secrets');
}

function refuse(reason: ClosingReason, text: string): HandshakeStep & { step: 'refuse' } {
  return { step: 'refuse', reason, text, notifyPeer: true };
}
