/** Attacks on the peer port, both before the handshake and from a misbehaving peer that knows the secret. */

import { DiallingHandshake, NONCE_BYTES } from '../../cluster/wire/handshake.js';
import {
  CHALLENGE,
  CLOSING,
  FORWARD,
  GET,
  HELLO,
  MESSAGES,
  PING,
  PROOF,
  PUT,
  PUT_HINTED,
  PUT_TOGETHER,
  QUERY,
  READY,
} from '../../cluster/wire/messages.js';
import { pause } from '../../scripts/harness/processes/wait.js';
import type { Prng } from '../simulation/world/prng.js';
import { type Attack, disconnect, splitRandomly } from './attack.js';
import { anyObject, forwardBody, getBody, groupBody, putBody, queryBody } from './hostile-bodies.js';
import { type Cluster, frame, HostilePeer, partyOf } from './hostile-peer.js';
import { damaged } from './hostile-requests.js';

const MIB = 1024 * 1024;
const SILENT_CONNECTIONS = 100;
const GREETING_BYTES = 96;
/** Generous, because a busy node may be late in timing out handshakes. */
const CLOSE_TIMEOUT_MS = 120_000;

export function peerAttacks(clusterAt: (port: number) => Cluster): readonly Attack[] {
  const attack = (
    name: string,
    weight: number,
    run: (cluster: Cluster, prng: Prng) => Promise<string | undefined>,
  ): Attack => ({
    name,
    weight,
    run: async (target, prng) => {
      const failure = await run(clusterAt(target.port), prng);
      if (failure !== undefined) target.fail(failure);
    },
  });
  return [
    attack('random bytes', 4, (cluster, prng) => sendBytes(cluster, prng, prng.bytes(prng.pick([1, 9, 100, 2000])))),
    attack('a greeting with other fields', 8, corruptHello),
    attack('frames out of order', 6, outOfOrder),
    attack('a proof that was heard before', 3, replayedProof),
    attack('another secret', 2, wrongSecret),
    attack('frames too long for a stranger', 3, (cluster, prng) =>
      sendBytes(
        cluster,
        prng,
        frame(HELLO, 0, prng.bytes(50), prng.pick([0, 1, 4, 1021, 2 ** 24, 2 ** 31, 2 ** 32 - 1])),
      ),
    ),
    attack('a crowd that says nothing', 1, silentConnections),
    attack('a handshake byte by byte', 1, slowHandshake),
    attack('frames of any kind', 8, afterHandshake(anyFrame)),
    attack('damaged requests', 20, afterHandshake(damagedRequest)),
    attack('odd requests', 20, oddRequests),
    attack(
      'frames too long for a node',
      2,
      afterHandshake((_cluster, prng) => frame(PUT, 1, prng.bytes(20), prng.pick([2 ** 30, 2 ** 31, 2 ** 32 - 1]))),
    ),
    attack('long frames', 1, longFrames),
    attack('replies that are not read', 2, unreadReplies),
    attack('half a frame', 3, halfFrame),
  ];
}

async function sendBytes(cluster: Cluster, prng: Prng, bytes: Buffer): Promise<undefined> {
  const peer = await HostilePeer.open(cluster.port);
  if (peer === undefined) return;
  for (const piece of splitRandomly(bytes, prng, 4)) await peer.connection.send(piece);
  await peer.connection.closed(prng.below(100));
  disconnect(peer.connection, prng);
}

/** Sends a HELLO with one corrupted field. The handshake must not succeed. */
async function corruptHello(cluster: Cluster, prng: Prng): Promise<string | undefined> {
  const hello = new DiallingHandshake(partyOf(cluster, prng), prng.bytes(NONCE_BYTES), undefined).hello();
  const greeting = Buffer.from(hello);
  const [at, bytes] = prng.pick([
    [0, 8],
    [8, 2],
    [10, 2],
    [12, 4],
    [16, 4],
    [20, 16],
    [36, 20],
    [56, 8],
    [64, 32],
  ] as const);
  prng
    .pick([() => prng.bytes(bytes), () => Buffer.alloc(bytes), () => Buffer.alloc(bytes, 0xff)])()
    .copy(greeting, at);
  const length = prng.pick([GREETING_BYTES, GREETING_BYTES, GREETING_BYTES - 1, 8, 0, GREETING_BYTES + 1, 1000]);
  const body = Buffer.concat([greeting, Buffer.alloc(1000)]).subarray(0, length);
  const peer = await HostilePeer.open(cluster.port);
  if (peer === undefined) return undefined;
  await peer.connection.send(frame(HELLO, 0, body));
  await peer.next(CHALLENGE);
  // A random proof, which cannot be valid for this handshake.
  await peer.connection.send(frame(PROOF, 0, prng.bytes(32)));
  const isReady = (await peer.next(READY)) !== undefined;
  disconnect(peer.connection, prng);
  return isReady ? 'a random proof was accepted' : undefined;
}

