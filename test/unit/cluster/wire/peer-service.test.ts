import test from 'ava';
import * as fc from 'fast-check';
import type { LinkEvents } from '../../../../cluster/ports/transport.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { DiallingHandshake, ListeningHandshake } from '../../../../cluster/wire/handshake.js';
import {
  HANDSHAKE_TIME_LIMIT_MS,
  RECONNECT_DELAY_MAX_MS,
  TICK_MAX_MS,
  UNAUTHENTICATED_LINKS_MAX,
} from '../../../../cluster/wire/limits.js';
import {
  appendFrame,
  CHALLENGE,
  DECLINED,
  FORWARD,
  FORWARD_TOGETHER,
  HELLO,
  MESSAGES,
  PROOF,
} from '../../../../cluster/wire/messages.js';
import { OutBuffer } from '../../../../cluster/wire/out-buffer.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { addressAt } from '../../address-at.js';
import type { FakeWorld } from './fake-world.js';
import { GOLDEN, OBJECT } from './golden.js';
import { ADDRESS, Pair, ReplyLog } from './pair.js';
import { DIALLER, DIALLER_NONCE, LISTENER, LISTENER_NONCE, optionsOf } from './parties.js';

function frameOf(kind: number, id: number, body: Buffer): Buffer {
  const out = new OutBuffer();
  appendFrame(out, kind, id, body);
  return Buffer.from(out.bytes.subarray(0, out.length));
}

/** Opens an unauthenticated connection, and records the received bytes and the close reason. */
function dialRaw(world: FakeWorld) {
  const state = { received: Buffer.alloc(0), closed: '' };
  const events: LinkEvents = {
    opened: () => undefined,
    received: (chunk) => {
      state.received = Buffer.concat([state.received, chunk]);
    },
    closed: (reason) => {
      state.closed = reason;
    },
  };
  const link = world.network.dial(ADDRESS, events);
  world.settle();
  return { link, state };
}

/** Opens a connection and completes the handshake. */
function dialAuthenticated(world: FakeWorld) {
  const { link, state } = dialRaw(world);
  const handshake = new DiallingHandshake(DIALLER, DIALLER_NONCE, LISTENER.nodeId);
  link.write(frameOf(HELLO, 0, Buffer.from(handshake.hello())));
  world.settle();
  const proof = handshake.receive(CHALLENGE, state.received.subarray(9));
  if (proof.step !== 'send') throw new Error('no proof');
  link.write(frameOf(PROOF, 0, proof.body));
  world.settle();
  state.received = Buffer.alloc(0);
  return { link, state };
}

async function listening(): Promise<Pair> {
  const pair = new Pair();
  await pair.service.listen(ADDRESS);
  return pair;
}

test('random bytes before authentication at worst close the link', async (t) => {
  const { world, requests } = await listening();
  const starts = fc.constantFrom(Buffer.alloc(0), Buffer.from(GOLDEN.hello));
  await fc.assert(
    fc.property(starts, fc.uint8Array({ maxLength: 300 }), (start, bytes) => {
      const { link } = dialRaw(world);
      link.write(Buffer.concat([start, bytes]));
      world.settle();
      link.close('done');
      world.settle();
    }),
  );
  t.is(requests.received.length, 0);
});

test('random frames and broken messages from a member close the link at worst', async (t) => {
  const { world, requests } = await listening();
  requests.respond = ({ from, id }) => from.replyPut(id, 0);
  const kinds = fc.constantFrom(0, 200, ...MESSAGES.map(({ kind }) => kind));
  const noise = fc.record({ kind: kinds, id: fc.constantFrom(0, 1, 2), body: fc.uint8Array({ maxLength: 120 }) });
  const flips = fc.record({ at: fc.nat(GOLDEN.put.length - 1), bits: fc.integer({ min: 1, max: 255 }) });
  await fc.assert(
    fc.property(fc.array(noise, { maxLength: 3 }), flips, fc.boolean(), (frames, { at, bits }, flipFirst) => {
      const { link, state } = dialAuthenticated(world);
      const put = Buffer.from(GOLDEN.put);
      if (flipFirst) {
        put.writeUInt8(put.readUInt8(at) ^ bits, at);
        link.write(put);
      }
      for (const { kind, id, body } of frames) link.write(frameOf(kind, id, Buffer.from(body)));
      world.settle();
      if (state.closed === '') link.close('done');
      world.settle();
    }),
  );
  t.pass();
});

