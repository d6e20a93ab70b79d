import test from 'ava';
import type { Keys } from '../../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../../cluster/executor/locked-key.js';
import { decodeRequest, encodeReply, type ForwardedReply } from '../../../../cluster/routing/forward-message.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { decodeObject } from '../../../../cluster/versioning/codec.js';
import { COUNTER_MAX } from '../../../../cluster/versioning/hybrid-clock.js';
import { addressAt } from '../../address-at.js';
import {
  actorNamed,
  counterAt,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const EMPTY_CONTEXT = new Map();
const SET: Update = {
  kind: 'set',
  condition: 'present',
  keepExpiry: false,
  expiryMs: 0,
  value: Buffer.from('changed'),
  context: undefined,
  returnsPrevious: false,
};
const FOREIGN = objectWith({ actor: actorNamed('a'), counter: 5, value: 'foreign' });

function replyWith(over: Partial<ForwardedReply> = {}): Buffer {
  return encodeReply({ failure: undefined, applied: true, content: undefined, object: undefined, ...over });
}

function wanted(...keys: readonly string[]): WantedKey[] {
  return keys.map((key) => ({ address: addressAt(0, 0, key), reads: true }));
}

/** Returns a disk on which a single node has written `keys`. */
async function diskWith(...keys: readonly string[]) {
  const before = await ScriptedNode.open({ nodes: 1 });
  const client = before.openClient();
  for (const key of keys) client.put(key, 'stored', EMPTY_CONTEXT);
  return before.opened.stop(before.node.hybridClock.last);
}

test('a get sees a put from the same tick while the key is still loading', async (t) => {
  const disk = await diskWith('k');
  const scripted = await ScriptedNode.open({ disk, cold: true, keyspace: { r: 1, w: 1 } });
  const client = scripted.openClient();
  client.get('k', 'before');
  client.put('k', 'one', null, 'put one');
  client.get('k', 'between');
  client.put('k', 'two', null, 'put two');
  client.get('k', 'after');
  t.deepEqual(client.ended(), []);
  await scripted.advance(20);
  t.deepEqual(client.ended(), ['before', 'put one', 'between', 'put two', 'after']);
  t.deepEqual(
    client.outcomes.filter(({ name }) => !name.startsWith('put')).map(({ values }) => values),
    [['stored'], ['one'], ['two']],
  );
});

test('operations wait for an earlier update of the same key and see it; other keys do not wait', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', FOREIGN);
  const client = scripted.openClient();
  client.modify('k', SET, 'change');
  client.get('k', 'get');
  client.put('k', 'put', null, 'put');
  client.get('other', 'other');
  await scripted.advance(0);
  const gets = scripted.peers.flatMap((peer) => peer.gets);
  t.deepEqual(
    gets.map(({ key }) => key),
    ['other'],
  );
  gets[0].replySame();
  await scripted.advance(0);
  t.deepEqual(client.ended(), ['other']);
  await scripted.answerRecords();
  t.deepEqual(client.ended(), ['other', 'change']);
  t.deepEqual(scripted.heldValues('k'), ['changed']);
  for (const peer of scripted.peers) for (const sent of peer.gets) if (!sent.isAnswered) sent.replySame();
  await scripted.advance(0);
  t.deepEqual(client.ended(), ['other', 'change', 'get']);
  t.deepEqual(client.last().values, ['changed']);
  t.deepEqual(scripted.heldValues('k'), ['put']);
});

test('a write waits for in-flight gets of its key, and later operations wait for the write', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', FOREIGN);
  const [client, other] = [scripted.openClient(), scripted.openClient()];
  client.get('k', 'first');
  client.get('k', 'second');
  client.put('k', 'v', null, 'put');
  client.get('k', 'third');
  client.put('j', 'v', null, 'put j');
  const puts = (key: string) => scripted.peers.flatMap((each) => each.puts).filter((put) => put.key === key).length;
  t.is(puts('k'), 0);
  t.is(puts('j'), 2, 'another key does not wait');
  other.put('k', 'theirs', null, 'theirs');
  t.is(puts('k'), 2, 'another client does not wait');
  const answerRead = () =>
    scripted.peers
      .flatMap(({ gets }) => gets)
      .find(({ isAnswered }) => !isAnswered)
      ?.replySame();
  answerRead();
  t.is(puts('k'), 2);
  answerRead();
  t.deepEqual(client.ended(), ['first', 'second']);
  t.is(puts('k'), 4);
  for (const put of scripted.peers.flatMap((each) => each.puts).filter(({ key }) => key === 'k')) put.reply();
  await scripted.advance(0);
  answerRead();
  t.deepEqual(client.ended(), ['first', 'second', 'put', 'third']);
  t.deepEqual(client.last().values, ['v']);
});

