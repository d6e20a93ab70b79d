import type { NodeId } from '../../cluster/ring/ring.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { DiallingHandshake, NONCE_BYTES, type Party } from '../../cluster/wire/handshake.js';
import { CHALLENGE, HELLO, PROOF, READY } from '../../cluster/wire/messages.js';
import { VERSION_MAX, VERSION_MIN } from '../../cluster/wire/versions.js';
import { pause } from '../../scripts/harness/processes/wait.js';
import type { Prng } from '../simulation/world/prng.js';
import { HostileConnection } from './hostile-connection.js';

const RESPONSE_TIMEOUT_MS = 5_000;
const POLL_MS = 1;
const FRAME_HEADER_BYTES = 9;

/** The settings needed for a handshake with the target node. */
export interface Cluster {
  readonly port: number;
  readonly secret: string;
  readonly clusterName: string;
  readonly partitionCount: number;
}

/** Encodes a peer protocol frame. Pass `length` to declare a wrong length. */
export function frame(kind: number, requestId: number, body: Buffer, length = 5 + body.length): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt32LE(length >>> 0, 0);
  header[4] = kind;
  header.writeUInt32LE(requestId >>> 0, 5);
  return Buffer.concat([header, body]);
}

/** Returns a handshake identity with the cluster's secret and a random, unknown node ID. */
export function partyOf(cluster: Cluster, prng: Prng): Party {
  return {
    clusterName: cluster.clusterName,
    secrets: [cluster.secret],
    partitionCount: cluster.partitionCount,
    nodeId: prng.bytes(20).toString('hex') as NodeId,
    actor: prng.bytes(8).toString('hex') as ActorId,
    versionMin: VERSION_MIN,
    versionMax: prng.between(VERSION_MIN, VERSION_MAX),
  };
}

/** A peer protocol client that can violate the protocol at any point. */
export class HostilePeer {
  #nextRequestId = 1;
  #received = Buffer.alloc(0);
  /** Bodies of frames are kept only until the handshake is done. */
  #isBuffering = true;

  private constructor(readonly connection: HostileConnection) {
    connection.socket.on('data', (chunk: Buffer) => {
      if (this.#isBuffering) this.#received = Buffer.concat([this.#received, chunk]);
    });
  }

  static async open(port: number): Promise<HostilePeer | undefined> {
    const connection = await HostileConnection.open(port, false);
    return connection && new HostilePeer(connection);
  }

  /**
   * Connects and completes the handshake. Returns undefined on failure, e.g. if too many handshakes are in progress.
   */
  static async shakeHands(cluster: Cluster, prng: Prng): Promise<HostilePeer | undefined> {
    const peer = await HostilePeer.open(cluster.port);
    if (peer === undefined) return undefined;
    const handshake = new DiallingHandshake(partyOf(cluster, prng), prng.bytes(NONCE_BYTES), undefined);
    await peer.connection.send(frame(HELLO, 0, handshake.hello()));
    const challenge = await peer.next(CHALLENGE);
    const step = challenge && handshake.receive(CHALLENGE, challenge);
    if (step?.step !== 'send') return peer.#abort();
    await peer.connection.send(frame(PROOF, 0, step.body));
    if ((await peer.next(READY)) === undefined) return peer.#abort();
    peer.#isBuffering = false;
    return peer;
  }

  /** Waits for the next frame and returns its body. Returns undefined if it is not of `kind` or does not arrive. */
  async next(kind: number): Promise<Buffer | undefined> {
    const endMs = performance.now() + RESPONSE_TIMEOUT_MS;
    while (performance.now() < endMs && !this.connection.isClosed) {
      const length = this.#received.length < 4 ? undefined : this.#received.readUInt32LE(0) + 4;
      if (length === undefined || this.#received.length < length) {
        await pause(POLL_MS);
        continue;
      }
      const bytes = this.#received.subarray(0, length);
      this.#received = this.#received.subarray(length);
      return bytes[4] === kind ? bytes.subarray(FRAME_HEADER_BYTES) : undefined;
    }
    return undefined;
  }

  /** Sends a request with the next request ID. */
  request(kind: number, body: Buffer): Promise<void> {
    const id = this.#nextRequestId;
    this.#nextRequestId = (id + 1) >>> 0;
    return this.connection.send(frame(kind, id, body));
  }

  #abort(): undefined {
    this.connection.end();
    return undefined;
  }
}
