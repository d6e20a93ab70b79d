import test, { type ExecutionContext } from 'ava';
import { JobContext } from '../../../../server/net/connection/job-context.js';
import { bulk, LiveServer } from './live-server.js';

const OK = '+OK\r\n';
const INCREMENT = `EVAL "return redis.call('INCR', KEYS[1])" 1`;

async function startCluster(t: ExecutionContext, size: number): Promise<LiveServer> {
  const cluster = await LiveServer.startCluster(size);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())).then(() => undefined));
  return cluster[0];
}

/** Starts a node whose clock advances by 10 ms whenever it is read. */
async function startWithRacingClock(t: ExecutionContext): Promise<LiveServer> {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const { clock } = live.server.node;
  let nowMs = clock.nowMs();
  clock.nowMs = () => {
    nowMs += 10;
    return nowMs;
  };
  return live;
}

function pipeline(...lines: readonly string[]): string {
  return lines.join('\r\n');
}

test.serial('a job runs in the database in which it was sent, whatever is pipelined after it', async (t) => {
  const client = await (await startCluster(t, 3)).connect();
  await client.ask(pipeline(...Array.from({ length: 150 }, () => `${INCREMENT} warm`)));
  for (const later of ['SELECT 1', 'SWAPDB 0 1\r\nSWAPDB 0 1', 'RESET']) {
    // Different keys have different leaders.
    for (const key of 'abcdef') {
      await client.ask(pipeline('SELECT 2', `DEL ${key} ${key}-new`));
      await client.ask(pipeline(`${INCREMENT} ${key}`, later));
      await client.ask(pipeline('SELECT 2', 'MULTI', `INCR ${key}`, 'EXEC', `RENAME ${key} ${key}-new`, later));
      t.is(await client.ask(pipeline('SELECT 2', `GET ${key}-new`)), OK + bulk('2'), `${later} ${key}`);
    }
  }
});

test.serial('SELECT lasts to the end of a script, and beyond the end of a transaction', async (t) => {
  const client = await (await startCluster(t, 3)).connect();
  await client.ask(`EVAL "redis.call('SELECT', 3) redis.call('SET', 'k', 'three')" 0`);
  t.is(await client.ask('EXISTS k'), ':0\r\n');
  t.regex(await client.ask(pipeline('MULTI', 'SELECT 3', 'CLIENT INFO', 'EXEC')), / db=3 /);
  t.is(await client.ask('GET k'), bulk('three'));
});

test.serial('a job runs with the user and protocol with which it was sent', async (t) => {
  const client = await (await startCluster(t, 3)).connect();
  await client.ask('ACL SETUSER keyless on nopass +@all');
  const jobs = pipeline(`EVAL "return redis.call('GET', KEYS[1])" 1 k`, 'MULTI', 'GET k', 'EXEC');
  for (const later of ['AUTH keyless any', 'HELLO 3 AUTH keyless any', 'ACL SETUSER worker resetkeys', 'RESET']) {
    await client.ask(pipeline('RESET', 'ACL SETUSER worker on nopass +@all ~*', 'AUTH worker any'));
    const replies = await client.ask(pipeline(jobs, later));
    t.true(replies.startsWith(`$-1\r\n${OK}+QUEUED\r\n*1\r\n$-1\r\n`), `${later}: ${replies}`);
  }
});

test.serial('all commands of a script or transaction see the same time', async (t) => {
  const client = await (await startWithRacingClock(t)).connect();
  const commands = [
    ['SET s v PX 1', OK],
    ['GET s', bulk('v')],
    ['MGET s', `*1\r\n${bulk('v')}`],
    ['PTTL s', ':1\r\n'],
    ['COPY s copy REPLACE', ':1\r\n'],
    ['EXISTS s copy', ':2\r\n'],
    ['HSET h f v', ':1\r\n'],
    ['PEXPIRE h 1', ':1\r\n'],
    ['HGET h f', bulk('v')],
    ['TYPE h', '+hash\r\n'],
  ];
  const expected = `*${commands.length}\r\n${commands.map(([, reply]) => reply).join('')}`;
  const queued = OK + '+QUEUED\r\n'.repeat(commands.length);
  t.is(await client.ask(pipeline('MULTI', ...commands.map(([line]) => line), 'EXEC')), queued + expected);
  const calls = commands.map(([line]) => `redis.call('${line.split(' ').join("', '")}')`);
  t.is(await client.ask(`EVAL "return {${calls.join()}}" 0`), expected);
  const times = "local a, id, b = redis.call('TIME'), redis.call('XADD', 'x', '*', 'f', 'v'), redis.call('TIME')";
  const areSame = "a[1] == b[1] and a[2] == b[2] and tonumber(id:match('%d+')) == a[1] * 1000 + a[2] / 1000";
  t.is(await client.ask(`EVAL "${times} return ${areSame}" 0`), ':1\r\n');
});

test.serial(
  'a collection that expires between two jobs of a batch is missing for all commands of the second',
  async (t) => {
    const client = await (await startWithRacingClock(t)).connect();
    const seen = new Set<string>();
    for (const expire of ['PEXPIRE h %', 'HPEXPIRE h % FIELDS 1 f']) {
      for (let ms = 5; ms < 400; ms += 10) {
        const writes = [
          'HSET h f v',
          expire.replace('%', `${ms}`),
          'HSET h f v2',
          expire.replace('%', `${ms}`),
          'HLEN h',
        ];
        const replies = await client.ask(pipeline('DEL h', ...writes, 'MULTI', 'HLEN h', 'STRLEN h', 'EXEC'));
        seen.add(replies.slice(replies.lastIndexOf('*2')).replace(/-WRONGTYPE.*/, 'present'));
      }
    }
    t.deepEqual([...seen].sort(), ['*2\r\n:0\r\n:0\r\n', '*2\r\n:1\r\npresent\r\n']);
  },
);

test.serial('a context survives the trip to another node as plain data', async (t) => {
  const live = await startCluster(t, 1);
  const { access, node } = live.server;
  const client = await live.connect();
  await client.ask(pipeline('ACL SETUSER worker on nopass +@all ~jobs:*', 'AUTH worker any', 'SELECT 4', 'PING'));
  const sent = JSON.stringify([...live.server.clients][0].job.toPortable());
  const restore = (): JobContext | undefined =>
    JobContext.restore(JSON.parse(sent), node.openSession(), (name) => access.users.find(name ?? ''));
  t.deepEqual([restore()?.selected, restore()?.user.name], [4, 'worker']);
  await client.ask('SWAPDB 4 5');
  t.is(restore(), undefined);
});
