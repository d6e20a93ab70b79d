import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, bulks, LiveServer, type RawClient } from '../live-server.js';
import { blockedCount, DEADLINE_MS, sendBlocking as waitingAt } from './blocked-client.js';

const NULL_ARRAY = '*-1\r\n';

const cluster = await LiveServer.startCluster(3);
let lastKey = 0;

test.after.always(async () => {
  await Promise.all(cluster.map((live) => live.stop()));
});

/** Returns a key that no other test uses. Varying the key also varies its leader. */
function freshKey(): string {
  return `key-${++lastKey}`;
}

function at(index: number): LiveServer {
  return cluster[index % cluster.length] as LiveServer;
}

/** Sends a blocking command and resolves once the client is blocked. */
function block(client: RawClient, line: string, nodes = cluster): Promise<{ readonly reply: Promise<string> }> {
  return waitingAt(client, line, nodes);
}

test.serial('blocked clients are served in FIFO order across nodes', async (t) => {
  for (let round = 0; round < 3; round++) {
    const key = freshKey();
    const replies: Promise<string>[] = [];
    for (const index of [0, 1, 2, 1, 0]) {
      replies.push((await block(await at(index).connect(), `BLPOP ${key} 0`)).reply);
    }
    const pusher = await at(round).connect();
    t.is(await pusher.ask(`RPUSH ${key} a b`), ':2\r\n');
    t.is(await replies[0], bulks(key, 'a'));
    t.is(await replies[1], bulks(key, 'b'));
    await pusher.ask(`RPUSH ${key} c d e f`);
    t.deepEqual(await Promise.all(replies.slice(2)), [bulks(key, 'c'), bulks(key, 'd'), bulks(key, 'e')]);
    t.is(await pusher.ask(`LRANGE ${key} 0 -1`), bulks('f'));
  }
});

test.serial('a blocking pop that is pipelined behind a push queues behind the blocked clients', async (t) => {
  const many = Array.from({ length: 20 }, freshKey).join(' ');
  const pops = ['BLPOP % 0', `BLPOP ${freshKey()} % 0`, `BLPOP ${many} % 0`, `BLMOVE % ${freshKey()} LEFT LEFT 0`];
  for (const [round, pop] of [...pops, ...pops, ...pops].entries()) {
    const key = freshKey();
    const line = pop.replace('%', key);
    const first = (await block(await at(round).connect(), line)).reply;
    const isRegistered = (): boolean =>
      cluster.some(({ server }) => server.node.blockedClients.awaitedKeys().some(({ address }) => address.key === key));
    await waitUntil('the leader knows the client', DEADLINE_MS, () => isRegistered() || 'not yet');
    const second = (await at(round + (round % 2)).connect()).ask(`RPUSH ${key} one\r\n${line}`);
    await Promise.race([first, second]);
    await (await at(0).connect()).ask(`RPUSH ${key} two`);
    t.true((await first).endsWith(bulk('one')), pop);
    t.true((await second).endsWith(bulk('two')), pop);
  }
});

test.serial('a blocking pop prefers its first key although another client waits for it', async (t) => {
  const [high, low] = [freshKey(), freshKey()];
  const { reply } = await block(await at(0).connect(), `BLPOP ${high} 0`);
  const client = await at(0).connect();
  await client.ask(`RPUSH ${low} later`);
  t.regex(await client.ask(`RPUSH ${high} first first\r\nBLPOP ${high} ${low} 0`), /first\r\n$/);
  t.is(await reply, bulks(high, 'first'));
});

test.serial('a blocked BLMOVE does not hold up the clients that wait for its destination', async (t) => {
  const [source, target] = [freshKey(), freshKey()];
  const mover = await block(await at(0).connect(), `BLMOVE ${source} ${target} LEFT LEFT 0`);
  const { reply } = await block(await at(1).connect(), `BLPOP ${target} 0`);
  const pusher = await at(2).connect();
  await pusher.ask(`RPUSH ${target} a`);
  t.is(await reply, bulks(target, 'a'));
  await pusher.ask(`RPUSH ${source} b`);
  t.is(await mover.reply, bulk('b'));
});

