import { createHash } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import test from 'ava';
import { nodeClock } from '../../../../cluster/ports/node-clock.js';
import { nodeRandom } from '../../../../cluster/ports/node-random.js';
import { NodeTimers } from '../../../../cluster/ports/node-timers.js';
import type { World } from '../../../../cluster/ports/world.js';
import { nodeTransport } from '../../../../cluster/wire/node-transport.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { PeerService } from '../../../../cluster/wire/peer-service.js';
import { freePorts } from '../../../../scripts/harness/processes/ports.js';
import { addressAt } from '../../address-at.js';
import { until } from '../../server/net/connection/loopback.js';
import { OBJECT } from './golden.js';
import { ReplyLog, Requests } from './pair.js';
import { DIALLER, LISTENER, optionsOf } from './parties.js';

const HOST = '127.0.0.1';

function realWorld(): World {
  const silent = () => undefined;
  return {
    clock: nodeClock,
    timers: new NodeTimers(),
    random: nodeRandom,
    transport: nodeTransport,
    latencies: { recorder: () => ({ record: silent }) },
    log: { debug: silent, info: silent, warn: silent, error: silent },
  };
}

/** Sends `count` requests and returns the replies. Retries requests that were refused or lost with their link. */
async function collectReplies(count: number, peer: Peer, send: (replies: ReplyLog) => void): Promise<string[]> {
  const answers: string[] = [];
  while (answers.length < count) {
    await until(() => peer.reachable());
    const replies = new ReplyLog();
    const missing = count - answers.length;
    for (let i = 0; i < missing; i++) send(replies);
    await until(() => replies.lines.length === missing);
    // If this process stalls for a second, its links drop and late requests are refused.
    answers.push(...replies.lines.filter((line) => line !== 'unreachable' && line !== 'refused'));
  }
  return answers;
}

/** Connects to `port` and records the link's events. */
function dialled(port: number) {
  const events: string[] = [];
  let bytes = 0;
  const link = nodeTransport.dial(
    { host: HOST, port },
    {
      opened: () => void events.push('opened'),
      received: (chunk) => {
        bytes += chunk.length;
      },
      closed: (reason) => void events.push(`closed: ${reason}`),
    },
  );
  return { link, events, bytes: () => bytes };
}

test('requests and replies of all sizes pass over real sockets, and a lost peer reconnects', async (t) => {
  const requests = new Requests();
  requests.respond = ({ from, id, text }) => {
    if (text.startsWith('put')) from.replyPut(id, 0);
    else from.replyForward(id, Buffer.from(text.slice('forward '.length)));
  };
  // Generous, because the machine may be busy and this test is not about timeouts.
  const requestTimeoutMs = 60_000;
  let service = new PeerService(realWorld(), { ...optionsOf(LISTENER), requestTimeoutMs }, requests);
  // The test listens twice on this port, so it needs one that no other test takes in between.
  const [port = 0] = await freePorts(1);
  await service.listen({ host: HOST, port });
  const peer = new Peer(realWorld(), { ...optionsOf(DIALLER), requestTimeoutMs }, LISTENER.nodeId, {
    host: HOST,
    port,
  });
  t.teardown(async () => {
    peer.stop();
    await service.close();
  });
  peer.start();
  let puts = 0;
  const put = (replies: ReplyLog) => {
    peer.put(replies, addressAt(puts % 256, 0, `key ${puts++}`), 1, OBJECT, OBJECT.length);
  };
  t.true((await collectReplies(2000, peer, put)).every((line) => line === 'put 0'));
  const large = 'x'.repeat(3 * 2 ** 20);
  const forwarded = await collectReplies(4, peer, (replies) => peer.forward(replies, Buffer.from(large)));
  t.true(forwarded.every((line) => line === `answer ${large}`));
  t.true(peer.p99Us() > 0);

  await service.close();
  await until(() => !peer.reachable());
  service = new PeerService(realWorld(), { ...optionsOf(LISTENER), requestTimeoutMs }, requests);
  await service.listen({ host: HOST, port });
  t.deepEqual(await collectReplies(1, peer, put), ['put 0']);
});

