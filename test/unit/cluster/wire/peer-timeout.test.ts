/** Tests peer timeouts longer than the default of one second. All times are simulated. */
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
import { ADDRESS, Pair, ReplyLog } from './pair.js';
import { DIALLER, LISTENER, optionsOf } from './parties.js';

const LONG_MS = 5_000;
const LONG_TIMEOUTS = { requestTimeoutMs: 10_000, peerTimeoutMs: LONG_MS };
const KEY = addressAt(0, 0, 'key');

async function steady(): Promise<Pair> {
  const pair = await new Pair({}, {}, LONG_TIMEOUTS).connect();
  pair.world.advance(STABLE_MS);
  return pair;
}

test('a peer that is silent for less than the peer timeout stays reachable', async (t) => {
  const { peer, world, requests, reachable } = await steady();
  const replies = new ReplyLog();
  world.network.freeze();
  peer.get(replies, KEY, 0);
  world.advance(LONG_MS - 200);
  world.network.thaw();
  world.advance(STABLE_MS);
  t.deepEqual(reachable, [true]);
  t.is(requests.received.length, 1);
  t.false(replies.lines.includes('unreachable'));
});

test('a peer is marked down after a long peer timeout, and recovers as fast as by default', async (t) => {
  const { peer, world } = await steady();
  const replies = new ReplyLog();
  world.network.freeze();
  peer.get(replies, KEY, 0);
  world.advance(LONG_MS + 200);
  t.deepEqual(replies.lines, ['unreachable']);
  t.is(peer.view().reason, `silent for ${LONG_MS} ms`);
  world.advance(STABLE_MS);
  world.network.thaw();
  world.advance(RECOVERY_DETECTION_MS);
  t.true(peer.reachable());
});

test('a crashed peer is marked down immediately despite a long peer timeout', async (t) => {
  const { peer, world } = await steady();
  world.network.cutAll();
  world.settle();
  t.false(peer.reachable());
});

test('a link that is silent from the start is dropped before it counts as stable, with any peer timeout', async (t) => {
  const { peer, world } = await new Pair({}, {}, { ...LONG_TIMEOUTS, peerTimeoutMs: PEER_TIMEOUT_MS_MAX }).connect();
  world.network.freeze();
  world.advance(STABLE_MS - 1);
  t.false(peer.reachable());
});

test('a stalled node serves only peers whose timeout has not elapsed', async (t) => {
  for (const [waitsMs, stallMs, isServed] of [
    [LONG_MS, 3_000, true],
    [LONG_MS, 6_000, false],
    [SILENT_MAX_MS, 3_000, false],
  ] as const) {
    const { world, service, requests } = new Pair({}, {}, LONG_TIMEOUTS);
    await service.listen(ADDRESS);
    const options = { ...optionsOf(DIALLER), ...LONG_TIMEOUTS, peerTimeoutMs: waitsMs };
    const peer = new Peer(world.node(), options, LISTENER.nodeId, ADDRESS);
    peer.start();
    world.advance(STABLE_MS);
    peer.get(new ReplyLog(), KEY, 0);
    world.freeze(stallMs);
    world.settle();
    t.is(requests.received.length, isServed ? 1 : 0, `${stallMs} of ${waitsMs} ms`);
  }
});

test('the handshake carries the peer timeout after the clock, defaulting to one second', (t) => {
  const { world } = new Pair();
  const extension = clockHandshake(new HybridClock(world.node().clock, { floor: 0 }), () => undefined);
  const own = { ...optionsOf(LISTENER), extension };
  for (const peerTimeoutMs of [SILENT_MAX_MS, LONG_MS, PEER_TIMEOUT_MS_MAX]) {
    t.is(receiveExtension(own, partyOf({ ...own, peerTimeoutMs }).extension ?? Buffer.alloc(0)), peerTimeoutMs);
  }
  t.deepEqual(partyOf(own).extension, extension.encode());
  for (const bytes of [Buffer.alloc(0), Buffer.concat([extension.encode(), Buffer.alloc(2)])]) {
    t.is(receiveExtension(own, bytes), SILENT_MAX_MS);
  }
});
