import test from 'ava';
import { LiveServer, type RawClient } from '../live-server.js';
import { sendBlocking } from './blocked-client.js';

const NULL_ARRAY = '*-1\r\n';
const cluster = await LiveServer.startCluster(3);
let lastKey = 0;

test.after.always(async () => {
  await Promise.all(cluster.map((live) => live.stop()));
});

function freshKey(): string {
  return `stream-${++lastKey}`;
}

function connect(index: number): Promise<RawClient> {
  return (cluster[index % cluster.length] as LiveServer).connect();
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

/** Builds the expected `XREAD` reply for one stream whose entries have the single field `f`. */
function streamReply(key: string, ...entries: readonly (readonly [id: string, value: string])[]): string {
  const texts = entries.map(([id, value]) => `*2\r\n${bulk(id)}*2\r\n${bulk('f')}${bulk(value)}`);
  return `*1\r\n*2\r\n${bulk(key)}*${entries.length}\r\n${texts.join('')}`;
}

test.serial('all blocked XREAD clients receive a new entry, on any node', async (t) => {
  const key = freshKey();
  const writer = await connect(1);
  await writer.ask(`XADD ${key} 1-1 f old`);
  const replies: Promise<string>[] = [];
  for (let index = 0; index < 40; index++) {
    replies.push((await sendBlocking(await connect(index), `XREAD BLOCK 0 STREAMS ${key} $`, cluster)).reply);
  }
  const late = await sendBlocking(await connect(0), `XREAD BLOCK 0 STREAMS ${key} 2-2`, cluster);
  await writer.ask(`XADD ${key} 2-1 f new`);
  t.deepEqual(new Set(await Promise.all(replies)), new Set([streamReply(key, ['2-1', 'new'])]));
  await writer.ask(`XADD ${key} 3-1 f newer`);
  t.is(await late.reply, streamReply(key, ['3-1', 'newer']));
});

test.serial('XREAD can block on several streams that do not exist yet', async (t) => {
  const [first, second] = [freshKey(), freshKey()];
  const { reply } = await sendBlocking(await connect(0), `XREAD BLOCK 0 STREAMS ${first} ${second} $ 0`, cluster);
  const writer = await connect(2);
  await writer.ask(`RPUSH ${first} x`);
  await writer.ask(`XADD ${second} 1-1 f a`);
  t.is(await reply, streamReply(second, ['1-1', 'a']));
  t.is(await writer.ask(`XREAD BLOCK 20 STREAMS ${second} $`), NULL_ARRAY);
});

test.serial('XREAD with + blocks only on an empty stream, and returns just the last entry on any node', async (t) => {
  const key = freshKey();
  const line = `XREAD COUNT 5 BLOCK 0 STREAMS ${key} +`;
  const writer = await connect(1);
  await writer.ask(`XADD ${key} MAXLEN 0 1-1 f trimmed`);
  const replies: Promise<string>[] = [];
  for (const index of cluster.keys()) replies.push((await sendBlocking(await connect(index), line, cluster)).reply);
  await writer.ask(`MULTI\r\nXADD ${key} 2-1 f a\r\nXADD ${key} 3-1 f b\r\nEXEC`);
  for (const reply of [...replies, writer.ask(line)]) t.is(await reply, streamReply(key, ['3-1', 'b']));
});

test.serial('each group delivers an entry once, to its longest-blocked consumer', async (t) => {
  const key = freshKey();
  const writer = await connect(1);
  await writer.ask(`XGROUP CREATE ${key} g $ MKSTREAM`);
  await writer.ask(`XGROUP CREATE ${key} h $`);
  const read = async (index: number, group: string): Promise<Promise<string>[]> => {
    const line = `XREADGROUP GROUP ${group} c${index} COUNT 1 BLOCK 0 STREAMS ${key} >`;
    return [(await sendBlocking(await connect(index), line, cluster)).reply];
  };
  const [a] = await read(0, 'g');
  const [b] = await read(1, 'g');
  const [c] = await read(2, 'h');
  const [d] = await read(3, 'g');
  await writer.ask(`XADD ${key} 1-1 f a`);
  t.deepEqual(await Promise.all([a, c]), [streamReply(key, ['1-1', 'a']), streamReply(key, ['1-1', 'a'])]);
  await writer.ask(`MULTI\r\nXADD ${key} 1-2 f b\r\nXADD ${key} 1-3 f c\r\nEXEC`);
  t.deepEqual(await Promise.all([b, d]), [streamReply(key, ['1-2', 'b']), streamReply(key, ['1-3', 'c'])]);
  t.is(await writer.ask(`XREADGROUP GROUP g c BLOCK 20 STREAMS ${key} >`), NULL_ARRAY);
});

test.serial('blocked consumers get an error when their group or stream is deleted', async (t) => {
  const key = freshKey();
  const writer = await connect(1);
  const line = `XREADGROUP GROUP g c BLOCK 0 STREAMS ${key} >`;
  const noGroup = `-NOGROUP No such key '${key}' or consumer group 'g' in XREADGROUP with GROUP option\r\n`;
  const ends = [
    [`XGROUP DESTROY ${key} g`, noGroup],
    [`DEL ${key}`, noGroup],
    [`SET ${key} v`, '-WRONGTYPE Operation against a key holding the wrong kind of value\r\n'],
  ] as const;
  for (const [end, error] of ends) {
    await writer.ask(`XGROUP CREATE ${key} g $ MKSTREAM`);
    const waiters = [
      await sendBlocking(await connect(0), line, cluster),
      await sendBlocking(await connect(2), line, cluster),
    ];
    await writer.ask(end);
    t.deepEqual(await Promise.all(waiters.map(({ reply }) => reply)), [error, error], end);
  }
});

test.serial('a client blocked on many streams rereads only the one that changed', async (t) => {
  const keys = Array.from({ length: 40 }, freshKey);
  const client = await connect(0);
  await client.ask('PING');
  const session = [...(cluster[0] as LiveServer).server.clients].at(-1)?.clusterSession;
  if (session === undefined) return t.fail();
  const command = session.command.bind(session);
  const keysRead: string[] = [];
  session.command = (address, ...rest) => {
    keysRead.push(address.key);
    command(address, ...rest);
  };
  const line = `XREAD BLOCK 0 STREAMS ${keys.join(' ')} ${keys.map(() => '0').join(' ')}`;
  const { reply } = await sendBlocking(client, line, cluster);
  keysRead.length = 0;
  const changed = keys[30] ?? '';
  await (await connect(1)).ask(`XADD ${changed} 1-1 f a`);
  t.is(await reply, streamReply(changed, ['1-1', 'a']));
  t.deepEqual(new Set(keysRead), new Set([changed]));
});

test.serial(
  'a consumer blocked with CLAIM gets a pending entry after the idle time, without a new write',
  async (t) => {
    const key = freshKey();
    const writer = await connect(1);
    await writer.ask(`XADD ${key} 1-1 f a`);
    await writer.ask(`XGROUP CREATE ${key} g 0`);
    await writer.ask(`XREADGROUP GROUP g dead STREAMS ${key} >`);
    const reply = await (await connect(2)).ask(`XREADGROUP GROUP g c BLOCK 0 CLAIM 300 STREAMS ${key} >`);
    t.regex(reply, /^\*1\r\n\*2\r\n\$\d+\r\nstream-\d+\r\n\*1\r\n\*4\r\n\$3\r\n1-1\r\n[^:]*:[3-9]\d\d+\r\n:1\r\n$/);
    t.regex(await writer.ask(`XPENDING ${key} g`), /\$1\r\nc\r\n/);
  },
);

test.serial('a consumer blocked with CLAIM immediately gets an entry released by XNACK', async (t) => {
  const key = freshKey();
  const writer = await connect(1);
  await writer.ask(`XADD ${key} 1-1 f a`);
  await writer.ask(`XGROUP CREATE ${key} g 0`);
  await writer.ask(`XREADGROUP GROUP g busy STREAMS ${key} >`);
  const line = `XREADGROUP GROUP g c BLOCK 0 CLAIM 9999999 STREAMS ${key} >`;
  const { reply } = await sendBlocking(await connect(2), line, cluster);
  t.is(await writer.ask(`XNACK ${key} g FAIL IDS 1 1-1`), ':1\r\n');
  t.regex(await reply, /1-1/);
});