test('a link reports its close exactly once, with a reason', async (t) => {
  const accepted: { close: (reason: string) => void }[] = [];
  const acceptedEvents: string[] = [];
  const listener = await nodeTransport.listen({ host: HOST, port: 0 }, (link) => {
    accepted.push(link);
    return {
      opened: () => void acceptedEvents.push('opened'),
      received: () => undefined,
      closed: (reason) => void acceptedEvents.push(`closed: ${reason}`),
    };
  });
  const first = dialled(listener.port);
  await until(() => accepted.length === 1 && first.events.length === 1);
  first.link.close('we had enough');
  t.deepEqual(first.events, ['opened'], 'the close event is asynchronous');
  t.true(first.link.write(Buffer.from('too late')));
  await until(() => first.events.length === 2 && acceptedEvents.length === 2);
  t.deepEqual(first.events, ['opened', 'closed: we had enough']);
  t.is(acceptedEvents[0], 'opened');

  const second = dialled(listener.port);
  await until(() => accepted.length === 2);
  accepted[1]?.close('they had enough');
  await until(() => second.events.length === 2);
  t.regex(second.events[1] ?? '', /closed: (the other end closed|ECONNRESET)/);

  listener.close();
  const third = dialled(listener.port);
  await until(() => third.events.length === 1);
  t.regex(third.events[0] ?? '', /closed: ECONNREFUSED/);
});

test('pausing a link applies backpressure, and write reports whether the kernel took all bytes', async (t) => {
  const chunk = Buffer.alloc(1 << 20, 1);
  const far: { link?: { write(bytes: Buffer): boolean; queuedBytes(): number } } = {};
  const listener = await nodeTransport.listen({ host: HOST, port: 0 }, (link) => {
    far.link = link;
    return { opened: () => undefined, received: () => undefined, closed: () => undefined };
  });
  const near = dialled(listener.port);
  t.teardown(() => {
    near.link.close('done');
    listener.close();
  });
  await until(() => far.link !== undefined && near.events.length === 1);
  t.true(far.link?.write(Buffer.from('small')));
  t.is(far.link?.queuedBytes(), 0);
  await until(() => near.bytes() === 5);
  near.link.pause();
  let written = 5;
  let taken = true;
  while (taken) {
    taken = far.link?.write(chunk) ?? false;
    written += chunk.length;
  }
  t.true((far.link?.queuedBytes() ?? 0) > 0);
  t.true(near.bytes() < written);
  near.link.resume();
  await until(() => near.bytes() === written && far.link?.queuedBytes() === 0);
  t.pass();
});

test('listening on an address in use fails with EADDRINUSE', async (t) => {
  const accept = () => ({ opened: () => undefined, received: () => undefined, closed: () => undefined });
  const listener = await nodeTransport.listen({ host: HOST, port: 0 }, accept);
  await t.throwsAsync(nodeTransport.listen({ host: HOST, port: listener.port }, accept), { code: 'EADDRINUSE' });
  listener.close();
});

test('end-of-tick callbacks run once, and nested ones run in the next tick', async (t) => {
  const timers = new NodeTimers();
  const order: string[] = [];
  timers.endOfTick(() => {
    order.push('a');
    timers.endOfTick(() => order.push('next tick'));
  });
  timers.endOfTick(() => order.push('b'));
  t.deepEqual(order, []);
  await until(() => order.length >= 2);
  t.deepEqual(order.slice(0, 2), ['a', 'b']);
  await until(() => order.length === 3);
  t.is(order[2], 'next tick');
});

test('end-of-tick callbacks marked as last run after all others in the same tick', async (t) => {
  const timers = new NodeTimers();
  const order: string[] = [];
  timers.endOfTick(() => order.push('sent'), true);
  timers.endOfTick(() => {
    order.push('worked');
    timers.endOfTick(() => order.push('also sent'), true);
    timers.endOfTick(() => order.push('next tick'));
    setImmediate(() => order.push('tick over'));
  });
  await until(() => order.length === 5);
  t.deepEqual(order, ['worked', 'sent', 'also sent', 'next tick', 'tick over']);
});

test('a link with a backlog keeps the order, and does not count what the peer has received', async (t) => {
  const MIB = 2 ** 20;
  const server = net.createServer().listen(0, HOST);
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { link } = dialled((server.address() as net.AddressInfo).port);
  const [socket] = await once(server, 'connection');
  const [written, read] = [createHash('md5'), createHash('md5')];
  let [count, unread, excess] = [0, 0, 0];
  const fill = () => {
    while (unread < 24 * MIB && count < 500) {
      const bytes = Buffer.alloc(2 ** (count % 21), count++);
      written.update(bytes);
      unread += bytes.length;
      link.write(bytes);
    }
  };
  fill();
  t.true(link.queuedBytes() > MIB);
  for await (const bytes of socket) {
    read.update(bytes);
    unread -= bytes.length;
    fill();
    excess = Math.max(excess, link.queuedBytes() - unread);
    if (unread === 0) break;
  }
  t.is(read.digest('hex'), written.digest('hex'));
  t.true(excess <= 2 * MIB, `${excess} bytes too many`);
});