test.serial('a BLMOVE that can never succeed fails, and does not hold up the clients behind it', async (t) => {
  const live = await LiveServer.start({ keyspace: 'lock: strict=yes' });
  t.teardown(() => live.stop());
  const pusher = await live.connect();
  await waitUntil('the keyspace is strict', DEADLINE_MS, async () => {
    const reply = await pusher.ask('SET lock:up 1');
    return reply === '+OK\r\n' || reply;
  });
  const first = await block(await live.connect(), 'BLPOP q 0', [live]);
  const move = await pusher.ask('BLMOVE q lock:d LEFT LEFT 0');
  const last = await block(await live.connect(), 'BLPOP q 0', [live]);
  await pusher.ask('RPUSH q a b');
  t.deepEqual([await first.reply, await last.reply], [bulks('q', 'a'), bulks('q', 'b')]);
  t.regex(move, /^-ERR strict keys/);
});

test.serial('a client that loses access while it is blocked gets NOPERM, and takes nothing', async (t) => {
  const admin = await at(0).connect();
  for (const [wait, write, size] of [
    ['BLPOP % 0', 'RPUSH % a', 'LLEN %'],
    ['BZPOPMIN % 0', 'ZADD % 1 a', 'ZCARD %'],
    ['XREAD BLOCK 0 STREAMS % 0', 'XADD % * f v', 'XLEN %'],
  ]) {
    const key = freshKey();
    await admin.ask('ACL SETUSER worker on nopass +@all ~*');
    const worker = await at(0).connect();
    await worker.ask('AUTH worker any');
    const { reply } = await block(worker, wait.replace('%', key));
    await admin.ask('ACL SETUSER worker resetkeys');
    await admin.ask(write.replace('%', key));
    t.regex(await reply, /^-NOPERM /);
    t.is(await admin.ask(size.replace('%', key)), ':1\r\n');
  }
});

test.serial(
  'a client that loses access while its first attempt is delayed gets NOPERM, and takes nothing',
  async (t) => {
    const key = freshKey();
    const admin = await at(0).connect();
    await admin.ask('ACL SETUSER worker on nopass +@all ~*');
    const worker = await at(0).connect();
    await worker.ask('AUTH worker any');
    const session = [...at(0).server.clients].at(-1)?.clusterSession;
    if (session === undefined) return t.fail();
    const command = session.command.bind(session);
    const delayed = new Promise<() => void>((resolve) => {
      session.command = (...args) => {
        session.command = command;
        resolve(() => command(...args));
      };
    });
    const reply = worker.ask(`BLPOP ${key} 0`);
    const proceed = await delayed;
    await admin.ask(`ACL SETUSER worker resetkeys\r\nRPUSH ${key} a`);
    proceed();
    t.regex(await reply, /^-NOPERM /);
    t.is(await admin.ask(`BLPOP ${key} 0`), bulks(key, 'a'));
  },
);

test.serial('a client blocked on several keys pops from the first non-empty one', async (t) => {
  const [first, second, third] = [freshKey(), freshKey(), freshKey()];
  const { reply } = await block(await at(0).connect(), `BRPOP ${first} ${second} ${third} 0`);
  const pusher = await at(1).connect();
  t.is(await pusher.ask(`RPUSH ${third} a b`), ':2\r\n');
  t.is(await reply, bulks(third, 'b'));
  // The client is no longer blocked on the other keys either.
  await pusher.ask(`RPUSH ${first} c`);
  t.is(await pusher.ask(`LLEN ${first}`), ':1\r\n');
});

test.serial('a key of another type leaves clients waiting', async (t) => {
  const key = freshKey();
  const list = await block(await at(0).connect(), `BLPOP ${key} 0`);
  const members = await block(await at(1).connect(), `BZPOPMIN ${key} 0`);
  const client = await at(2).connect();
  await client.ask(`SET ${key} v`);
  await client.ask(`DEL ${key}`);
  await client.ask(`ZADD ${key} 1.5 m`);
  t.is(await members.reply, bulks(key, 'm', '1.5'));
  await client.ask(`RPUSH ${key} a`);
  t.is(await list.reply, bulks(key, 'a'));
});