test('a write waits for all gets of its key and no others, in any completion order', async (t) => {
  const orders = [
    [0, 1, 2, 3],
    [3, 0, 1, 2],
    [1, 3, 0, 2],
    [0, 2, 3, 1],
  ];
  for (const order of orders) {
    const scripted = await ScriptedNode.open();
    for (const key of ['k', 'j', 'i']) scripted.hold(key, FOREIGN);
    const client = scripted.openClient();
    for (const [at, key] of ['k', 'j', 'k', 'i'].entries()) client.get(key, `${at}`);
    const getAt = (at: number) =>
      scripted.peers.flatMap(({ gets }) => gets).find(({ key, isAnswered }) => key === 'kjki'[at] && !isAnswered);
    client.put('k', 'v', null, 'put');
    const puts = () => scripted.peers.flatMap((each) => each.puts).length;
    let left = 2;
    for (const at of order) {
      t.is(puts(), left === 0 ? 2 : 0);
      getAt(at)?.replySame();
      if (at === 0 || at === 2) left--;
    }
    t.is(puts(), 2);
    t.deepEqual(client.ended(), order.map(String));
  }
});

test('an update is answered before the operations queued behind it run', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  scripted.hold('k', FOREIGN);
  const client = scripted.openClient();
  client.modify('k', SET, 'change');
  await scripted.advance(0);
  t.deepEqual(client.ended(), ['change']);

  const cold = await ScriptedNode.open({ nodes: 1, disk: await diskWith('k'), cold: true });
  const other = cold.openClient();
  for (const name of ['one', 'two', 'three']) other.modify('k', SET, name);
  other.get('k', 'four');
  await cold.advance(20);
  t.deepEqual(other.ended(), ['one', 'two', 'three', 'four']);
});

test('other clients do not wait for what one client has forwarded', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const [one, two] = [scripted.openClient(SLOT_OF_OTHERS), scripted.openClient(SLOT_OF_OTHERS)];
  one.put('k', 'v');
  two.get('k');
  t.is(scripted.peer(2).forwards.length, 2);
});

test('a forwarded operation blocks only later operations of the same client and key', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'one', null, 'put one');
  client.get('k', 'get');
  client.modify('k', SET, 'change');
  client.put('k', 'two', null, 'put two');
  client.get('other', 'other');
  const { forwards } = scripted.peer(2);
  const kinds = (): string[] =>
    forwards.map(
      ({ body }) => `${decodeRequest(body, PARTITIONS).kind} ${decodeRequest(body, PARTITIONS).address.key}`,
    );
  t.deepEqual(kinds(), ['put k', 'get other']);
  forwards[1]?.reply(replyWith());
  t.deepEqual(client.ended(), ['other']);
  forwards[0]?.reply(replyWith());
  t.deepEqual(kinds(), ['put k', 'get other', 'get k']);
  forwards[2]?.reply(replyWith({ object: FOREIGN }));
  await scripted.advance(0);
  t.deepEqual(client.last().values, ['foreign']);
  t.deepEqual(kinds().slice(3), ['modify k']);
  forwards[3]?.reply(replyWith({ applied: true, content: { kind: 'value' as const, bytes: Buffer.from('foreign') } }));
  t.like(client.last(), { applied: true, previous: 'foreign' });
  t.deepEqual(kinds().slice(4), ['put k']);
  forwards[4]?.reply(replyWith());
  t.deepEqual(client.ended(), ['other', 'put one', 'get', 'change', 'put two']);
});

function by(units: number): Update {
  return { kind: 'increment', by: { units: BigInt(units), scale: 0 }, isFloat: false };
}