async function outOfOrder(cluster: Cluster, prng: Prng): Promise<undefined> {
  const hello = new DiallingHandshake(partyOf(cluster, prng), prng.bytes(NONCE_BYTES), undefined).hello();
  const frames = Array.from({ length: prng.between(1, 5) }, () =>
    prng.pick([
      () => frame(HELLO, prng.below(3), hello),
      () => frame(PROOF, 0, prng.bytes(32)),
      () => frame(READY, 0, prng.bytes(32)),
      () => frame(PING, 1, Buffer.alloc(0)),
      () => frame(CLOSING, 0, prng.bytes(prng.below(400))),
      () => frame(PUT, 1, putBody(prng, cluster.partitionCount).subarray(0, 900)),
      () => frame(QUERY, 1, queryBody(prng, cluster.partitionCount)),
    ])(),
  );
  return sendBytes(cluster, prng, Buffer.concat(frames));
}

/** Replays the proof from one handshake in another. It must fail, because the node uses a fresh nonce. */
async function replayedProof(cluster: Cluster, prng: Prng): Promise<string | undefined> {
  const party = partyOf(cluster, prng);
  const handshake = new DiallingHandshake(party, prng.bytes(NONCE_BYTES), undefined);
  const captured: Buffer[] = [];
  for (const _attempt of [1, 2]) {
    const peer = await HostilePeer.open(cluster.port);
    if (peer === undefined) return undefined;
    await peer.connection.send(frame(HELLO, 0, handshake.hello()));
    const challenge = await peer.next(CHALLENGE);
    if (challenge === undefined) {
      disconnect(peer.connection, prng);
      return undefined;
    }
    if (captured.length === 0) {
      const step = handshake.receive(CHALLENGE, challenge);
      if (step.step === 'send') captured.push(step.body);
    } else {
      await peer.connection.send(frame(PROOF, 0, captured[0] ?? Buffer.alloc(0)));
      const isReady = (await peer.next(READY)) !== undefined;
      disconnect(peer.connection, prng);
      return isReady ? 'a replayed proof was accepted' : undefined;
    }
    disconnect(peer.connection, prng);
  }
  return undefined;
}

async function wrongSecret(cluster: Cluster, prng: Prng): Promise<string | undefined> {
  const peer = await HostilePeer.shakeHands({ ...cluster, secret: 'another secret, long enough' }, prng);
  if (peer === undefined) return undefined;
  disconnect(peer.connection, prng);
  return 'a wrong secret was accepted';
}

async function silentConnections(cluster: Cluster, prng: Prng): Promise<string | undefined> {
  const peers = await Promise.all(Array.from({ length: SILENT_CONNECTIONS }, () => HostilePeer.open(cluster.port)));
  const closed = await Promise.all(peers.map((peer) => peer?.connection.closed(CLOSE_TIMEOUT_MS)));
  for (const peer of peers) if (peer !== undefined) disconnect(peer.connection, prng);
  return closed.includes(false) ? 'a link without a handshake stayed open' : undefined;
}

async function slowHandshake(cluster: Cluster, prng: Prng): Promise<string | undefined> {
  const peer = await HostilePeer.open(cluster.port);
  if (peer === undefined) return undefined;
  const hello = frame(
    HELLO,
    0,
    new DiallingHandshake(partyOf(cluster, prng), prng.bytes(NONCE_BYTES), undefined).hello(),
  );
  for (let at = 0; at < hello.length && !peer.connection.isClosed; at++) {
    await peer.connection.send(hello.subarray(at, at + 1));
    await pause(prng.below(30));
  }
  const isClosed = await peer.connection.closed(CLOSE_TIMEOUT_MS);
  disconnect(peer.connection, prng);
  return isClosed ? undefined : 'an incomplete handshake did not time out';
}

