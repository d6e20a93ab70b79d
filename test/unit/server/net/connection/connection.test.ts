import test from 'ava';
import * as fc from 'fast-check';
import {
  EXPECTED_REPLY_BYTES_MAX,
  TICK_WRITE_BYTES_MAX,
  WRITE_BYTES_MAX,
} from '../../../../../server/net/connection/limits.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { longTest } from '../../../../long-test.js';
import { Loopback, type RequestHandler, until } from './loopback.js';

/** Returns a handler that echoes `now <text>` immediately and parks `later <text>` in `waiting`. */
function echoHandler(): { handler: RequestHandler; waiting: { slot: ReplySlot; text: string }[] } {
  const waiting: { slot: ReplySlot; text: string }[] = [];
  const handler: RequestHandler = (slot, args) => {
    const text = String(args[1]);
    if (String(args[0]) === 'later') {
      waiting.push({ slot, text });
      return;
    }
    slot.out.bulkText(text);
    slot.complete();
  };
  return { handler, waiting };
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

/** The number of small replies after which a connection expects further replies to be small. */
const SHORT_REPLIES = 40;

test('replies are sent in request order, regardless of completion order', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start(handler);
  const client = await loopback.connect();
  // Warm up with small replies, because a connection allows few requests in flight while it expects large ones.
  let expected = bulk('short').repeat(SHORT_REPLIES);
  client.send('now short\r\n'.repeat(SHORT_REPLIES));
  await client.receives(expected);
  const rounds = fc.array(fc.record({ later: fc.boolean(), bytes: fc.nat({ max: 3000 }), rank: fc.nat() }), {
    minLength: 1,
    maxLength: 100,
  });
  await fc.assert(
    fc.property(rounds, fc.boolean(), async (commands, flushesEach) => {
      const before = loopback.newest().commandCount;
      commands.forEach(({ later, bytes }, i) => {
        const text = `${i}.${'x'.repeat(bytes)}`;
        expected += bulk(text);
        client.send(`${later ? 'later' : 'now'} ${text}\r\n`);
      });
      const order = commands.filter(({ later }) => later).map(({ rank }, i) => ({ rank, i }));
      order.sort((a, b) => a.rank - b.rank);
      await until(() => loopback.newest().commandCount === before + commands.length);
      const slots = waiting.splice(0);
      for (const { i } of order) {
        const late = slots[i];
        late?.slot.out.bulkText(late.text);
        late?.slot.complete();
        if (flushesEach) await until(() => loopback.newest().out.length === 0);
      }
      await client.receives(expected);
      t.is(loopback.newest().outstanding, 0);
    }),
    { numRuns: 40 },
  );
  await loopback.stop();
});

test('a reply can be written in parts, whether or not it is first in the queue', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start(handler);
  const client = await loopback.connect();
  client.send('later a\r\nlater b\r\n');
  await until(() => waiting.length === 2);
  const [first, second] = waiting.map(({ slot }) => slot);
  second?.out.array(2);
  first?.out.array(2);
  first?.out.integer(1);
  await until(() => loopback.newest().out.length > 0);
  second?.out.integer(3);
  first?.out.integer(2);
  first?.complete();
  await client.receives('*2\r\n:1\r\n:2\r\n');
  second?.out.integer(4);
  second?.complete();
  await client.receives('*2\r\n:1\r\n:2\r\n*2\r\n:3\r\n:4\r\n');
  t.throws(() => first?.complete(), { message: /twice/ });
  await loopback.stop();
});

test('the bytes written to a client per tick are limited', async (t) => {
  const value = Buffer.alloc(10 * TICK_WRITE_BYTES_MAX, 'v');
  const syncBytes: number[] = [];
  const loopback = await Loopback.start((slot, _args, connection) => {
    const before = connection.replies.bytesSent;
    slot.out.bulk(value);
    slot.complete();
    syncBytes.push(connection.replies.bytesSent - before);
  });
  const client = await loopback.connect();
  client.send('GET\r\nGET\r\n');
  await until(() => client.receivedBytes === 2 * bulk(value.toString()).length);
  t.is(syncBytes.length, 2);
  for (const bytes of syncBytes) t.true(bytes <= TICK_WRITE_BYTES_MAX + WRITE_BYTES_MAX, `${bytes} bytes`);
  await loopback.stop();
});

test('a protocol switch applies only to later commands', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot, args, connection) => {
    if (String(args[0]) === 'hello') {
      connection.resp = 3;
      slot.out.resp = 3;
      slot.out.nullBulk();
      slot.complete();
    } else waiting.push(slot);
  });
  const client = await loopback.connect();
  client.send('get\r\nhello\r\nget\r\n');
  await until(() => waiting.length === 2);
  for (const slot of waiting.reverse()) {
    slot.out.nullBulk();
    slot.complete();
  }
  await client.receives('$-1\r\n_\r\n_\r\n');
  t.pass();
  await loopback.stop();
});