test('queued increments of a key are sent as one sum, and each gets its own result', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.modify('k', by(1), 'first');
  client.modify('k', by(2), 'second');
  client.modify('k', by(3), 'third');
  client.get('k', 'get');
  client.modify('k', by(4), 'fourth');
  client.modify('k', by(-5), 'fifth');
  const { forwards } = scripted.peer(2);
  const sent = (): unknown[] =>
    forwards.map(({ body }) => {
      const request = decodeRequest(body, PARTITIONS);
      return request.kind === 'modify' && request.change.kind === 'increment' ? request.change.by.units : request.kind;
    });
  const answers: readonly [asked: unknown, reply: string][] = [
    [1n, '11'],
    [5n, '16'],
    ['get', '16'],
    [4n, '20'],
    [-5n, '15'],
  ];
  for (const [index, [expected, reply]] of answers.entries()) {
    await scripted.advance(0);
    t.deepEqual(sent().slice(index), [expected]);
    forwards[index]?.reply(replyWith({ content: { kind: 'value' as const, bytes: Buffer.from(reply) } }));
  }
  t.deepEqual(
    client.outcomes.map(({ name, previous }) => [name, previous]),
    [
      ['first', '11'],
      ['second', '13'],
      ['third', '16'],
      ['get', undefined],
      ['fourth', '20'],
      ['fifth', '15'],
    ],
  );
});

test('increments of different keys with similar address names are neither summed nor ordered', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.modify('k', by(1), 'first', 1);
  client.modify('k', by(2), 'second', 1);
  client.modify('\u0001k', by(3), 'of database 0');
  client.modify('k', by(4), 'third', 1);
  const { forwards } = scripted.peer(2);
  await scripted.advance(0);
  t.like(decodeRequest(forwards[1].body, PARTITIONS), { address: { db: 0 }, change: { by: { units: 3n } } });
  for (const sent of forwards) {
    sent.reply(replyWith({ content: { kind: 'value' as const, bytes: Buffer.from('9') } }));
    await scripted.advance(0);
  }
  t.is(client.outcomes.length, 4);
});

test('increments whose sum overflows run one by one, ahead of later operations', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  const client = scripted.openClient();
  const max = 2n ** 63n - 1n;
  client.put('k', String(max - 5n));
  scripted.openClient().modify('k', by(1), 'another client');
  // A transaction locks the key, so the increments queue up.
  let end = (): void => undefined;
  const transaction = new Promise((resolve) => {
    const run = (_within: Keys, ended: () => void): void => {
      end = ended;
    };
    client.session.transact(wanted('k'), run, resolve);
  });
  for (const units of [2, 1, 3, 1]) client.modify('k', by(units), `by ${units}`);
  client.get('k', 'get');
  await scripted.advance(0);
  end();
  await transaction;
  await scripted.advance(0);
  t.deepEqual(
    client.outcomes.slice(1).map(({ name, previous, failure }) => [name, previous ?? failure?.code]),
    [
      ['by 2', String(max - 2n)],
      ['by 1', String(max - 1n)],
      ['by 3', 'NotApplicable'],
      ['by 1', String(max)],
      ['get', undefined],
    ],
  );
  // The stored counter holds per-actor totals as well as the decimal text.
  t.true(client.last().values?.[0]?.includes(String(max)));
});

test('the same key name in two databases is queued independently', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k', 'in 0', 0);
  client.get('k', 'in 1', 1);
  t.is(scripted.peer(2).forwards.length, 2);
});

test('an update runs on the first reachable primary, which may be the local node', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient(SLOT_OF_PEER);
  client.modify('k', SET);
  await scripted.advance(0);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['forward'], []],
  );
  scripted.peer(0).forwards[0]?.reply(replyWith({ applied: false }));
  scripted.peer(0).up = false;
  client.modify('k', SET);
  await scripted.advance(0);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['forward'], ['query']],
  );
});

test('an update is forwarded only after an earlier put of its client that bypasses the leader', async (t) => {
  const before = await ScriptedNode.open({ nodes: 1 });
  before.openClient(SLOT_OF_PEER).put('k', 'stored', EMPTY_CONTEXT);
  const disk = await before.opened.stop(before.node.hybridClock.last);
  const scripted = await ScriptedNode.open({ disk, cold: true });
  const client = scripted.openClient(SLOT_OF_PEER);
  client.put('k', 'v');
  client.modify('k', SET);
  client.get('k', 'after');
  t.deepEqual(scripted.peer(0).order, []);
  await scripted.advance(10);
  t.deepEqual(scripted.peer(0).order, ['put']);
  scripted.peer(0).puts[0]?.reply();
  await scripted.advance(0);
  t.deepEqual(scripted.peer(0).order, ['put', 'forward']);
  scripted.peer(0).forwards[0]?.reply(replyWith());
  t.deepEqual(client.ended(), ['put k v', 'modify k']);
  t.is(scripted.peer(0).gets.length + scripted.peer(1).gets.length, 1);
});

