/** The `FT.*` commands in a connection's order, and when their client or a node fails. */
import assert from 'node:assert/strict';
import test from 'ava';
import { Session } from '../../../cluster/routing/session.js';
import { Coordinator } from '../../../server/search/coordination/coordinator.js';
import { byMode, SEED } from '../../run-mode.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { RawClient } from './cost/raw-client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const CREATE = 'FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC'.split(' ');
const LINES = [
  ...['HSET d:# n #', 'HSET d:# n #', 'HSETNX d:# n #', 'HINCRBY d:# n 1', 'DEL d:#', 'EXISTS d:#', 'DBSIZE'],
  ...['MULTI;HSET d:# n #;DEL d:#;EXEC', 'EVAL return(redis.call("hincrby",KEYS[1],"n",1)) 1 d:#'],
  ...['EVAL return(redis.call("hincrby","d:#","n",1)) 0', 'FT.SEARCH i @n:[#,inf] LIMIT 0 0', 'FT._LIST'],
  ...[CREATE.join(' '), CREATE.join(' '), 'FT.SEARCH i @n:[0,#] LIMIT 0 0', 'FT.SEARCH i * LIMIT 0 0'],
  ...['HGET d:# n', 'INCR other:#', 'SET other:# #', 'COPY d:# other:#d REPLACE', 'COPY other:#d d:# REPLACE'],
  ...['HGET d:1 n;HINCRBY d:1 n 1', 'FT.SEARCH i * LIMIT 0 0;GET other:#'],
];
const DROPS = [
  'FT.DROPINDEX i',
  'FT.DROPINDEX i DD',
  'FLUSHALL',
  'EVAL return(redis.call("flushall")) 0',
  'MULTI;FLUSHDB;EXEC',
];
const LAST_REPLY = /\$14\r\nthe last reply\r\n/g;
const HOP_US = 500;

function connect({ cluster, origins }: Stage): RawClient {
  return new RawClient(cluster.small.scheduler, cluster.serverOn(origins[0]) ?? assert.fail());
}

const documents = (count: number): string[][] =>
  Array.from({ length: count }, (_, at) => ['HSET', `d:${at}`, 'n', '1']);

test.serial('pipelined searches, writes and changes of indexes act as if sent one by one', async (t) => {
  await onHealthyCluster(4, SEED, async (stage) => {
    const { random } = stage;
    const client = connect(stage);
    for (let round = 0; round < byMode(4, 200); round++) {
      const steps = Array.from({ length: 30 }, () =>
        (random.chance(0.08) ? `${random.pick(DROPS)};${CREATE.join(' ')}` : random.pick(LINES))
          .replace(/#/g, () => `${random.below(4)}`)
          .split(';')
          .map((line) => line.split(' ')),
      );
      await client.call([['FLUSHALL'], CREATE]);
      let expected = '';
      for (const step of steps) {
        const parts = step[0][0] === 'MULTI' ? [step] : step.map((command) => [command]);
        for (const part of parts) expected += await client.call(part);
      }
      await client.call([['FLUSHALL'], CREATE]);
      const found = await client.call(steps.flat());
      t.is(found.replace(LAST_REPLY, ''), expected.replace(LAST_REPLY, ''), `seed ${SEED}: ${steps.flat().join(' ')}`);
    }
  });
});

test.serial('searches overlap with the reads and the unrelated writes of their connection', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const client = connect(stage);
    await client.call([CREATE, ...documents(5), ['FT.INFO', 'i'], ...new Array(100).fill(['PING'])]);
    const elapsedUs = async (lines: string): Promise<number> => {
      const pipeline = Array.from({ length: 20 }, (_, at) => `FT.SEARCH i *;${lines}`.replaceAll('#', `${at}`));
      const startUs = stage.nowUs;
      await client.call(pipeline.flatMap((each) => each.split(';')).map((line) => line.split(' ')));
      return stage.nowUs - startUs;
    };
    const serialUs = await elapsedUs('HSET d:# n 2');
    for (const lines of ['HGET d:# n', 'SET other:# 1', 'INCR other:#;EXPIRE other:# 9', 'MGET d:# other:#']) {
      const us = await elapsedUs(lines);
      t.true(us < serialUs / 4, `${lines}: ${us} of ${serialUs}`);
    }
  });
});

test.serial('a search waits for an acquire, and a release waits for a search', async (t) => {
  const { search } = Coordinator.prototype;
  await onHealthyCluster(4, 1, async (stage) => {
    const [client, other] = [connect(stage), connect(stage)];
    await client.call([CREATE, ...new Array(100).fill(['PING'])]);
    const locks: string[] = [];
    stubMethod(t, Coordinator.prototype, 'search', async function (this: Coordinator, ...args) {
      const startUs = stage.nowUs;
      await stage.sleep(100_000);
      locks.push(`${startUs > sentUs + HOP_US} ${(await other.call([['EXISTS', 'lock']])).slice(0, 2)}`);
      return search.apply(this, args);
    });
    const sentUs = stage.nowUs;
    await client.call(['SET lock 1 NX', 'FT.SEARCH i *', 'DEL lock'].map((line) => line.split(' ')));
    t.deepEqual(locks, ['true :1']);
  });
});