test('CLIENT REPLY silences commands as in Redis', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot, args, connection) => {
    const word = String(args[0]);
    if (word === 'later') {
      waiting.push(slot);
      return;
    }
    if (word === 'on' || word === 'off' || word === 'skip') connection.replies.setMode(word, slot);
    if (word === 'on') slot.out.ok();
    else if (args[1] !== undefined) slot.out.bulk(args[1]);
    slot.complete();
  });
  // The expected replies come from redis-server 7.0.15, using CLIENT REPLY and PING.
  const scenarios = [
    ['skip\r\nping 0\r\nping 1\r\n', '$1\r\n1\r\n'],
    ['skip\r\nskip\r\nping 0\r\nping 1\r\n', '$1\r\n1\r\n'],
    ['skip\r\non\r\nping 0\r\nping 1\r\n', '+OK\r\n$1\r\n0\r\n$1\r\n1\r\n'],
    ['off\r\nping 0\r\non\r\nping 1\r\n', '+OK\r\n$1\r\n1\r\n'],
    ['off\r\nskip\r\nping 0\r\nping 1\r\non\r\n', '+OK\r\n'],
    ['off\r\nlater\r\nping 0\r\non\r\n', '+OK\r\n'],
  ];
  for (const [requests = '', replies = ''] of scenarios) {
    const client = await loopback.connect();
    const last = loopback.newest();
    const count = requests.split('\n').length - 1;
    client.send(requests);
    await until(() => last.commandCount === count);
    for (const slot of waiting.splice(0)) {
      slot.out.ok();
      slot.complete();
    }
    await client.receives(replies);
  }
  t.pass();
  await loopback.stop();
});

test('a protocol error is sent after earlier replies and closes the connection', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start(handler);
  const client = await loopback.connect();
  client.send('later 1\r\nnow 2\r\n*1\r\nxPING\r\nnow 3\r\n');
  await until(() => waiting.length === 1 && loopback.newest().isClosed);
  client.send('now 4\r\n');
  t.is(client.received, '');
  waiting[0]?.slot.out.bulkText('1');
  waiting[0]?.slot.complete();
  await until(() => client.isClosed);
  t.is(client.received, `${bulk('1')}${bulk('2')}-ERR Protocol error: expected '$', got 'x'\r\n`);
  await until(() => loopback.clients.count === 0);
  await loopback.stop();
});

test('a closing connection accepts no new requests but answers accepted ones', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start((slot, args, connection) => {
    handler(slot, args, connection);
    if (String(args[1]) === 'quit') connection.closeAfterReplies();
  });
  const client = await loopback.connect();
  client.send('*2\r\n$5\r\nlater\r\n$1\r\n1\r\n*2\r\n$3\r\nnow\r\n$4\r\nquit\r\n*2\r\n$3\r\nnow\r\n$1\r\n3\r\n');
  await until(() => waiting.length === 1);
  waiting[0]?.slot.complete();
  await until(() => client.isClosed);
  t.is(client.received, bulk('quit'));
  await loopback.stop();
});

test('a client that has shut down its sending side still gets its replies', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start(handler);
  const client = await loopback.connect();
  client.socket.end('now 1\r\nlater 2\r\nnow 3\r\n');
  await until(() => waiting.length === 1 && loopback.newest().isClosed);
  waiting[0]?.slot.out.bulkText('2');
  waiting[0]?.slot.complete();
  await until(() => client.isClosed);
  t.is(client.received, bulk('1') + bulk('2') + bulk('3'));
  await loopback.stop();
});

test('commands may be completed after their client has gone', async (t) => {
  const { handler, waiting } = echoHandler();
  const loopback = await Loopback.start(handler);
  const client = await loopback.connect();
  client.send('later 1\r\nlater 2\r\nlater 3\r\n');
  await until(() => waiting.length === 3);
  const connection = loopback.newest();
  client.socket.resetAndDestroy();
  await until(() => loopback.clients.count === 0);
  for (const { slot, text } of waiting.reverse()) {
    slot.out.bulkText(text);
    slot.complete();
  }
  t.is(connection.queuedBytes, 0);
  t.is(loopback.clients.totals.queuedBytes, 0);
  await loopback.stop();
});

const TOO_LARGE = '-ERR Protocol error: the request is larger than client-query-buffer-limit\r\n';