test.serial('an element moved by BLMOVE wakes a client blocked on the destination', async (t) => {
  const [from, to] = [freshKey(), freshKey()];
  const last = await block(await at(0).connect(), `BLPOP ${to} 0`);
  const mover = await block(await at(1).connect(), `BLMOVE ${from} ${to} LEFT RIGHT 0`);
  await (await at(2).connect()).ask(`MULTI\r\nRPUSH ${from} a\r\nEXEC`);
  t.is(await mover.reply, bulk('a'));
  t.is(await last.reply, bulks(to, 'a'));
});

test.serial('a blocked client that disconnects or times out consumes no element', async (t) => {
  const key = freshKey();
  const gone = await at(0).connect();
  const { reply } = await block(gone, `BLPOP ${key} 0`);
  const before = blockedCount(cluster);
  gone.socket.end();
  await waitUntil('the server notices', DEADLINE_MS, () => blockedCount(cluster) < before || 'not yet');
  await t.throwsAsync(reply);
  t.is(await (await at(1).connect()).ask(`BLPOP ${key} 0.05`), NULL_ARRAY);
  const next = await block(await at(2).connect(), `BLPOP ${key} 0`);
  const client = await at(1).connect();
  await client.ask(`RPUSH ${key} a b`);
  t.is(await next.reply, bulks(key, 'a'));
  t.is(await client.ask(`LRANGE ${key} 0 -1`), bulks('b'));
});

test.serial('an element popped for a client that has since disconnected is restored', async (t) => {
  const key = freshKey();
  const other = await at(1).connect();
  const calls = [
    [`BLPOP ${key} 0`, `RPUSH ${key} a b`, `LRANGE ${key} 0 -1`, bulks('a', 'b')],
    [`BLMPOP 0 1 ${key} RIGHT COUNT 2`, `RPUSH ${key} a b c`, `LRANGE ${key} 0 -1`, bulks('a', 'b', 'c')],
    [`BZPOPMAX ${key} 0`, `ZADD ${key} 1 a 2.5 b`, `ZRANGE ${key} 0 -1 WITHSCORES`, bulks('a', '1', 'b', '2.5')],
    [
      `BZMPOP 0 1 ${key} MIN COUNT 2`,
      `ZADD ${key} 1 a 2.5 b`,
      `ZRANGE ${key} 0 -1 WITHSCORES`,
      bulks('a', '1', 'b', '2.5'),
    ],
  ] as const;
  for (const [command, push, readCommand, expected] of calls) {
    const client = await at(0).connect();
    const id = Number(/\d+/.exec(await client.ask('CLIENT ID'))?.[0]);
    const { reply } = await block(client, command);
    const connection = at(0).server.clients.byId(id);
    if (connection === undefined) throw new Error('the client is not known');
    const { clusterSession } = connection;
    const send = clusterSession.command.bind(clusterSession);
    clusterSession.command = (address, request, done) =>
      send(address, request, (failure, popped) => {
        if (popped?.includes('a\r\n') || popped?.includes('b\r\n')) connection.close('for this test');
        done(failure, popped);
      });
    await other.ask(push);
    await t.throwsAsync(reply);
    await waitUntil('the elements are restored', DEADLINE_MS, async () => {
      const found = await other.ask(readCommand);
      return found === expected || found;
    });
    await other.ask(`DEL ${key}`);
  }
});

test.serial('an entry stays deliverable when a blocked NOACK consumer is killed', async (t) => {
  const client = await at(1).connect();
  for (let round = 0; round < 20; round++) {
    const key = freshKey();
    const consumer = await at(0).connect();
    const id = (await consumer.ask('CLIENT ID')).slice(1, -2);
    await client.ask(`XGROUP CREATE ${key} g $ MKSTREAM`);
    const { reply } = await block(consumer, `XREADGROUP GROUP g one NOACK BLOCK 0 STREAMS ${key} >`);
    reply.catch(() => undefined);
    await (await at(0).connect()).ask(`XADD ${key} 1-1 f v\r\nCLIENT KILL ID ${id}`);
    t.regex(await client.ask(`XREADGROUP GROUP g other NOACK STREAMS ${key} >`), /1-1/);
  }
});

