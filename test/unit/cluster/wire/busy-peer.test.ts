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