test.serial('a search fails if its index comes to cover a write that has overlapped with it', async (t) => {
  const { search } = Coordinator.prototype;
  await onHealthyCluster(4, 1, async (stage) => {
    const [client, other] = [connect(stage), connect(stage)];
    await client.call([CREATE, ...new Array(100).fill(['PING'])]);
    stubMethod(t, Coordinator.prototype, 'search', async function (this: Coordinator, ...args) {
      if (args[0].definition.prefixes[0] === 'd:') await other.call([['FT.DROPINDEX', 'i'], CREATE.with(4, 'e:')]);
      return search.apply(this, args);
    });
    t.regex(await client.call(['FT.SEARCH i *', 'HSET e:1 n 1'].map((line) => line.split(' '))), /^-TRYAGAIN .*\r\n:1/);
  });
});

test.serial('the search of a client that has gone is cancelled, but its DD finishes', async (t) => {
  const { search } = Coordinator.prototype;
  const outcomes: object[] = [];
  stubMethod(t, Coordinator.prototype, 'search', async function (this: Coordinator, ...args) {
    const outcome = await search.apply(this, args);
    outcomes.push(outcome);
    return outcome;
  });
  await onHealthyCluster(4, 1, async (stage) => {
    const [admin, searcher, dropper] = [connect(stage), connect(stage), connect(stage)];
    await admin.call([CREATE, ...documents(20), ['FT.INFO', 'i']]);
    searcher.send([['FT.SEARCH', 'i', '*']]);
    await stage.sleep(100);
    searcher.close();
    await stage.until(() => outcomes.length > 0);
    t.false('rows' in outcomes[0]);
    dropper.send([['FT.DROPINDEX', 'i', 'DD']]);
    await stage.sleep(100);
    dropper.close();
    await stage.sleep(1_000_000);
    t.regex(await admin.call([['DBSIZE'], ['FT._LIST']]), /^:0\r\n\*0\r\n/);
  });
});

test.serial('a DD that fails says that it may have deleted keys, keeps the index, and can be repeated', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const client = connect(stage);
    await client.call([CREATE, ...documents(600)]);
    let left = 10;
    const { modify } = Session.prototype;
    stubMethod(t, Session.prototype, 'modify', function <T>(this: Session, ...args: Parameters<typeof modify<T>>) {
      const [, , state, done] = args;
      if (left-- === 0) done(state, { code: 'Unavailable', reason: 'a test' }, false, undefined, undefined);
      else (modify<T>).apply(this, args);
    });
    t.regex(await client.call([['FT.DROPINDEX', 'i', 'DD'], ['FT._LIST']]), /^-INDOUBT .*\r\n\*1\r\n\+i\r\n/);
    t.regex(await client.call([['DBSIZE']]), /^:[3-5]\d\d\r\n/);
    t.regex(await client.call([['FT.DROPINDEX', 'i', 'DD'], ['DBSIZE']]), /^\+OK\r\n:0\r\n/);
  });
});

test.serial('a DD that meets a SWAPDB stops, and does not claim that nothing was written', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const [client, other] = [connect(stage), connect(stage)];
    await client.call([CREATE, ...documents(40), ['SELECT', '1'], ...documents(40), ['SELECT', '0']]);
    const { keys } = Coordinator.prototype;
    stubMethod(t, Coordinator.prototype, 'keys', function (this: Coordinator, index, caller, onKeys) {
      let isSwapped = false;
      return keys.call(this, index, caller, async (batch) => {
        if (batch.length === 0 || isSwapped) return onKeys(batch);
        await onKeys(batch.slice(0, 1));
        await other.call([['SWAPDB', '0', '1']]);
        isSwapped = true;
        return onKeys(batch.slice(1));
      });
    });
    t.regex(await client.call([['FT.DROPINDEX', 'i', 'DD']]), /^-INDOUBT the index or its database has changed/);
    t.regex(await client.call([['DBSIZE'], ['SELECT', '1'], ['DBSIZE']]), /^:40\r\n\+OK\r\n:39\r\n/);
  });
});

test.serial('FT.CREATE of an existing index waits for no other node', async (t) => {
  await onHealthyCluster(4, 1, async (stage) => {
    const client = connect(stage);
    await client.call([CREATE]);
    const startUs = stage.nowUs;
    t.regex(await client.call([CREATE, CREATE]), /^(-Index already exists\r\n){2}/);
    t.true(stage.nowUs - startUs < HOP_US, `${stage.nowUs - startUs}`);
  });
});