test.serial("a consumer blocked on two streams gets one stream's entry even if the other is deleted", async (t) => {
  const [first, second] = [freshKey(), freshKey()];
  const client = await at(1).connect();
  for (const key of [first, second]) await client.ask(`XGROUP CREATE ${key} g $ MKSTREAM`);
  const line = `XREADGROUP GROUP g one NOACK BLOCK 0 STREAMS ${first} ${second} > >`;
  const { reply } = await block(await at(0).connect(), line);
  await client.ask(`MULTI\r\nXADD ${first} 1-1 f v\r\nDEL ${second}\r\nEXEC`);
  t.regex(await reply, /1-1/);
});

test.serial('CLIENT UNBLOCK ends a wait, and CLIENT LIST and INFO show it', async (t) => {
  const key = freshKey();
  const other = await at(0).connect();
  for (const [reason, expected] of [
    ['', NULL_ARRAY],
    ['TIMEOUT', NULL_ARRAY],
    ['ERROR', '-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n'],
  ]) {
    const client = await at(0).connect();
    const id = /\d+/.exec(await client.ask('CLIENT ID'))?.[0];
    const { reply } = await block(client, `BLPOP ${key} 0`);
    t.regex(await other.ask(`CLIENT LIST ID ${id}`), / flags=b .* cmd=blpop /);
    t.regex(await other.ask('INFO clients'), /blocked_clients:1\r\n/);
    t.is(await other.ask(`CLIENT UNBLOCK ${id} ${reason}`), ':1\r\n');
    t.is(await reply, expected);
    t.is(await other.ask(`CLIENT UNBLOCK ${id}`), ':0\r\n');
  }
  t.regex(await other.ask('INFO clients'), /blocked_clients:0\r\n/);
});

test.serial('commands pipelined after a blocking command wait for it', async (t) => {
  const key = freshKey();
  const { reply } = await block(await at(0).connect(), `BLPOP ${key} 0\r\nRPUSH ${key} b\r\nLLEN ${key}`);
  const other = await at(1).connect();
  t.is(await other.ask(`LLEN ${key}`), ':0\r\n');
  await other.ask(`RPUSH ${key} a`);
  t.is(await reply, `${bulks(key, 'a')}:1\r\n:1\r\n`);
});

test.serial(
  'a command waits for two earlier blocking commands, even if pub/sub backpressure delayed the first',
  async (t) => {
    const alone = await LiveServer.start({ notifyKeyspaceEvents: 'KEl' });
    t.teardown(() => alone.stop());
    let checks = 0;
    Object.defineProperty(alone.server.node.pubSub, 'isFull', { get: () => checks++ === 0 });
    const other = await alone.connect();
    const { reply } = await block(await alone.connect(), 'BLPOP a 0\r\nBLPOP b 0\r\nSET k 1', [alone]);
    await other.ask('RPUSH a 1');
    while (alone.server.commands.findFull('blpop')?.calls !== 2) await other.ask('PING');
    t.is(await other.ask('GET k'), '$-1\r\n');
    await other.ask('RPUSH b 2');
    t.is(await reply, `${bulks('a', '1')}${bulks('b', '2')}+OK\r\n`);
  },
);

test.serial('time spent blocked does not count towards the slow log', async (t) => {
  const client = await at(0).connect();
  const other = await at(0).connect();
  await other.ask('CONFIG SET slowlog-log-slower-than 2000000');
  await other.ask('SLOWLOG RESET');
  t.is(await client.ask(`BLPOP ${freshKey()} 2.1`), NULL_ARRAY);
  t.is(await other.ask('SLOWLOG LEN'), ':0\r\n');
});

test.serial('blocked clients do not delay shutdown', async (t) => {
  const alone = await LiveServer.start();
  const client = await alone.connect();
  const { reply } = await block(client, `BLPOP ${freshKey()} 0`, [alone]);
  const ended = t.throwsAsync(reply);
  await alone.server.clients.endAll(10 * DEADLINE_MS);
  await ended;
  await alone.stop();
});

test.serial('blocked clients pop nothing while writes are paused', async (t) => {
  const key = freshKey();
  const { reply } = await block(await at(0).connect(), `BLPOP ${key} 0`);
  const here = await at(0).connect();
  await here.ask('CLIENT PAUSE 100000 WRITE');
  const other = await at(1).connect();
  await other.ask(`RPUSH ${key} a`);
  // A client of another node is not paused.
  t.is(await other.ask(`BLPOP ${key} 0`), bulks(key, 'a'));
  await here.ask('CLIENT UNPAUSE');
  await other.ask(`RPUSH ${key} b`);
  t.is(await reply, bulks(key, 'b'));
});