/** Sends a few frames over a link whose handshake is done. */
function afterHandshake(frameOf: (cluster: Cluster, prng: Prng) => Buffer) {
  return async (cluster: Cluster, prng: Prng): Promise<undefined> => {
    const peer = await HostilePeer.shakeHands(cluster, prng);
    if (peer === undefined) return;
    const bytes = Buffer.concat(Array.from({ length: prng.between(1, 3) }, () => frameOf(cluster, prng)));
    for (const piece of splitRandomly(bytes, prng, 4)) await peer.connection.send(piece);
    await peer.connection.closed(prng.below(100));
    disconnect(peer.connection, prng);
  };
}

function anyFrame(_cluster: Cluster, prng: Prng): Buffer {
  const kind = prng.chance(0.3) ? prng.below(256) : prng.pick(MESSAGES).kind;
  return frame(kind, prng.pick([0, 1, 2, 2 ** 32 - 1]), prng.bytes(prng.below(300)));
}

function anyRequest(cluster: Cluster, prng: Prng): [kind: number, body: Buffer] {
  const { partitionCount } = cluster;
  return prng.pick([
    (): [number, Buffer] => [PUT, putBody(prng, partitionCount)],
    (): [number, Buffer] => [PUT_TOGETHER, groupBody(prng, partitionCount)],
    (): [number, Buffer] => [PUT_HINTED, Buffer.concat([prng.bytes(20), putBody(prng, partitionCount)])],
    (): [number, Buffer] => [GET, getBody(prng, partitionCount)],
    (): [number, Buffer] => [FORWARD, forwardBody(prng)],
    (): [number, Buffer] => [QUERY, queryBody(prng, partitionCount)],
  ])();
}

/** Returns a corrupted request in a frame with a correct length. */
function damagedRequest(cluster: Cluster, prng: Prng): Buffer {
  const [kind, body] = anyRequest(cluster, prng);
  if (kind !== PUT || prng.chance(0.5)) return frame(kind, 1, damaged(body, anyObject(prng), prng));
  return frame(kind, 1, putBody(prng, cluster.partitionCount, damaged(anyObject(prng), anyObject(prng), prng)));
}

/** Sends many mostly well-formed requests. The link stays open until the first malformed one. */
async function oddRequests(cluster: Cluster, prng: Prng): Promise<undefined> {
  const peer = await HostilePeer.shakeHands(cluster, prng);
  if (peer === undefined) return;
  for (let left = prng.between(1, 100); left > 0 && !peer.connection.isClosed; left--) {
    const [kind, body] = anyRequest(cluster, prng);
    // Stored objects are valid here, but the enclosing request may not be.
    await peer.request(kind, kind === FORWARD && prng.chance(0.2) ? damaged(body, body, prng) : body);
  }
  await peer.connection.closed(prng.below(200));
  disconnect(peer.connection, prng);
}

async function longFrames(cluster: Cluster, prng: Prng): Promise<undefined> {
  const peer = await HostilePeer.shakeHands(cluster, prng);
  if (peer === undefined) return;
  const body = Buffer.alloc(prng.pick([MIB, 8 * MIB, 16 * MIB]), prng.pick([0, 1, 0x22, 0xff]));
  const kind = prng.pick([PUT, GET, FORWARD, QUERY]);
  if (kind === QUERY) body[0] = prng.below(14);
  await peer.request(kind, body);
  await peer.connection.closed(prng.below(300));
  disconnect(peer.connection, prng);
}

async function unreadReplies(cluster: Cluster, prng: Prng): Promise<undefined> {
  const peer = await HostilePeer.shakeHands(cluster, prng);
  if (peer === undefined) return;
  peer.connection.stopReading();
  for (let left = prng.between(100, 3000); left > 0 && !peer.connection.isClosed; left--) {
    await peer.request(QUERY, queryBody(prng, cluster.partitionCount));
  }
  await pause(prng.below(500));
  disconnect(peer.connection, prng);
}

async function halfFrame(cluster: Cluster, prng: Prng): Promise<undefined> {
  const peer = await HostilePeer.shakeHands(cluster, prng);
  if (peer === undefined) return;
  const [kind, body] = anyRequest(cluster, prng);
  const announced = prng.pick([body.length + 6, MIB, 16 * MIB]);
  await peer.connection.send(frame(kind, 1, body, announced));
  await pause(prng.below(200));
  disconnect(peer.connection, prng);
}
