/** Tests how quickly a node detects that a peer is down or has recovered. All times are simulated. */
import test from 'ava';
import { SILENT_MAX_MS } from '../../../../cluster/wire/limits.js';
import { addressAt } from '../../address-at.js';
import { OBJECT } from './golden.js';
import { ADDRESS, Pair, ReplyLog } from './pair.js';

/** Deadline for marking a silent peer down: a ping is sent after 500 ms, and its reply is due within 1 s. */
const DETECTION_MS = 2_000;
const RECOVERY_MS = 2_000;
const STEADY_MS = 20_000;

/** Returns a pair whose link has been up long enough to be stable. */
async function steady(): Promise<Pair> {
  const pair = await new Pair().connect();
  pair.world.advance(STEADY_MS);
  return pair;
}

/** The log messages above debug level: one per reachability change. */
function linesOf({ world }: Pair): string[] {
  return world.log.filter(({ level }) => level !== 'debug').map(({ message }) => message);
}

const UP = 'the peer is reachable';
const DOWN = 'the peer is not reachable';

test('a peer that drops and refuses connections is marked down immediately', async (t) => {
  const pair = await steady();
  const { peer, service, world } = pair;
  const closed = service.close();
  world.network.cutAll();
  world.settle();
  await closed;
  t.false(peer.reachable());
  t.is(peer.view().reason, 'ECONNRESET: cut');
  t.deepEqual(linesOf(pair), [UP, DOWN]);
});

test('an unanswered request times out, and the silent peer is marked down', async (t) => {
  const pair = await steady();
  const { peer, world } = pair;
  const replies = new ReplyLog();
  world.network.freeze();
  peer.get(replies, addressAt(0, 0, 'key'), 0);
  world.advance(SILENT_MAX_MS + 100);
  t.is(replies.lines.length, 1);
  t.false(peer.reachable());
});

test('a silent peer is marked down after the peer timeout, even with a shorter request timeout', async (t) => {
  const pair = await new Pair({}, {}, { requestTimeoutMs: 100 }).connect();
  const { peer, world } = pair;
  const replies = new ReplyLog();
  world.network.freeze();
  peer.get(replies, addressAt(0, 0, 'key'), 0);
  world.advance(800);
  t.deepEqual(replies.lines, ['timeout']);
  t.true(peer.reachable(), 'the peer may only be slow');
  world.advance(300);
  t.false(peer.reachable());
});

test('a paused peer is marked down within two seconds, and up again once it resumes', async (t) => {
  for (let stoppedMs = 3_000; stoppedMs < 9_000; stoppedMs += 170) {
    const pair = await steady();
    const { peer, world } = pair;
    world.network.freeze();
    world.advance(DETECTION_MS);
    t.false(peer.reachable());
    world.advance(stoppedMs - DETECTION_MS);
    world.network.thaw();
    world.advance(RECOVERY_MS);
    t.true(peer.reachable(), `after ${stoppedMs} ms`);
    t.deepEqual(linesOf(pair), [UP, DOWN, UP]);
  }
});

test('one-way packet loss is detected, and so is its end', async (t) => {
  for (const mute of ['dialling', 'listening'] as const) {
    for (let lostMs = 3_000; lostMs < 9_000; lostMs += 170) {
      const pair = await steady();
      const { peer, world } = pair;
      world.network.mute = mute;
      world.advance(DETECTION_MS);
      t.false(peer.reachable());
      world.advance(lostMs - DETECTION_MS);
      world.network.mute = undefined;
      world.advance(RECOVERY_MS);
      t.true(peer.reachable(), `${mute} for ${lostMs} ms`);
      t.deepEqual(linesOf(pair), [UP, DOWN, UP]);
    }
  }
});

test('a peer that repeatedly stalls for 800 ms is not marked down', async (t) => {
  const pair = await steady();
  const { peer, reachable, requests, world } = pair;
  const replies = new ReplyLog();
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  for (let round = 0; round < 40; round++) {
    world.network.freeze();
    // Alternate between a busy link and an idle one with only pings.
    if (round % 2 === 0) peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
    world.advance(800);
    world.network.thaw();
    world.advance(100);
  }
  t.deepEqual(reachable, [true]);
  t.deepEqual(replies.lines, new Array(20).fill('put 0'));
});

test('a local stall before a request is sent does not mark the peer down', async (t) => {
  const { peer, reachable, requests, world } = await steady();
  const replies = new ReplyLog();
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  world.stall(800);
  world.network.freeze();
  world.advance(400);
  world.network.thaw();
  world.advance(100);
  t.deepEqual(reachable, [true]);
});

test('a quiet peer is not marked down until it misses a ping', async (t) => {
  const { peer, reachable, requests, world } = await steady();
  const replies = new ReplyLog();
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  world.settle();
  t.deepEqual(replies.lines, ['put 0']);
  // This request blocks on the peer, as if a transaction had locked its key.
  requests.respond = () => undefined;
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  world.advance(300);
  // First the local node stalls briefly, then the peer.
  world.stall(450);
  world.network.freeze();
  world.advance(450);
  world.network.thaw();
  world.advance(SILENT_MAX_MS);
  t.deepEqual(reachable, [true]);
});

test('a node that stalls repeatedly still detects a silent peer', async (t) => {
  const { peer, world } = await steady();
  const replies = new ReplyLog();
  world.network.freeze();
  for (let round = 0; round < 5; round++) {
    peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
    world.stall(400);
    world.advance(150);
  }
  t.false(peer.reachable());
});

test('a flapping peer is marked down once, and up again when its link is stable', async (t) => {
  const pair = await new Pair().connect();
  const { peer, reachable, world } = pair;
  for (let cut = 0; cut < 50; cut++) {
    world.advance(200);
    world.network.cutAll();
  }
  t.deepEqual(reachable, [true, false]);
  t.deepEqual(linesOf(pair), [UP, DOWN]);
  world.advance(RECOVERY_MS);
  t.deepEqual(reachable, [true, false, true]);
  t.is(peer.view().changes, 3);
});

test('dialSoon reconnects without waiting for the back-off', async (t) => {
  const pair = await steady();
  const { peer, service, world } = pair;
  const closed = service.close();
  world.network.cutAll();
  world.settle();
  await closed;
  world.advance(60_000);
  t.false(peer.reachable());
  await service.listen(ADDRESS);
  peer.dialSoon();
  world.settle();
  t.true(peer.reachable());
});

test('reachability log lines include the peer, duration and reason', async (t) => {
  const { peer, world } = await steady();
  world.network.freeze();
  world.advance(5_000);
  world.network.thaw();
  world.advance(RECOVERY_MS);
  const [, down, up] = world.log.filter(({ level }) => level !== 'debug');
  t.like(down, { level: 'warn', fields: { peer: '127.0.0.1:17001', node: peer.id, reason: 'silent for 1000 ms' } });
  t.true(Number(down?.fields.silentMs) >= 1_000);
  t.like(up, { level: 'info', fields: { peer: '127.0.0.1:17001', node: peer.id } });
  t.true(Number(up?.fields.awayMs) >= 3_000);
});