test('a peer that violates the protocol is notified, logged and disconnected', async (t) => {
  const rows: [Buffer, RegExp][] = [
    [Buffer.from([0, 0, 0, 0]), /shorter than a frame/],
    [Buffer.from([0, 0, 0, 255]), /longer than/],
    [frameOf(99, 1, Buffer.alloc(0)), /kind 99 is not a request/],
    [frameOf(11, 0, Buffer.alloc(0)), /kind 11 is not a request/],
    [Buffer.from(GOLDEN.putReply), /PUT_REPLY is not a request/],
    [Buffer.from(GOLDEN.hello), /HELLO is not a request/],
    [Buffer.from(GOLDEN.get), /received request 2, expected 1/],
    [Buffer.concat([GOLDEN.put, GOLDEN.put]), /received request 1, expected 2/],
    [frameOf(16, 1, Buffer.alloc(3)), /PUT is truncated/],
  ];
  for (const [bytes, reason] of rows) {
    const { world } = await listening();
    const { link, state } = dialAuthenticated(world);
    link.write(bytes);
    world.settle();
    t.regex(state.received.toString('latin1'), reason);
    t.not(state.closed, '');
    t.regex(world.logText(), reason);
  }
});

test('a large frame before authentication closes the link without a reply', async (t) => {
  const { world } = await listening();
  const { link, state } = dialRaw(world);
  link.write(frameOf(HELLO, 0, Buffer.alloc(2000)));
  world.settle();
  t.is(state.received.length, 0);
  t.not(state.closed, '');
});

test('unauthenticated links are limited in number, lifetime and log output', async (t) => {
  const { world } = await listening();
  const more = Array.from({ length: 50 }, () => dialRaw(world));
  const first = Array.from({ length: UNAUTHENTICATED_LINKS_MAX }, () => dialRaw(world));
  t.true(first.every(({ state }) => state.closed === ''));
  t.true(
    more.every(({ state }) => state.closed !== '' && state.received.toString('latin1').includes('too many')),
    'the oldest silent links are closed in favour of new ones',
  );
  t.is(world.log.filter(({ level }) => level === 'warn').length, 1, 'all of them come from one host for one reason');
  world.advance(1_000);
  for (const { link } of first) link.write(Buffer.from([1]));
  world.advance(1_000);
  t.true(
    first.every(({ state }) => state.closed !== ''),
    'trickling bytes does not extend the handshake deadline',
  );
  const late = dialRaw(world);
  world.settle();
  t.is(late.state.closed, '');
});

test('a node can connect even if silent unauthenticated links fill the limit', async (t) => {
  const { world } = await listening();
  const unauthenticated = Array.from({ length: UNAUTHENTICATED_LINKS_MAX }, () => dialRaw(world));
  const { state } = dialAuthenticated(world);
  t.is(state.closed, '');
  t.is(unauthenticated.filter(({ state: { closed } }) => closed !== '').length, 1, 'one silent link was closed');
  for (let k = 0; k < 10; k++) dialRaw(world);
  t.is(state.closed, '', 'an authenticated link does not count against the limit');
});

test('links that have sent HELLO are not displaced by another from the same address', async (t) => {
  const { world } = await listening();
  const unauthenticated = Array.from({ length: UNAUTHENTICATED_LINKS_MAX }, () => dialRaw(world));
  for (const { link } of unauthenticated) {
    link.write(frameOf(HELLO, 0, Buffer.from(new DiallingHandshake(DIALLER, DIALLER_NONCE, LISTENER.nodeId).hello())));
  }
  world.settle();
  const late = dialRaw(world);
  t.not(late.state.closed, '');
  t.true(unauthenticated.every(({ state }) => state.closed === ''));
});

test('200 nodes that dial at once all connect soon, with one log line for the rejections', async (t) => {
  const { world } = await listening();
  const peers = Array.from({ length: 200 }, (_, k) => {
    const nodeId = Buffer.from(`node ${k}`.padEnd(20)).toString('hex') as NodeId;
    return new Peer(world.node(), optionsOf({ ...DIALLER, nodeId }), LISTENER.nodeId, ADDRESS);
  });
  // Fill the limit of unauthenticated links with silent connections.
  for (let k = 0; k < UNAUTHENTICATED_LINKS_MAX; k++) dialRaw(world);
  for (const peer of peers) peer.start();
  world.settle();
  world.advance(HANDSHAKE_TIME_LIMIT_MS + RECONNECT_DELAY_MAX_MS + TICK_MAX_MS);
  t.true(peers.every((peer) => peer.reachable()));
  const rejections = world.log.filter(({ fields }) => fields.audit === true && /too many/.test(String(fields.reason)));
  t.is(rejections.length, 1);
  for (const peer of peers) peer.stop();
});

