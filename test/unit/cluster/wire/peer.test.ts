import test from 'ava';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Party } from '../../../../cluster/wire/handshake.js';
import { AS_LEADER, frameBytesMax, OUTSTANDING_MAX, TICK_BATCH_MAX } from '../../../../cluster/wire/limits.js';
import { addressAt } from '../../address-at.js';
import { OBJECT } from './golden.js';
import { ADDRESS, Pair, ReplyLog } from './pair.js';
import { DIALLER, LISTENER } from './parties.js';

const TARGET = 'cc'.repeat(20) as NodeId;

test('every kind of put sent as leader can be rejected', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  const address = addressAt(7, 3, 'k');
  requests.refusal = 5;
  peer.put(replies, address, 1 | AS_LEADER, OBJECT, OBJECT.length);
  peer.putHinted(replies, TARGET, address, 1 | AS_LEADER, OBJECT, OBJECT.length);
  peer.putTogether(replies, undefined, { addresses: [address], objects: [OBJECT], isAtomic: false }, AS_LEADER);
  world.settle();
  t.deepEqual(requests.received, []);
  t.is(peer.outstanding(), 0);
  // A plain put is not subject to the leader check.
  peer.put(replies, address, 1, OBJECT, OBJECT.length);
  world.settle();
  requests.refusal = undefined;
  peer.put(replies, address, 1 | AS_LEADER, OBJECT, OBJECT.length);
  world.settle();
  t.deepEqual(
    requests.received.map(({ text }) => text),
    Array.from({ length: 2 }, () => `put 7 3 1 k ${OBJECT.toString('hex')}`),
  );
});

test('each kind of request reaches the other node and its reply comes back', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  t.true(peer.reachable());
  peer.put(replies, addressAt(7, 3, 'k\u00ff'), 1, OBJECT, OBJECT.length);
  peer.putHinted(replies, TARGET, addressAt(9, 2, 'k'), 2, OBJECT, OBJECT.length);
  peer.get(replies, addressAt(8, 0, 'key'), 123);
  peer.forward(replies, Buffer.from('op'));
  peer.query(replies, Buffer.from('\x01count'));
  // A copy, as this transport overwrites what it has sent.
  peer.putZeroCopy(replies, addressAt(7, 3, 'k\u00ff'), 1, Buffer.from(OBJECT));
  t.is(peer.outstanding(), 6);
  world.settle();
  const texts = requests.received.map(({ text }) => text);
  const object = OBJECT.toString('hex');
  t.deepEqual(texts, [
    `put 7 3 1 k\u00ff ${object}`,
    `put for ${TARGET} 9 2 2 k ${object}`,
    'get 8 0 key 123',
    'forward op',
    'query \x01count',
    `put 7 3 1 k\u00ff ${object}`,
  ]);
  const [put, hinted, get, forward, query, uncopied] = requests.received;
  // Replies may come in any order.
  query?.from.replyForward(query.id, Buffer.from('42'));
  get?.from.replyGet(get.id, false, OBJECT, OBJECT.length);
  forward?.from.replyForward(forward.id, Buffer.from('done'));
  put?.from.replyPut(put.id, 0);
  hinted?.from.replyPut(hinted.id, 1);
  uncopied?.from.replyPut(uncopied.id, 0);
  world.settle();
  t.deepEqual(replies.lines, ['answer 42', `get ${object}`, 'answer done', 'put 0', 'put 1', 'put 0']);
  t.is(peer.outstanding(), 0);
});

