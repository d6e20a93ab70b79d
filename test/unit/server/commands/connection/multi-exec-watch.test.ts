import test, { type ExecutionContext } from 'ava';
import type { Keys } from '../../../../../cluster/executor/keys.js';
import { appendUpdate } from '../../../../../cluster/updates/string-operations.js';
import { bulk, bulks, LiveServer, type RawClient } from '../live-server.js';

const ACCOUNTS = ['a', 'b', 'c', 'd', 'e', 'f'];
const BALANCE = 100;

async function clusterOf(t: ExecutionContext, count: number): Promise<LiveServer[]> {
  const cluster = await LiveServer.startCluster(count);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  return cluster;
}

/** Runs the commands in a transaction and returns the reply to `EXEC`. */
async function exec(client: RawClient, ...commands: readonly string[]): Promise<string> {
  const reply = await client.ask(['MULTI', ...commands, 'EXEC'].join('\r\n'));
  return reply.slice(reply.lastIndexOf('+QUEUED\r\n') + '+QUEUED\r\n'.length);
}

/** Sums the integer bulk strings in a reply. */
function sumOf(reply: string): number {
  return [...reply.matchAll(/\$\d+\r\n(-?\d+)\r\n/g)].reduce((sum, [, digits]) => sum + Number(digits), 0);
}

test('no transaction sees another one half done, whichever nodes they run at', async (t) => {
  const cluster = await clusterOf(t, 3);
  const clients = await Promise.all([...cluster, ...cluster].map((live) => live.connect()));
  const [first, ...readers] = clients.splice(0, 3);
  await first?.ask(`MSET ${ACCOUNTS.map((name) => `${name} ${BALANCE}`).join(' ')}`);
  let isDone = false;
  const transfers = clients.map(async (client, at) => {
    for (let i = 0; i < 60; i++) {
      const [from, to] = [ACCOUNTS[(i + at) % 6], ACCOUNTS[(i * 5 + at + 1) % 6]];
      const reply = await exec(client, `DECRBY ${from} ${i}`, `INCRBY ${to} ${i}`);
      t.regex(reply, /^\*2\r\n:/);
    }
  });
  const sums: number[] = [];
  const reads = readers.map(async (client) => {
    while (!isDone) sums.push(sumOf(await exec(client, ...ACCOUNTS.map((name) => `GET ${name}`))));
  });
  await Promise.all(transfers);
  isDone = true;
  await Promise.all(reads);
  t.true(sums.length > 0);
  t.deepEqual([...new Set(sums)], [ACCOUNTS.length * BALANCE]);
});

test('changes by other clients come before or after a transaction, never between its commands', async (t) => {
  const cluster = await clusterOf(t, 3);
  const clients = await Promise.all(cluster.map((live) => live.connect()));
  const counts = clients.map(async (client, at) => {
    for (let i = 0; i < 40; i++) {
      if (at === 0) await client.ask('INCR n');
      else {
        const reply = await exec(client, 'GET n', 'INCR n', 'INCR n');
        const [before = 0, ...after] = [...reply.matchAll(/(?:\$\d+\r\n|:)(\d+)\r\n/g)].map(([, digits]) =>
          Number(digits),
        );
        if (reply.startsWith('*3\r\n$-1')) t.deepEqual([before, ...after], [1, 2]);
        else t.deepEqual(after, [before + 1, before + 2]);
      }
    }
  });
  await Promise.all(counts);
  t.is(await clients[0]?.ask('GET n'), bulk('200'));
});

test('commands in a transaction see earlier writes, and continue after an error', async (t) => {
  const [live] = await clusterOf(t, 1);
  const client = await live?.connect();
  t.is(
    await exec(
      client as RawClient,
      'SET k v',
      'APPEND k w',
      'INCR k',
      'GET k',
      'DEL k',
      'EXISTS k',
      'SELECT 1',
      'SET k x',
    ),
    `*8\r\n+OK\r\n:2\r\n-ERR value is not an integer or out of range\r\n${bulk('vw')}:1\r\n:0\r\n+OK\r\n+OK\r\n`,
  );
  t.is(await client?.ask('GET k'), bulk('x'));
});