test('a new link from a node replaces its old one', async (t) => {
  const { world } = await listening();
  const older = dialAuthenticated(world);
  const newer = dialAuthenticated(world);
  t.not(older.state.closed, '');
  t.is(newer.state.closed, '');
  newer.link.write(Buffer.from(GOLDEN.ping));
  world.settle();
  t.deepEqual(newer.state.received, GOLDEN.pong);
});

test('a silent inbound link is closed after a timeout', async (t) => {
  const { world } = await listening();
  dialAuthenticated(world);
  world.advance(22_000);
  t.regex(world.logText(), /silent for 20000 ms/);
});

test('a longer peer timeout extends the timeout of silent inbound links by the same amount', async (t) => {
  const { world, service } = new Pair({}, {}, { peerTimeoutMs: 5_000 });
  await service.listen(ADDRESS);
  const { state } = dialAuthenticated(world);
  world.advance(23_000);
  t.is(state.closed, '');
  world.advance(3_000);
  t.regex(world.logText(), /silent for 24000 ms/);
});

test('a stalled node discards requests that have timed out at their sender', async (t) => {
  for (const [ms, done] of [
    [500, true],
    [1_500, false],
  ] as const) {
    const { world, requests } = await listening();
    const { link, state } = dialAuthenticated(world);
    world.advance(5_000);
    link.write(Buffer.from(GOLDEN.put));
    world.freeze(ms);
    world.settle();
    t.is(requests.received.length, done ? 1 : 0);
    t.is(state.closed === '', done);
    // The peer reconnects and is served.
    if (done) continue;
    world.advance(300);
    dialAuthenticated(world).link.write(Buffer.from(GOLDEN.put));
    world.settle();
    t.is(requests.received.length, 1);
  }
});

test('a stalled node discards old requests even if a timer detects the stall first', async (t) => {
  const { world, requests } = await listening();
  const { link, state } = dialAuthenticated(world);
  world.freeze(1_500);
  world.advance(300);
  t.regex(world.logText(), /stalled/);
  link.write(Buffer.from(GOLDEN.put));
  world.settle();
  t.not(state.closed, '');
  t.is(requests.received.length, 0);
});

test('every operation in a frame delayed by the network is declined', async (t) => {
  const { world, requests } = await listening();
  const { link, state } = dialAuthenticated(world);
  world.advance(1_000);
  link.write(frameOf(FORWARD_TOGETHER, 1, Buffer.from('\x02\x00held up')));
  world.settle();
  t.deepEqual(state.received, Buffer.concat([1, 2].map((id) => frameOf(DECLINED, id, Buffer.alloc(0)))));
  t.deepEqual(requests.received, []);
});

test('a frame with no operations, or with more than it has bytes, closes the link', async (t) => {
  for (const body of ['', '\x00\x00ops', '\x04\x00ops']) {
    const { world, requests } = await listening();
    const { link, state } = dialAuthenticated(world);
    link.write(frameOf(FORWARD_TOGETHER, 1, Buffer.from(body)));
    world.settle();
    t.not(state.closed, '');
    t.deepEqual(requests.received, []);
  }
});

test('a delayed operation is declined because it may have been retried elsewhere, but a later one runs', async (t) => {
  const { world, requests } = await listening();
  const { link, state } = dialAuthenticated(world);
  world.advance(1_000);
  link.write(frameOf(FORWARD, 1, Buffer.from('held up')));
  world.settle();
  t.deepEqual(state.received, frameOf(DECLINED, 1, Buffer.alloc(0)));
  t.deepEqual(requests.received, []);
  world.advance(200);
  link.write(frameOf(FORWARD, 2, Buffer.from('in time')));
  world.settle();
  t.deepEqual(
    requests.received.map(({ text }) => text),
    ['forward in time'],
  );
});