test('operations in one frame get separate request ids and replies', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = [new ReplyLog(), new ReplyLog(), new ReplyLog()];
  peer.forwardTogether(replies.slice(0, 2), Buffer.from('ops'));
  peer.forward(replies[2], Buffer.from('op'));
  world.settle();
  t.deepEqual(
    requests.received.map(({ text }) => text),
    ['forward 0 of ops', 'forward 1 of ops', 'forward op'],
  );
  const [first, second, third] = requests.received;
  third.from.replyForward(third.id, Buffer.from('3'));
  second.from.replyForward(second.id, Buffer.from('2'));
  first.from.decline(first.id);
  world.settle();
  t.deepEqual(
    replies.map(({ lines }) => lines),
    [['refused'], ['answer 2'], ['answer 3']],
  );
  t.is(peer.outstanding(), 0);
});

test('queueAhead excludes up to one batch of requests from the current tick', async (t) => {
  const { peer, world } = await new Pair().connect();
  const replies = new ReplyLog();
  for (let i = 0; i < 3; i++) peer.get(replies, addressAt(8, 0, 'key'), 0);
  t.is(peer.queueAhead(), 0);
  world.settle();
  t.is(peer.queueAhead(), 3);
  for (let i = 0; i < TICK_BATCH_MAX + 5; i++) peer.get(replies, addressAt(8, 0, 'key'), 0);
  t.is(peer.queueAhead(), 8);
});

test('a get is answered with the same version, nothing or a refusal', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  for (let i = 0; i < 3; i++) peer.get(replies, addressAt(0, 0, 'key'), i);
  world.settle();
  const [same, nothing, declined] = requests.received;
  same?.from.replyGet(same.id, true, undefined, 0);
  nothing?.from.replyGet(nothing.id, false, undefined, 0);
  declined?.from.decline(declined.id);
  world.settle();
  t.deepEqual(replies.lines, ['get same', 'get nothing', 'refused']);
});

test('the requests of one tick are sent in one write, and so are their replies', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  const [dialled, accepted] = world.network.ends;
  const before = [dialled?.writes ?? 0, accepted?.writes ?? 0];
  for (let i = 0; i < 500; i++) peer.put(replies, addressAt(0, 0, `key ${i}`), 0, OBJECT, OBJECT.length);
  world.settle();
  t.is(replies.lines.length, 500);
  t.deepEqual([dialled?.writes, accepted?.writes], [(before[0] ?? 0) + 1, (before[1] ?? 0) + 1]);
});

test('everything works over links that cut the stream into single bytes', async (t) => {
  const pair = new Pair();
  pair.world.network.chunkBytes = 1;
  const { peer, requests, world } = await pair.connect();
  const replies = new ReplyLog();
  requests.respond = ({ from, id }) => from.replyGet(id, false, OBJECT, OBJECT.length);
  for (let i = 0; i < 5; i++) peer.get(replies, addressAt(0, 0, 'key'), 0);
  world.settle();
  t.deepEqual(replies.lines, new Array(5).fill(`get ${OBJECT.toString('hex')}`));
});

test('a request to a peer that is not reachable fails at once', (t) => {
  const { peer } = new Pair();
  const replies = new ReplyLog();
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  peer.query(replies, Buffer.alloc(0));
  t.deepEqual(replies.lines, ['unreachable', 'unreachable']);
});

test('an unanswered request times out just before its deadline, and its late reply is ignored', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  peer.put(replies, addressAt(0, 0, 'slow'), 0, OBJECT, OBJECT.length);
  world.advance(300);
  peer.put(replies, addressAt(0, 0, 'quick'), 0, OBJECT, OBJECT.length);
  world.advance(540);
  t.deepEqual(replies.lines, []);
  world.advance(150);
  t.deepEqual(replies.lines, ['timeout'], 'only the older one has timed out');
  const [slow, quick] = requests.received;
  slow?.from.replyPut(slow.id, 0);
  quick?.from.replyPut(quick.id, 5);
  world.settle();
  t.deepEqual(replies.lines, ['timeout', 'put 5']);
  t.true(peer.reachable());
  t.true(peer.p99Us() >= 850_000, 'a time-out counts as a slow round trip');
});

