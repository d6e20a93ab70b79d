import assert from 'node:assert/strict';
import test from 'ava';
import type { Machine } from '../world/machine.js';
import { RawClient } from './cost/raw-client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const SLOW_US = 40_000;
const SUBSCRIBING = ['SUBSCRIBE #', 'UNSUBSCRIBE #', 'UNSUBSCRIBE', 'SUBSCRIBE __keyevent@0__:set', 'PUBSUB NUMSUB #'];
const PUBLISHING = [
  'PUBLISH # own',
  'EVAL return(redis.call("publish",ARGV[1],"own")) 0 #',
  'MULTI;PUBLISH # own;EXEC',
];
const ON_KEYS = ['SET $ 1', 'SET $ 2 NX', 'DEL $', 'GET $', 'DBSIZE', 'KEYS $', 'SCAN 0 MATCH $', 'PING'];
const SETTINGS = ['HELLO 3', 'HELLO 2', 'RESET', 'AUTH reader any', 'AUTH default any', 'DYNAMO ORDER FULL'];
const NESTED = ['MULTI;SET $ 3;EXEC', 'EVAL return(redis.call("incr",KEYS[1])) 1 $'];
const MESSAGE = /[*>]3\r\n\$7\r\nmessage\r\n\$\d+\r\n.*\r\n\$\d+\r\n.*\r\n/g;
const PUSH = /\r\n(subscribe|unsubscribe|message|\+RESET)\r\n(?=\$\d+\r\n(.*)|)/g;

function connect({ cluster }: Stage, machine: Machine): RawClient {
  return new RawClient(cluster.small.scheduler, cluster.serverOn(machine) ?? assert.fail());
}

/** Separates the replies from the messages that the client has caused, and checks where all messages arrived. */
function parse(output: string): string[] {
  const channels = new Set<string>();
  for (const [, word, channel] of output.replaceAll('+RESET', '\r\n+RESET').matchAll(PUSH)) {
    if (word === 'subscribe') channels.add(channel);
    else if (word === 'unsubscribe') channels.delete(channel);
    else if (word === 'message') assert(channels.has(channel), `a message on ${channel} arrived while unsubscribed`);
    else channels.clear();
  }
  const own = (output.match(MESSAGE) ?? []).filter((message) => !message.includes('foreign'));
  const replies = output.replace(MESSAGE, '').replace(/(\*2\r\n\$4\r\npong\r\n)?\$14\r\nthe last reply\r\n/g, '');
  return [...replies.split('\r\n'), ...own];
}

test.serial('pipelined subscriptions, listings and logins act as if sent one by one', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const { random, origins } = stage;
    const [client, other] = [connect(stage, origins[0]), await stage.connect([origins[1]])];
    await other.call('ACL', 'SETUSER', 'reader', 'on', 'nopass', '~*', '&*', '+@all', '-set', '-incr');
    for (let round = 0; round < 40; round++) {
      const lines = [SUBSCRIBING, PUBLISHING, ON_KEYS, SETTINGS, NESTED].flatMap((some) =>
        random.chance(0.7) ? stage.someOf(some) : ['SET $ 1'],
      );
      const wordsOf = (text: string) =>
        text
          .replace('$', `key${random.below(3)}`)
          .replace('#', `channel${random.below(3)}`)
          .split(' ');
      const steps = ['HELLO 3', ...Array.from({ length: 40 }, () => random.pick(lines))].map((line) =>
        line.split(';').map(wordsOf),
      );
      const commands = steps.flat();
      const events = random.chance(0.3) ? 'E$' : '';
      const prepare = () => client.call([['RESET'], ['CONFIG', 'SET', 'notify-keyspace-events', events], ['FLUSHALL']]);
      await prepare();
      let expected = '';
      for (const step of steps) expected += await client.call(step);
      await prepare();
      let found: string | undefined;
      void client.call(commands).then((output) => {
        found = output;
      });
      while (found === undefined) await other.pipeline([0, 1, 2].map((at) => ['PUBLISH', `channel${at}`, 'foreign']));
      t.deepEqual(parse(found), parse(expected), commands.join(' '));
    }
  });
});

for (const signal of ['SET flag 1 NX', 'SET flag 1', 'RPUSH flag 1']) {
  test.serial(`a subscription is active on all nodes before a later ${signal} takes effect`, async (t) => {
    await onHealthyCluster(4, 1, async (stage) => {
      const { cluster } = stage.cluster.small;
      const [near, , , far] = cluster.primariesOf('flag', 4);
      const [client, observer] = [connect(stage, near), await stage.connect([near])];
      const publisher = await stage.connect([far]);
      cluster.network.setDistance(near.host, far.host, SLOW_US);
      client.send([['HELLO', '3'], ['SUBSCRIBE', 'channel'], signal.split(' ')]);
      while ((await observer.call('EXISTS', 'flag')).value === 0) await stage.sleep(SLOW_US / 20);
      t.is((await publisher.call('PUBLISH', 'channel', 'm')).value, 1);
    });
  });
}

test.serial('all nodes emit keyspace events once CONFIG SET has enabled them on one', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const { cluster } = stage.cluster.small;
    const [, , far, near] = cluster.primariesOf('flag', 4);
    const [operator, writer] = [await stage.connect([near]), connect(stage, far)];
    await writer.call([
      ['HELLO', '3'],
      ['SUBSCRIBE', '__keyevent@0__:set'],
    ]);
    cluster.network.setDistance(near.host, far.host, SLOW_US);
    await operator.call('CONFIG', 'SET', 'notify-keyspace-events', 'E$');
    t.regex(await writer.call([['SET', 'flag', '1'], ['DBSIZE']]), /__:set\r\n\$4\r\nflag/);
  });
});