test('a transaction requests a remote lock only after an earlier put of its client that bypasses the leader', async (t) => {
  const before = await ScriptedNode.open({ nodes: 1 });
  before.openClient(SLOT_OF_PEER).put('k', 'stored', EMPTY_CONTEXT);
  const disk = await before.opened.stop(before.node.hybridClock.last);
  const scripted = await ScriptedNode.open({ disk, cold: true });
  const client = scripted.openClient(SLOT_OF_PEER);
  client.put('k', 'v');
  const address = addressAt(partitionOfSlot(SLOT_OF_PEER), 0, 'k');
  client.session.transact(
    [{ address, reads: true }],
    () => undefined,
    () => undefined,
  );
  await scripted.advance(10);
  t.deepEqual(scripted.peer(0).order, ['put']);
  scripted.peer(0).puts[0]?.reply();
  await scripted.advance(0);
  t.deepEqual(scripted.peer(0).order, ['put', 'query']);
});

test('a transaction on a key with a remote leader does not wait for the local store', async (t) => {
  const scripted = await ScriptedNode.open({ disk: await diskWith('k'), cold: true });
  const address = addressAt(partitionOfSlot(SLOT_OF_PEER), 0, 'k');
  scripted.openClient(SLOT_OF_PEER).session.transact(
    [{ address, reads: true }],
    () => undefined,
    () => undefined,
  );
  await scripted.advance(0);
  t.deepEqual(scripted.peer(0).order, ['query']);
  t.is(scripted.opened.replica.stats().loads, 0);
});

test("a local put supersedes the result of the same client's earlier forwarded update", async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient(SLOT_OF_PEER);
  client.modify('k', SET);
  client.put('k', 'later', null, 'later');
  await scripted.advance(0);
  // The peer's clock is ahead, and its PUT has not reached this node yet.
  const changed = { actor: actorNamed('a'), counter: counterAt(scripted.world, 5_000), value: 'changed' };
  scripted.peer(0).forwards[0]?.reply(replyWith({ object: objectWith(changed) }));
  const { clock, siblings } = decodeObject(scripted.held('k', SLOT_OF_PEER) ?? Buffer.alloc(0));
  t.is(clock.get(changed.actor), changed.counter);
  t.deepEqual(
    siblings.map(({ value }) => value.toString()),
    ['later'],
  );
  t.true((siblings[0]?.dot.counter ?? 0) > changed.counter);
});

test('an update result with an out-of-range counter is not stored', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient(SLOT_OF_PEER);
  client.modify('k', SET);
  await scripted.advance(0);
  const counter = COUNTER_MAX + 1;
  scripted
    .peer(0)
    .forwards[0]?.reply(replyWith({ object: objectWith({ actor: actorNamed('a'), counter, value: 'x' }) }));
  t.is(client.outcomes.length, 1);
  t.is(scripted.held('k', SLOT_OF_PEER), null);
  t.is(scripted.node.counters.clock_drift_refusals, 1);
});

test('50,000 operations queued on one key drain without rescanning the queue', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const { forwards } = scripted.peer(2);
  const count = 50_000;
  let ended = 0;
  for (let i = 0; i < count; i++) {
    client.session.get(addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k'), i, (name) => {
      if (name === ended) ended++;
    });
  }
  const reply = replyWith();
  for (let i = 0; i < count; i++) forwards[i]?.reply(reply);
  t.is(ended, count);
});

test('an operation issued from a completion callback goes to the back of the queue', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const keys = (): string[] => scripted.peer(2).forwards.map(({ body }) => decodeRequest(body, PARTITIONS).kind);
  client.session.get(addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k'), undefined, () =>
    client.modify('k', SET, 'asked last'),
  );
  client.put('k', 'v', null, 'asked second');
  scripted.peer(2).forwards[0]?.reply(replyWith());
  t.deepEqual(keys(), ['get', 'put']);
  scripted.peer(2).forwards[1]?.reply(replyWith());
  await scripted.advance(0);
  t.deepEqual(keys(), ['get', 'put', 'modify']);
});