test('a write delayed for longer than the tombstone grace period is rejected', async (t) => {
  const { world, requests } = await listening();
  const { link, state } = dialAuthenticated(world);
  link.write(Buffer.from(GOLDEN.ping));
  world.advance(16_000);
  link.write(Buffer.from(GOLDEN.put));
  world.settle();
  t.not(state.closed, '');
  t.is(requests.received.length, 0);
});

test('an operation on a long-idle link is accepted', async (t) => {
  const { world, requests } = await listening();
  const { link } = dialAuthenticated(world);
  link.write(Buffer.from(GOLDEN.ping));
  world.advance(8_000);
  link.write(frameOf(FORWARD, 1, Buffer.from('after a rest')));
  world.settle();
  t.deepEqual(
    requests.received.map(({ text }) => text),
    ['forward after a rest'],
  );
});

test('requests are not read from a peer that does not read its replies', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  const replies = new ReplyLog();
  const accepted = world.network.ends[1];
  peer.query(replies, Buffer.alloc(0));
  world.settle();
  world.network.stuck = true;
  const [sent] = requests.received;
  sent?.from.replyForward(sent.id, Buffer.alloc(5 * 2 ** 20));
  world.settle();
  t.true(accepted?.paused);
  world.advance(100);
  t.true(accepted?.paused);
  accepted?.drain();
  world.advance(10);
  t.false(accepted?.paused);
});

test('a reply on a closed link is discarded', async (t) => {
  const { peer, requests, world } = await new Pair().connect();
  peer.query(new ReplyLog(), Buffer.alloc(0));
  world.settle();
  world.network.cutAll();
  world.settle();
  const [sent] = requests.received;
  t.notThrows(() => {
    sent?.from.replyForward(sent.id, Buffer.from('late'));
    sent?.from.replyGet(sent.id, false, OBJECT, OBJECT.length);
    sent?.from.replyPut(sent.id, 0);
    sent?.from.decline(sent.id);
    world.settle();
  });
});

test('closing the service notifies its peers and waits for their links to close', async (t) => {
  const { peer, service, world } = await new Pair().connect();
  const closed = service.close();
  world.settle();
  await closed;
  t.false(peer.reachable());
  t.regex(world.logText(), /the peer is not reachable: closed by the peer \(stopping: the node is stopping\)/);
});

test('a dialler survives any answer: random bytes, before and after the handshake', async (t) => {
  const { world } = new Pair();
  let answer: Uint8Array = Buffer.alloc(0);
  let shake = false;
  await world.network.listen(ADDRESS, (link) => {
    const handshake = new ListeningHandshake(LISTENER, LISTENER_NONCE);
    return {
      opened: () => undefined,
      received: (chunk) => {
        const step = shake ? handshake.receive(chunk.readUInt8(4), chunk.subarray(9)) : undefined;
        if (step !== undefined && step.step !== 'refuse' && step.body !== undefined) {
          link.write(frameOf(step.kind, 0, step.body));
        }
        if (step?.step !== 'send') link.write(Buffer.from(answer));
      },
      closed: () => undefined,
    };
  });
  const frames = fc
    .array(
      fc.record({
        kind: fc.constantFrom(5, 7, 17, 19, 21, 24, 30),
        id: fc.nat(4),
        body: fc.uint8Array({ maxLength: 90 }),
      }),
    )
    .map((rows) => Buffer.concat(rows.map(({ kind, id, body }) => frameOf(kind, id, Buffer.from(body)))));
  const bytes = fc.oneof(fc.uint8Array({ maxLength: 200 }), frames);
  await fc.assert(
    fc.property(bytes, fc.boolean(), (random, shaken) => {
      answer = random;
      shake = shaken;
      const peer = new Peer(world.node(), optionsOf(DIALLER), LISTENER.nodeId, ADDRESS);
      const replies = new ReplyLog();
      let sent = 0;
      peer.onReachableChange((reachable) => {
        if (!reachable) return;
        sent = 3;
        peer.get(replies, addressAt(0, 0, 'key'), 0);
        peer.put(replies, addressAt(0, 0, 'key'), 0, OBJECT, OBJECT.length);
        peer.query(replies, Buffer.alloc(0));
      });
      peer.start();
      world.settle();
      peer.stop();
      world.settle();
      t.is(replies.lines.length, sent, 'each request has exactly one outcome');
    }),
  );
});