test('a request over the query buffer limit gets an error before its connection closes', async (t) => {
  const { handler } = echoHandler();
  const loopback = await Loopback.start(handler, { queryBufferBytesMax: 1000 });
  const client = await loopback.connect();
  client.send('*2\r\n$3\r\nnow\r\n$100000\r\n');
  for (let i = 0; i < 20; i++) client.send('x'.repeat(100));
  await until(() => client.isClosed);
  t.is(client.received, TOO_LARGE);
  t.is(loopback.clients.totals.queryBufferCloses, 1);
  await loopback.stop();
});

test('a client that is still sending an oversized request receives earlier replies and the error', async (t) => {
  const { handler } = echoHandler();
  const loopback = await Loopback.start(handler, { queryBufferBytesMax: 1000 });
  const client = await loopback.connect();
  const value = 'x'.repeat(8_000_000);
  client.send(`now a\r\n*2\r\n$3\r\nnow\r\n$${value.length}\r\n${value}\r\nnow b\r\n`);
  await until(() => client.isClosed);
  t.is(client.received, `$1\r\na\r\n${TOO_LARGE}`);
  t.is(loopback.clients.totals.queryBufferCloses, 1);
  await loopback.stop();
});

longTest('a million pipelined commands are answered in order', async (t) => {
  const count = 1_000_000;
  let peak = 0;
  let answered = 0;
  const loopback = await Loopback.start((slot, _args, connection) => {
    slot.out.integer(answered++ % 10);
    slot.complete();
    peak = Math.max(peak, connection.queuedBytes);
  });
  const client = await loopback.connect();
  client.send('*1\r\n$4\r\nPING\r\n'.repeat(count));
  await until(() => client.receivedBytes >= count * 4);
  const received = client.received;
  t.is(received.length, count * 4);
  t.is(received, ':0\r\n:1\r\n:2\r\n:3\r\n:4\r\n:5\r\n:6\r\n:7\r\n:8\r\n:9\r\n'.repeat(count / 10));
  t.true(peak < 20 * 1024 * 1024);
  await loopback.stop();
});

test('a reply that exceeds client-output-buffer-limit is discarded and closes the connection', async (t) => {
  const outputBytesMax = 1024 * 1024;
  const value = Buffer.alloc(100_000);
  let longest = 0;
  const waiting: ReplySlot[] = [];
  const handler: RequestHandler = (slot, args) => {
    if (args[0]?.toString() === 'later') {
      waiting.push(slot);
      return;
    }
    for (let i = 0; i < 100; i++) slot.out.bulk(value);
    longest = Math.max(longest, slot.out.length);
    slot.complete();
  };
  const loopback = await Loopback.start(handler, { outputBytesMax });
  for (const request of ['long\r\n', 'later\r\nlong\r\n']) {
    const client = await loopback.connect();
    client.send(request);
    await until(() => client.isClosed);
    t.is(client.receivedBytes, 0);
  }
  t.true(longest <= outputBytesMax);
  for (const slot of waiting) slot.complete();
  await loopback.stop();
});

for (const what of ['long', 'short but computed from large values'] as const) {
  test(`when replies are ${what}, few requests are in flight and order is preserved`, async (t) => {
    const count = 100;
    const bytes = EXPECTED_REPLY_BYTES_MAX / 4;
    const { handler, waiting } = echoHandler();
    const loopback = await Loopback.start(handler);
    const client = await loopback.connect();
    client.send(Array.from({ length: count }, (_, i) => `later ${i}\r\n`).join(''));
    let expected = '';
    let peak = 0;
    for (let done = 0; done < count; done++) {
      await until(() => waiting.length > 0);
      // Ignore the first requests, which are dispatched before any reply size is known.
      if (done > count / 2) peak = Math.max(peak, loopback.newest().outstanding);
      const first = waiting.shift();
      if (first === undefined) return t.fail();
      const reply = what === 'long' ? first.text.padEnd(bytes, 'x') : first.text;
      first.slot.readBytes = bytes;
      first.slot.out.bulkText(reply);
      first.slot.complete();
      expected += bulk(reply);
    }
    await client.receives(expected);
    t.true(peak <= EXPECTED_REPLY_BYTES_MAX / bytes + 2, `${peak} in flight`);
    await loopback.stop();
  });
}

test('a request dispatched while the previous one completes keeps its arguments', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot, args, connection) => {
    slot.args = args;
    if (String(args[0]) === 'alone') connection.requests.runExclusive(slot, () => waiting.push(slot));
    else waiting.push(slot);
  });
  t.teardown(() => loopback.stop());
  const client = await loopback.connect();
  client.send('alone\r\nbehind it\r\n');
  await until(() => waiting.length === 1);
  waiting.shift()?.complete();
  await until(() => waiting.length === 1);
  t.deepEqual(waiting[0]?.args.map(String), ['behind', 'it']);
});
