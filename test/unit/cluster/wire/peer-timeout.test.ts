/** Nodes that let each other be silent for longer than a second. Times are those of the simulated clock. */
import test from 'ava';
import { clockHandshake } from '../../../../cluster/membership/clocks/clock-message.js';
import { HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';
import {
  PEER_TIMEOUT_MS_MAX,
  RECOVERY_DETECTION_MS,
  SILENT_MAX_MS,
  STABLE_MS,
} from '../../../../cluster/wire/limits.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { partyOf, receiveExtension } from '../../../../cluster/wire/wire-options.js';
import { addressAt } from '../../address-at.js';
import { ADDRESS, Heard, Pair } from './pair.js';
import { DIALLER, LISTENER, optionsOf } from './parties.js';

const LONG_MS = 5_000;
const PATIENT = { requestTimeoutMs: 10_000, peerTimeoutMs: LONG_MS };
const KEY = addressAt(0, 0, 'key');

async function steady(): Promise<Pair> {
  const pair = await new Pair({}, {}, PATIENT).connect();
  pair.world.advance(STABLE_MS);
  return pair;
}

test('a peer that is silent for less than the time stays, and its answer counts', async (t) => {
  const { peer, world, requests, reachable } = await steady();
  const heard = new Heard();
  world.network.freeze();
  peer.get(heard, KEY, 0);
  world.advance(LONG_MS - 200);
  world.network.thaw();
  world.advance(STABLE_MS);
  t.deepEqual(reachable, [true]);
  t.is(requests.asked.length, 1);
  t.false(heard.lines.includes('unreachable'));
});

test('one that is silent for longer is away, and is back as soon as ever', async (t) => {
  const { peer, world } = await steady();
  const heard = new Heard();
  world.network.freeze();
  peer.get(heard, KEY, 0);
  world.advance(LONG_MS + 200);
  t.deepEqual(heard.lines, ['unreachable']);
  t.is(peer.view().reason, `silent for ${LONG_MS} ms`);
  world.advance(STABLE_MS);
  world.network.thaw();
  world.advance(RECOVERY_DETECTION_MS);
  t.true(peer.reachable());
});

test('one whose process dies is away at once', async (t) => {
  const { peer, world } = await steady();
  world.network.cutAll();
  world.settle();
  t.false(peer.reachable());
});

test('a link that is silent from its start is not steady, however long peers may be silent', async (t) => {
  const { peer, world } = await new Pair({}, {}, { ...PATIENT, peerTimeoutMs: PEER_TIMEOUT_MS_MAX }).connect();
  world.network.freeze();
  world.advance(STABLE_MS - 1);
  t.false(peer.reachable());
});

test('a node that stood still serves the peers that still wait for it, and no others', async (t) => {
  for (const [waitsMs, stillMs, isServed] of [
    [LONG_MS, 3_000, true],
    [LONG_MS, 6_000, false],
    [SILENT_MAX_MS, 3_000, false],
  ] as const) {
    const { world, service, requests } = new Pair({}, {}, PATIENT);
    await service.listen(ADDRESS);
    const options = { ...optionsOf(DIALLER), ...PATIENT, peerTimeoutMs: waitsMs };
    const peer = new Peer(world.node(), options, LISTENER.nodeId, ADDRESS);
    peer.start();
    world.advance(STABLE_MS);
    peer.get(new Heard(), KEY, 0);
    world.freeze(stillMs);
    world.settle();
    t.is(requests.asked.length, isServed ? 1 : 0, `${stillMs} of ${waitsMs} ms`);
  }
});

test('a greeting tells the time-out behind the time, and a second where it tells none', (t) => {
  const { world } = new Pair();
  const extension = clockHandshake(new HybridClock(world.node().clock, { floor: 0 }), () => undefined);
  const own = { ...optionsOf(LISTENER), extension };
  for (const peerTimeoutMs of [SILENT_MAX_MS, LONG_MS, PEER_TIMEOUT_MS_MAX]) {
    t.is(receiveExtension(own, partyOf({ ...own, peerTimeoutMs }).extension ?? Buffer.alloc(0)), peerTimeoutMs);
  }
  t.deepEqual(partyOf(own).extension, extension.encode());
  for (const told of [Buffer.alloc(0), Buffer.concat([extension.encode(), Buffer.alloc(2)])]) {
    t.is(receiveExtension(own, told), SILENT_MAX_MS);
  }
});