test('when the link is cut all requests fail, and the peer is reached again within two seconds of its return', async (t) => {
  const { peer, reachable, requests, service, world } = await new Pair().connect();
  const replies = new ReplyLog();
  for (let i = 0; i < 3; i++) peer.get(replies, addressAt(0, 0, 'key'), 0);
  world.settle();
  const closed = service.close();
  world.network.cutAll();
  world.settle();
  await closed;
  t.deepEqual(replies.lines, ['unreachable', 'unreachable', 'unreachable']);
  t.false(peer.reachable());
  world.advance(60_000);
  t.deepEqual(reachable, [true, false]);
  await service.listen(ADDRESS);
  world.advance(1_900);
  t.deepEqual(reachable, [true, false, true]);
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  world.settle();
  t.is(replies.lines.at(-1), 'put 0');
});

test('a peer that stays down is logged once, not on every attempt', (t) => {
  const { peer, world } = new Pair();
  peer.start();
  world.advance(30_000);
  t.is(world.log.filter(({ level }) => level === 'warn').length, 1);
  t.true(world.log.filter(({ level }) => level === 'debug').length > 20);
  peer.stop();
  const lines = world.log.length;
  world.advance(30_000);
  t.is(world.log.length, lines, 'a stopped peer does not dial');
});

test('an idle link is kept alive by pings', async (t) => {
  const { peer, reachable, world } = await new Pair().connect();
  world.advance(60_000);
  t.true(peer.reachable());
  t.deepEqual(reachable, [true]);
});

test('a peer that goes silent is noticed within two seconds, idle or busy', async (t) => {
  for (const busy of [false, true]) {
    const { peer, requests, world } = await new Pair().connect();
    const replies = new ReplyLog();
    requests.respond = ({ from, id }) => from.replyPut(id, 0);
    world.advance(5_000);
    world.network.silent = true;
    for (let i = 0; i < 20; i++) {
      if (busy && peer.reachable()) peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
      world.advance(100);
    }
    t.false(peer.reachable());
    t.regex(world.logText(), /the peer is not reachable: silent for 1000 ms/);
    t.true(replies.lines.every((line) => line === 'timeout' || line === 'unreachable'));
  }
});

test('a node that stalled does not treat its peers as silent', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
  world.settle();
  const [request] = requests.received;
  request?.from.replyPut(request.id, 0);
  world.freeze(30_000);
  world.advance(5_000);
  t.deepEqual(replies.lines, ['put 0']);
  t.true(peer.reachable());
});

test('a peer that does not read is disconnected at the send queue limit', async (t) => {
  const { peer, reachable, world } = await new Pair().connect();
  const replies = new ReplyLog();
  world.network.stuck = true;
  const body = Buffer.alloc(8 * 2 ** 20);
  for (let i = 0; i < 20; i++) peer.forward(replies, body);
  world.settle();
  t.deepEqual(reachable, [true, false]);
  t.is(replies.lines.length, 20);
  t.regex(world.logText(), /the peer is not reading: \d+ bytes/);
});

test('an oversized request is refused without closing the link', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  peer.forward(replies, Buffer.alloc(20 * 2 ** 20));
  peer.get(replies, addressAt(0, 0, 'k'.repeat(65_537)), 0);
  t.deepEqual(replies.lines, ['refused', 'refused']);
  requests.respond = ({ from, id }) => from.replyForward(id, Buffer.alloc(20 * 2 ** 20));
  peer.query(replies, Buffer.alloc(0));
  world.settle();
  t.deepEqual(replies.lines, ['refused', 'refused', 'refused'], 'a request with an oversized reply is refused too');
  t.true(peer.reachable());
});