test('an abandoned session does not block other clients', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  scripted.openClient(SLOT_OF_OWN).modify('k', SET);
  await scripted.advance(0);
  // The first client is gone. Another client's update must still run.
  scripted.peer(0).gets[0]?.fail('timeout');
  scripted.peer(1).gets[0]?.fail('timeout');
  await scripted.advance(0);
  const other = scripted.openClient(SLOT_OF_OWN);
  other.modify('k', SET);
  await scripted.advance(0);
  scripted.peer(0).gets[1]?.replySame();
  await scripted.advance(0);
  t.like(other.last(), { failure: undefined, applied: false });
});

/** Opens a client whose transactions stay open until the test calls `end`. */
async function openTransactions() {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  const client = scripted.openClient();
  const started: string[] = [];
  const ends = new Map<string, () => void>();
  return {
    scripted,
    client,
    begun: started,
    turn: (name: string, ...keys: readonly string[]): Promise<unknown> =>
      new Promise((resolve) => {
        const run = (_within: Keys, end: () => void): void => {
          started.push(name);
          ends.set(name, end);
        };
        client.session.transact(wanted(...keys), run, resolve);
      }),
    end(name: string): Promise<void> {
      ends.get(name)?.();
      return scripted.advance(0);
    },
  };
}

test('a multi-key transaction waits for earlier operations and blocks later ones', async (t) => {
  const { scripted, client, begun: started, turn: transaction, end } = await openTransactions();
  const both = [transaction('first', 'a', 'b', 'a'), transaction('second', 'b', 'c')];
  client.get('b', 'get b');
  client.get('d', 'get d');
  await scripted.advance(0);
  t.deepEqual([started, client.ended()], [['first'], ['get d']]);
  await end('first');
  t.deepEqual([started, client.ended()], [['first', 'second'], ['get d']], 'they share one transaction');
  await end('second');
  await Promise.all(both);
  t.deepEqual(client.ended(), ['get d', 'get b']);
});

test('a transaction that overlaps two others waits for both', async (t) => {
  const { scripted, begun: started, turn: transaction, end } = await openTransactions();
  const first = transaction('first', 'a');
  await scripted.advance(0);
  const second = transaction('second', 'b');
  await scripted.advance(0);
  t.deepEqual(started, ['first', 'second'], 'neither waits for the other');
  const third = transaction('third', 'a', 'b');
  const fourth = transaction('fourth', 'b');
  for (const [name, ended] of [
    ['first', first],
    ['second', second],
  ] as const) {
    t.deepEqual(started, ['first', 'second']);
    await end(name);
    await ended;
  }
  await scripted.advance(0);
  t.deepEqual(started, ['first', 'second', 'third']);
  await end('third');
  await third;
  await scripted.advance(0);
  await end('fourth');
  await fourth;
});

test('a transaction waits for in-flight gets of its keys', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', FOREIGN);
  const client = scripted.openClient();
  client.get('k', 'get');
  let hasStarted = false;
  const begin = (): void => {
    hasStarted = true;
  };
  client.session.transact(wanted('k'), begin, () => undefined);
  await scripted.advance(0);
  t.false(hasStarted);
  for (const peer of scripted.peers) for (const sent of peer.gets) sent.replySame();
  t.deepEqual(client.ended(), ['get']);
  await scripted.advance(0);
  for (const peer of scripted.peers) peer.replySameToReads();
  await scripted.advance(0);
  t.true(hasStarted);
});

test('a transaction on two keys with similar address names does not deadlock', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.get('k', 'get', 1);
  const keys = [addressAt(0, 1, 'k'), addressAt(0, 0, '\u0001k')];
  let hasStarted = false;
  const begin = (): void => {
    hasStarted = true;
  };
  client.session.transact(
    keys.map((address) => ({ address, reads: false })),
    begin,
    () => undefined,
  );
  await scripted.advance(0);
  t.false(hasStarted);
  for (const peer of scripted.peers) for (const sent of peer.gets) sent.replySame();
  await scripted.advance(0);
  t.true(hasStarted);
});