test.serial('with many concurrent consumers, each element goes to exactly one', async (t) => {
  const key = freshKey();
  const workers = await Promise.all(Array.from({ length: 9 }, (_, index) => at(index).connect()));
  const taken: string[] = [];
  const work = async (client: RawClient): Promise<void> => {
    for (;;) {
      const element = /(\d+)\r\n$/.exec(await client.ask(`BRPOP ${key} 0`))?.[1] ?? '';
      if (element === '0') return;
      taken.push(element);
    }
  };
  const done = Promise.all(workers.map(work));
  const pusher = await at(0).connect();
  const elements = Array.from({ length: 200 }, (_, index) => String(index + 1));
  for (const element of elements) await pusher.ask(`LPUSH ${key} ${element}`);
  for (const _ of workers) await pusher.ask(`LPUSH ${key} 0`);
  await done;
  t.deepEqual(
    taken.map(Number).sort((a, b) => a - b),
    elements.map(Number),
  );
});

test.serial('a client blocked on many keys pops without a transaction', async (t) => {
  const keys = Array.from({ length: 100 }, freshKey);
  const client = await at(0).connect();
  await client.ask('PING');
  const session = [...at(0).server.clients].at(-1)?.clusterSession;
  if (session === undefined) return t.fail();
  const transact = session.transact.bind(session);
  const taken: string[][] = [];
  session.transact = (wanted, ...rest) => {
    taken.push(wanted.map(({ address }) => address.key));
    transact(wanted, ...rest);
  };
  const { reply } = await block(client, `BRPOP ${keys.join(' ')} 0`);
  t.deepEqual(taken, []);
  const pusher = await at(1).connect();
  await pusher.ask(`RPUSH ${keys[70]} a`);
  t.is(await reply, bulks(keys[70] ?? '', 'a'));
  for (const index of [60, 3]) await pusher.ask(`RPUSH ${keys[index]} b`);
  t.is(await client.ask(`BRPOP ${keys.join(' ')} 0`), bulks(keys[3] ?? '', 'b'));
  t.deepEqual(taken, []);
});

test.serial('clients on different nodes with overlapping keys get each element once, in FIFO order', async (t) => {
  const keys = Array.from({ length: 12 }, freshKey);
  const [first, second] = [keys.slice(0, 10), keys.slice(2)];
  const one = await block(await at(0).connect(), `BLPOP ${first.join(' ')} 0`);
  const two = await block(await at(1).connect(), `BLPOP ${second.join(' ')} 0`);
  const pusher = await at(2).connect();
  await pusher.ask(`RPUSH ${keys[7]} a`);
  t.is(await one.reply, bulks(keys[7] ?? '', 'a'));
  await pusher.ask(`RPUSH ${keys[4]} b c`);
  t.is(await two.reply, bulks(keys[4] ?? '', 'b'));
  t.is(await pusher.ask(`LRANGE ${keys[4]} 0 -1`), bulks('c'));
});

test.serial('BLPOP pops from the first non-empty list without a transaction', async (t) => {
  const [empty, second, third] = [freshKey(), freshKey(), freshKey()];
  const pusher = await at(0).connect();
  for (const key of [third, second]) await pusher.ask(`RPUSH ${key} 0 1 2`);
  for (const index of [0, 1, 2]) {
    const client = await at(index).connect();
    const { counters } = at(index).server.node;
    const before = counters.transactions;
    t.is(await client.ask(`BLPOP ${empty} ${second} ${third} 0`), bulks(second, `${index}`));
    t.is(counters.transactions, before);
  }
});

test.serial('a client that repeats a wait on many keys in another database uses that database', async (t) => {
  const [key, others] = [freshKey(), Array.from({ length: 20 }, freshKey).join(' ')];
  const client = await at(0).connect();
  t.is(await client.ask(`BLPOP ${others} ${key} 0.01`), NULL_ARRAY);
  await client.ask(`SELECT 1\r\nRPUSH ${key} a`);
  t.is(await client.ask(`BLPOP ${others} ${key} 0.01`), bulks(key, 'a'));
});