test('a long element name is not sent to a release that would close the link', async (t) => {
  for (const [versionMax, keyBytes, refusals] of [
    [16, 131_075, 0],
    [16, 131_076, 3],
    [17, 131_076, 0],
  ]) {
    const { peer } = await new Pair({ versionMax }, { versionMax }).connect();
    const replies = new ReplyLog();
    const address = addressAt(0, 128, 'k'.repeat(keyBytes));
    peer.get(replies, address, 0);
    peer.put(replies, address, 0, OBJECT, OBJECT.length);
    peer.putTogether(
      replies,
      undefined,
      { addresses: [addressAt(0, 0, 'k'), address], objects: [OBJECT, OBJECT], isAtomic: true },
      0,
    );
    t.deepEqual(replies.lines, Array(refusals).fill('refused'));
  }
});

test('requests beyond the cap on outstanding ones are refused', async (t) => {
  const { peer } = await new Pair().connect();
  const replies = new ReplyLog();
  for (let i = 0; i < OUTSTANDING_MAX; i++) peer.query(replies, Buffer.alloc(0));
  t.deepEqual(replies.lines, []);
  peer.query(replies, Buffer.alloc(0));
  t.deepEqual(replies.lines, ['refused']);
});

test('stopping a peer fails pending requests and notifies the other side', async (t) => {
  const { peer, service, world } = await new Pair().connect();
  const replies = new ReplyLog();
  peer.query(replies, Buffer.alloc(0));
  peer.stop();
  t.deepEqual(replies.lines, ['unreachable']);
  world.settle();
  t.regex(world.logText(), /link from a peer is closed: closed by the peer \(stopping: the node is stopping\)/);
  await service.close();
});

test('incompatible nodes never connect, and both log the reason', async (t) => {
  const rows: [Partial<Party>, RegExp][] = [
    [{ secrets: ['wrong'] }, /different cluster secrets/],
    [{ clusterName: 'other' }, /different cluster names/],
    [{ partitionCount: 128 }, /128 partitions/],
  ];
  for (const [party, reason] of rows) {
    const { peer, reachable, world } = await new Pair(party).connect();
    t.false(peer.reachable());
    t.deepEqual(reachable, []);
    const reasons = world.log.filter(({ level }) => level === 'warn').map(({ fields }) => String(fields.reason));
    t.is(reasons.length, 2);
    for (const text of reasons) t.regex(text, reason);
    const audited = world.log.filter(({ fields }) => fields.audit === true).map(({ fields }) => fields);
    t.is(audited.length, 2, 'one audit line at each end');
    t.like(audited, [
      { who: DIALLER.nodeId, from: 'fake:1', what: 'link refused' },
      { who: LISTENER.nodeId, from: '127.0.0.1:17001', what: 'link refused' },
    ]);
    world.advance(60_000);
    const later = world.log.filter(({ fields }) => fields.audit === true);
    t.true(later.length <= 2 + 2, 'repeated attempts are logged once per 30 seconds');
    t.true(Number(later.at(-1)?.fields.suppressedBefore) > 10);
  }
});

test('a request retried from its timeout callback gets a fresh timeout, even after a mid-tick stall', async (t) => {
  const { peer, world } = await new Pair().connect();
  const replies = new ReplyLog();
  const retrying = Object.assign(new ReplyLog(), {
    failed(): void {
      replies.lines.push('timeout');
      // Limit the retries, so that a regression fails instead of looping forever.
      if (replies.lines.length < 5) peer.query(retrying, Buffer.from('\x01count'));
    },
  });
  peer.query(retrying, Buffer.from('\x01count'));
  peer.check(world.stall(60_000));
  t.deepEqual(replies.lines, ['timeout']);
});

test('a burst of long frames does not close the link', async (t) => {
  const long = { frameBytesMax: frameBytesMax(16 * 2 ** 20) };
  const { peer, reachable, world } = await new Pair({}, {}, { ...long, sent: long }).connect();
  world.network.stuck = true;
  for (let count = 0; count < 5; count++) peer.forward(new ReplyLog(), Buffer.alloc(16 * 2 ** 20));
  world.settle();
  t.deepEqual(reachable, [true]);
});
