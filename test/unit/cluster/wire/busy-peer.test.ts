import test from 'ava';
import { VERSION_MAX } from '../../../../cluster/wire/versions.js';
import { Pair, ReplyLog } from './pair.js';

/** Lets the listening node run only every 200 ms. */
function starve({ world }: Pair, forMs: number): void {
  for (let leftMs = forMs; leftMs > 0; leftMs -= 200) {
    world.network.freeze();
    world.advance(200);
    world.network.thaw();
    world.settle();
  }
}

async function withOpenQuery() {
  const [pair, replies] = [await new Pair().connect(), new ReplyLog()];
  pair.peer.query(replies, Buffer.of(1));
  return { pair, replies };
}

test('a request to a busy peer times out only after several timeouts', async (t) => {
  const { pair, replies } = await withOpenQuery();
  starve(pair, 2_400);
  t.deepEqual(replies.lines, []);
  starve(pair, 2_400);
  t.deepEqual([replies.lines, pair.reachable], [['timeout'], [true]]);
});

test('a request that nothing depends on gets no extra time, and its late reply is ignored', async (t) => {
  const { pair, replies } = await withOpenQuery();
  const decided = Object.assign(new ReplyLog(), { isDecided: true });
  pair.peer.query(decided, Buffer.of(2));
  starve(pair, 1_000);
  t.deepEqual([replies.lines, decided.lines], [[], ['timeout']]);
  for (const { from, id } of pair.requests.received.toReversed()) from.decline(id);
  pair.world.settle();
  t.deepEqual([replies.lines, decided.lines, pair.reachable], [['refused'], ['timeout'], [true]]);
});

test('a busy peer that falls silent is down after the usual time', async (t) => {
  const { pair, replies } = await withOpenQuery();
  starve(pair, 1_400);
  pair.world.network.silent = true;
  pair.world.advance(1_100);
  t.deepEqual([replies.lines, pair.reachable], [['timeout'], [true, false]]);
});

test('a peer stays reachable while a long frame takes seconds to arrive', async (t) => {
  const current = { versionMin: VERSION_MAX, versionMax: VERSION_MAX };
  const [pair, replies] = [await new Pair(current, current).connect(), new ReplyLog()];
  const { network } = pair.world;
  const [dialling] = network.ends;
  const from = dialling.sent.length;
  network.mute = 'dialling';
  pair.peer.query(replies, Buffer.alloc(3_000_000, 1));
  pair.world.settle();
  for (let at = from; at < dialling.sent.length; at += 100_000) {
    pair.world.advance(100);
    dialling.other?.events?.received(Buffer.from(dialling.sent.subarray(at, at + 100_000)));
    pair.world.settle();
  }
  t.deepEqual([replies.lines, pair.reachable, pair.requests.received.length], [[], [true], 1]);
});

/** A listener that has announced `busyMs` until `work.isDone`, with a request on its way. */
async function withLongWork(busyMs: number, versionMax = VERSION_MAX) {
  const [pair, replies] = [await new Pair({ versionMax }, { versionMax }).connect(), new ReplyLog()];
  const work = { isDone: false };
  pair.service.expectWork(busyMs, () => work.isDone);
  pair.world.advance(3_000);
  return { pair, replies, work };
}

function silence({ peer, world }: Pair, replies: ReplyLog, ms: number): void {
  world.network.silent = true;
  peer.query(replies, Buffer.of(1));
  world.advance(ms);
}

test('a peer that has announced long work may be silent for that much longer', async (t) => {
  const { pair, replies } = await withLongWork(6_000);
  silence(pair, replies, 6_400);
  t.deepEqual([replies.lines, pair.reachable], [[], [true]]);
  pair.world.advance(1_000);
  t.deepEqual([replies.lines.length, pair.reachable], [1, [true, false]]);
});

test('the usual timeout applies after the long work, and on a link of an earlier version', async (t) => {
  const [ended, earlier] = [await withLongWork(6_000), await withLongWork(6_000, 16)];
  ended.work.isDone = true;
  ended.pair.world.advance(1_250);
  for (const { pair, replies } of [ended, earlier]) {
    silence(pair, replies, 1_200);
    t.deepEqual(pair.reachable, [true, false]);
  }
});

test('a node keeps its links only through a stall that it has announced in advance', async (t) => {
  for (const [announcedMs, stallMs, isKept] of [
    [3_000, 3_500, true],
    [3_000, 4_500, false],
    [0, 3_500, false],
  ] as const) {
    const { pair } = await withLongWork(announcedMs);
    pair.world.freeze(stallMs);
    pair.service.expectWork(7_000);
    pair.world.advance(300);
    t.is(!/stalled for longer/.test(pair.world.logText()), isKept);
  }
});