test('a plain write waits while a transaction has locked its key', async (t) => {
  const [live] = await clusterOf(t, 1);
  const [client, other] = [await live?.connect(), await live?.connect()];
  const session = live?.server.node.openSession();
  const address = session?.addressOf(0, Buffer.from('k'));
  let late: Promise<unknown> | undefined;
  const writeWhileLocked = async (): Promise<void> => {
    late = other?.ask('SET k theirs');
    t.is(await client?.ask('GET k'), '$-1\r\n');
  };
  const failure = await new Promise((resolve) => {
    const wanted = address === undefined ? [] : [{ address, reads: true }];
    session?.transact(wanted, (_within, end) => void writeWhileLocked().then(end), resolve);
  });
  t.is(failure, undefined);
  await late;
  t.is(await other?.ask('GET k'), bulk('theirs'));
});

for (const writesFirst of [true, false]) {
  const title = writesFirst
    ? 'a flush also removes the earlier writes of a running transaction'
    : 'a transaction that modifies a value flushed since it was read is retried';
  test(title, async (t) => {
    const [live] = await clusterOf(t, 1);
    const client = await live.connect();
    await client.ask('SET k 5');
    const session = live.server.node.openSession();
    const address = session.addressOf(0, Buffer.from('k'));
    let flushed: Promise<unknown> | undefined;
    const run = (within: Keys, end: () => void): void => {
      const append = (): void => within.modify(address, appendUpdate(Buffer.from('6'), 10), undefined, () => undefined);
      within.get(address, undefined, () => undefined);
      if (writesFirst) append();
      flushed ??= client.ask('FLUSHALL');
      void flushed.then(() => {
        if (!writesFirst) append();
        end();
      });
    };
    t.is(await new Promise((resolve) => session.transact([{ address, reads: true }], run, resolve)), undefined);
    t.is(await client.ask('GET k'), writesFirst ? '$-1\r\n' : '$1\r\n6\r\n');
  });
}

test('EXEC runs nothing if a watched key has changed', async (t) => {
  const cluster = await clusterOf(t, 3);
  const [client, other] = [await cluster[0]?.connect(), await cluster[1]?.connect()];
  await client?.ask('SET k 1');
  await client?.ask('WATCH k');
  await other?.ask('SET k 2');
  t.is(await exec(client as RawClient, 'SET k 3', 'SET l 3'), '*-1\r\n');
  t.is(await client?.ask('MGET k l'), `*2\r\n${bulk('2')}$-1\r\n`);
  await client?.ask('WATCH k');
  t.is(await exec(client as RawClient, 'SET k 3', 'MGET k l'), `*2\r\n+OK\r\n*2\r\n${bulk('3')}$-1\r\n`);
  t.is(
    await exec(client as RawClient, 'SET l 1', 'KEYS l', 'FLUSHALL', 'GET l'),
    `*4\r\n+OK\r\n${bulks('l')}+OK\r\n$-1\r\n`,
  );
});

test('INFO counts transactions and scripts', async (t) => {
  const [live] = await clusterOf(t, 1);
  const client = await live?.connect();
  if (client === undefined) throw new Error('there is no server');
  await exec(client, 'SET a 1', 'INCR b');
  await client.ask(`EVAL "return redis.call('get', 'a')" 0`);
  const info = await client.ask('INFO dynamo');
  t.regex(info, /\r\ntransactions:2\r\ntransactions_run_again:0\r\ntransactions_given_up:0\r\n/);
});

test('a transaction runs with the permissions that its client had at EXEC', async (t) => {
  const live = await LiveServer.start({ requirepass: 'p' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('AUTH p');
  t.is(
    await client.askLast('MULTI\r\nSET x 1\r\nEXEC\r\nRESET\r\nQUIT'),
    '+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n+RESET\r\n+OK\r\n',
  );
});
