import test from 'ava';
import { FieldWriter } from '../../../../cluster/bytes/byte-fields.js';
import { readU64 } from '../../../../cluster/bytes/words.js';
import { PUT_LEADER_INELIGIBLE, PUT_STORED } from '../../../../cluster/quorum/put-status.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import {
  appendRequest,
  decodeReply,
  encodeRequest,
  type ForwardedRequest,
} from '../../../../cluster/routing/forward-message.js';
import { keyCountHandler } from '../../../../cluster/services/scan/key-count.js';
import { BUFFER, FSYNC, LOG } from '../../../../cluster/storage/replica/replica.js';
import { bitfieldUpdate } from '../../../../cluster/updates/bitfield.js';
import { appendUpdate, setBitUpdate, setRangeUpdate } from '../../../../cluster/updates/string-operations.js';
import { highestCounter, versionFingerprint } from '../../../../cluster/versioning/encoded.js';
import { COUNTER_MAX } from '../../../../cluster/versioning/hybrid-clock.js';
import { encodeStamp } from '../../../../cluster/wire/forward-stamp.js';
import { KEY_BYTES_MAX, LOG_LINES_MAX } from '../../../../cluster/wire/limits.js';
import type { Inbound } from '../../../../cluster/wire/peer-service.js';
import { QUERY_KIND, Queries } from '../../../../cluster/wire/queries.js';
import { addressAt } from '../../address-at.js';
import type { FakeLeaders } from '../../fake-leaders.js';
import { valuesOf } from '../../fake-peer.js';
import {
  actorNamed,
  counterAt,
  FORWARD_WITHIN_MS,
  objectWith,
  partitionOfSlot,
  RETRY_AFTER_MS,
  ScriptedNode,
  type ScriptedOptions,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  VALUE_BYTES_MAX,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const PARTITION = partitionOfSlot(SLOT_OF_OWN);
const OLD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });
const NEW = objectWith({ actor: actorNamed('a'), counter: 9, value: 'new' });

/** A fake inbound link that records the replies. */
class Replies implements Inbound {
  readonly puts: [number, number][] = [];
  readonly gets: [number, boolean, string[]][] = [];
  readonly forwards: [number, Buffer][] = [];
  readonly declined: number[] = [];
  readonly remoteAddress = 'there:1';

  constructor(readonly peerId = 'f'.repeat(40) as NodeId) {}

  replyPut(requestId: number, status: number): void {
    this.puts.push([requestId, status]);
  }

  replyGet(requestId: number, same: boolean, object: Buffer | undefined, objectLength: number): void {
    this.gets.push([requestId, same, valuesOf(object?.subarray(0, objectLength))]);
  }

  replyForward(requestId: number, body: Buffer): void {
    this.forwards.push([requestId, Buffer.from(body)]);
  }

  decline(requestId: number): void {
    this.declined.push(requestId);
  }
}

/** Encodes a forwarded request as a peer would send it at time `sentUs`. */
function stamped(request: ForwardedRequest, sentUs = 0): Buffer {
  return Buffer.concat([
    encodeStamp({ process: 7, sentUs, withinMs: FORWARD_WITHIN_MS }),
    encodeRequest(request, PARTITIONS),
  ]);
}

async function open(options: ScriptedOptions = {}) {
  const scripted = await ScriptedNode.open(options);
  const queries = new Queries();
  queries.on(QUERY_KIND.countKeys, keyCountHandler(scripted.node.replica));
  return { scripted, requests: scripted.core.serve(queries), replies: new Replies() };
}

/** Passes `use` a copy of `bytes` that is overwritten after the call, like a receive buffer. */
function transient<T>(bytes: Buffer, use: (slice: Buffer) => T): T {
  const slice = Buffer.from(bytes);
  const result = use(slice);
  slice.fill(0xee);
  return result;
}

test('a put is merged, and acknowledged once it reaches the requested durability', async (t) => {
  const { scripted, requests, replies } = await open();
  transient(OLD, (object) => requests.put(replies, 1, addressAt(PARTITION, 0, 'k'), BUFFER, object));
  t.deepEqual(replies.puts, [[1, 0]]);
  t.deepEqual(scripted.heldValues('k'), ['old']);
  transient(NEW, (object) => requests.put(replies, 2, addressAt(PARTITION, 0, 'k'), LOG, object));
  t.is(replies.puts.length, 1);
  await scripted.advance(5);
  t.deepEqual(replies.puts[1], [2, 0]);
  t.deepEqual(scripted.heldValues('k'), ['new']);
  transient(OLD, (object) => requests.put(replies, 3, addressAt(PARTITION, 0, 'k'), LOG, object));
  t.deepEqual(replies.puts[2], [3, 0]);
  t.deepEqual(scripted.heldValues('k'), ['new']);
});

test('writes from an ineligible leader are rejected', async (t) => {
  const { scripted, requests, replies } = await open();
  t.false(requests.rejectsLeader(replies, 1));
  (scripted.node.leaders as FakeLeaders).ineligible.add(replies.peerId);
  t.true(requests.rejectsLeader(replies, 2));
  t.deepEqual(replies.puts, [[2, PUT_LEADER_INELIGIBLE]]);
});

test('a hinted put is acknowledged once both object and hint reach the requested durability', async (t) => {
  const { scripted, requests, replies } = await open();
  const target = scripted.peer(1).id;
  transient(OLD, (object) => requests.putHinted(replies, 1, target, addressAt(PARTITION, 0, 'k'), BUFFER, object));
  t.deepEqual(replies.puts, [[1, 0]]);
  transient(NEW, (object) => requests.putHinted(replies, 2, target, addressAt(PARTITION, 0, 'k'), LOG, object));
  await scripted.advance(10);
  t.is(replies.puts.length, 1, 'the hint is not stored yet');
  scripted.hints.waiters[0]?.stored(undefined);
  t.deepEqual(replies.puts[1], [2, 0]);
  transient(NEW, (object) => requests.putHinted(replies, 3, target, addressAt(PARTITION, 0, 'k'), FSYNC, object));
  scripted.hints.waiters[1]?.stored({ code: 'StoreFailed', reason: 'disk full' });
  await scripted.advance(10);
  t.is(replies.puts[2]?.[0], 3);
  t.not(replies.puts[2]?.[1], 0);
  t.deepEqual(scripted.hints.kept, [`${target} 0 k 0`, `${target} 0 k 1`, `${target} 0 k 2`]);
  t.deepEqual(scripted.heldValues('k'), ['new']);
});

test('a batch of objects is merged atomically and acknowledged once', async (t) => {
  const { scripted, requests, replies } = await open();
  const addresses = ['a', 'b'].map((key) => addressAt(PARTITION, 0, key));
  const target = '1'.repeat(40) as NodeId;
  transient(NEW, (slice) =>
    requests.putTogether(replies, 1, undefined, { addresses, objects: [slice, slice], isAtomic: true }, BUFFER),
  );
  t.deepEqual(replies.puts, [[1, PUT_STORED]]);
  t.deepEqual([scripted.heldValues('a'), scripted.heldValues('b')], [['new'], ['new']]);
  transient(NEW, (slice) =>
    requests.putTogether(replies, 2, target, { addresses, objects: [slice, slice], isAtomic: true }, LOG),
  );
  await scripted.advance(5);
  t.is(replies.puts.length, 1, 'the hints are not durable yet');
  t.deepEqual(
    scripted.hints.kept,
    ['a', 'b'].map((key) => `${target} 0 ${key} ${LOG}`),
  );
  for (const waiter of scripted.hints.waiters) waiter.stored(undefined);
  t.deepEqual(replies.puts.slice(1), [[2, PUT_STORED]]);
});

test('a batch is rejected entirely if one object has an out-of-range counter', async (t) => {
  const { scripted, requests, replies } = await open();
  const future = objectWith({ actor: actorNamed('a'), counter: COUNTER_MAX + 1, value: 'future' });
  const addresses = ['a', 'b'].map((key) => addressAt(PARTITION, 0, key));
  requests.putTogether(replies, 1, undefined, { addresses, objects: [NEW, future], isAtomic: true }, BUFFER);
  t.is(replies.puts.length, 1);
  t.not(replies.puts[0]?.[1], PUT_STORED);
  t.deepEqual([scripted.held('a'), scripted.held('b')], [null, null]);
});

test('a batch waits until all its keys are loaded', async (t) => {
  const before = await ScriptedNode.open({ nodes: 1 });
  before.openClient().put('b', 'stored');
  const disk = await before.opened.stop(before.node.hybridClock.last);
  const { scripted, requests, replies } = await open({ disk, cold: true });
  const addresses = ['a', 'b'].map((key) => addressAt(PARTITION, 0, key));
  transient(NEW, (slice) =>
    requests.putTogether(replies, 1, undefined, { addresses, objects: [slice, slice], isAtomic: true }, BUFFER),
  );
  t.deepEqual(replies.puts, []);
  await scripted.advance(20);
  t.deepEqual(replies.puts, [[1, PUT_STORED]]);
  t.deepEqual(scripted.heldValues('a'), ['new']);
  t.deepEqual(scripted.heldValues('b').toSorted(), ['new', 'stored']);
});

test('a put to an uncached key waits for the load', async (t) => {
  const before = await ScriptedNode.open();
  before.hold('k', NEW);
  const disk = await before.opened.stop();
  const { scripted, requests, replies } = await open({ disk, cold: true });
  transient(OLD, (object) => requests.put(replies, 1, addressAt(PARTITION, 0, 'k'), BUFFER, object));
  requests.get(replies, 2, addressAt(PARTITION, 0, 'k'), 0);
  t.deepEqual(replies.puts, []);
  await scripted.advance(10);
  t.deepEqual(replies.puts, [[1, 0]]);
  t.deepEqual(replies.gets, [[2, false, ['new']]]);
});

test('a failed store and an overloaded store return different statuses', async (t) => {
  const failing = await open();
  failing.scripted.opened.store.failWrites = 'disk full';
  transient(OLD, (object) => failing.requests.put(failing.replies, 1, addressAt(PARTITION, 0, 'k'), LOG, object));
  await failing.scripted.advance(5);
  const [, failed] = failing.replies.puts[0] ?? [];
  t.true(failed !== undefined && failed !== 0);

  const full = await open({ memoryBytesMax: 10_000 });
  full.scripted.opened.store.failWrites = 'disk full';
  full.scripted.hold('big', objectWith({ actor: actorNamed('a'), counter: 5, value: 'x'.repeat(12_000) }));
  transient(OLD, (object) => full.requests.put(full.replies, 1, addressAt(PARTITION, 0, 'k'), BUFFER, object));
  await full.scripted.advance(1);
  const [, overloaded] = full.replies.puts[0] ?? [];
  t.true(overloaded !== undefined && overloaded !== 0 && overloaded !== failed);
});

test('an out-of-range counter is rejected, leaves the clock alone and is logged with rate limiting', async (t) => {
  const { scripted, requests, replies } = await open();
  const counter = COUNTER_MAX + 1;
  const future = objectWith({ actor: actorNamed('a'), counter, value: 'x' });
  for (let id = 1; id <= 3; id++) requests.put(replies, id, addressAt(PARTITION, 0, 'k'), BUFFER, future);
  t.true(replies.puts.every(([, status]) => status !== 0));
  t.is(replies.puts.length, 3);
  t.is(scripted.held('k'), null);
  t.is(scripted.node.counters.clock_drift_refusals, 3);
  t.is(scripted.world.log.errors().length, 1);
  t.true(scripted.node.hybridClock.next() <= counterAt(scripted.world, 1_000));
  await scripted.advance(900);
  requests.put(replies, 4, addressAt(PARTITION, 0, 'k'), BUFFER, future);
  t.is(scripted.world.log.errors().length, 1);
});

test('an accepted put advances the hybrid clock of the replica', async (t) => {
  const { scripted, requests, replies } = await open();
  const counter = counterAt(scripted.world, 365 * 86_400_000);
  const ahead = objectWith({ actor: actorNamed('a'), counter, value: 'x' });
  requests.put(replies, 1, addressAt(PARTITION, 0, 'k'), BUFFER, ahead);
  t.true(scripted.node.hybridClock.next() > counter);
});

test('a replica get replies same, different or absent', async (t) => {
  const { scripted, requests, replies } = await open();
  scripted.hold('k', NEW);
  requests.get(replies, 1, addressAt(PARTITION, 0, 'k'), versionFingerprint(NEW));
  requests.get(replies, 2, addressAt(PARTITION, 0, 'k'), versionFingerprint(OLD));
  requests.get(replies, 3, addressAt(PARTITION, 0, 'k'), 0);
  requests.get(replies, 4, addressAt(PARTITION, 0, 'absent'), 0);
  requests.get(replies, 5, addressAt(PARTITION, 0, 'absent'), versionFingerprint(OLD));
  t.deepEqual(replies.gets, [
    [1, true, []],
    [2, false, ['new']],
    [3, false, ['new']],
    [4, true, []],
    [5, false, []],
  ]);
});

test('a get is declined while the replica does not serve the partition', async (t) => {
  const { scripted, requests, replies } = await open();
  scripted.hold('k', OLD);
  scripted.node.replica.setServes(PARTITION, false);
  requests.get(replies, 1, addressAt(PARTITION, 0, 'k'), 0);
  t.deepEqual(replies.declined, [1]);
  scripted.node.replica.setServes(PARTITION, true);
  requests.get(replies, 2, addressAt(PARTITION, 0, 'k'), 0);
  t.deepEqual(replies.gets, [[2, false, ['old']]]);
});

test('a get is declined if the store read fails', async (t) => {
  const { scripted, requests, replies } = await open({ cold: true });
  scripted.opened.store.failReads = 'bad block';
  requests.get(replies, 1, addressAt(PARTITION, 0, 'k'), 0);
  await scripted.advance(5);
  t.deepEqual(replies.declined, [1]);
  t.deepEqual(replies.gets, []);
});

const KEYED = { address: addressAt(PARTITION, 0, 'k') } as const;
const PUT: ForwardedRequest = {
  ...KEYED,
  kind: 'put',
  context: undefined,
  written: { tombstone: false, expiryMs: 0, value: Buffer.from('forwarded') },
  acceptedAt: 0,
};

function replyOf(replies: Replies, index: number) {
  const [id, body] = replies.forwards[index] ?? [0, Buffer.alloc(0)];
  return { id, ...decodeReply(body) };
}

test('a forwarded request is coordinated locally and answered on completion', async (t) => {
  const { scripted, requests, replies } = await open();
  transient(stamped(PUT), (body) => requests.forward(replies, 1, body));
  t.deepEqual(replies.forwards, []);
  scripted.peer(0).puts[0]?.reply();
  t.like(replyOf(replies, 0), { id: 1, failure: undefined, applied: true });
  t.deepEqual(valuesOf(replyOf(replies, 0).object), ['forwarded']);
  t.deepEqual(scripted.heldValues('k'), ['forwarded']);

  transient(stamped({ ...KEYED, kind: 'get' }), (body) => requests.forward(replies, 2, body));
  for (const peer of scripted.peers) peer.gets[0]?.replySame();
  t.like(replyOf(replies, 1), { id: 2, failure: undefined });
  t.deepEqual(valuesOf(replyOf(replies, 1).object), ['forwarded']);

  const change = { kind: 'delete', context: undefined } as const;
  transient(stamped({ ...KEYED, kind: 'modify', change, acceptedAt: 0, isRetry: false }), (body) =>
    requests.forward(replies, 3, body),
  );
  await scripted.advance(0);
  await scripted.answerRecords();
  t.like(replyOf(replies, 2), { id: 3, failure: undefined, applied: true, content: undefined });
  t.is(scripted.node.counters.forwarded_here, 3);
});

test('a forwarded write gets a counter above its acceptedAt, unless that is out of range', async (t) => {
  const change = { kind: 'set', condition: 'always', keepExpiry: false, expiryMs: 0, value: Buffer.from('v') } as const;
  const options = { returnsPrevious: false, context: undefined } as const;
  for (const request of [
    PUT,
    { ...KEYED, kind: 'modify', isRetry: false, change: { ...change, ...options } } as const,
  ]) {
    for (const isPossible of [true, false]) {
      const { scripted, requests, replies } = await open();
      const acceptedAt = isPossible ? counterAt(scripted.world, 365 * 86_400_000) : COUNTER_MAX + 1;
      transient(stamped({ ...request, acceptedAt }), (body) => requests.forward(replies, 1, body));
      await scripted.advance(0);
      await scripted.answerRecords();
      const held = scripted.held('k');
      t.true(held !== null && held !== undefined, request.kind);
      t.is(held && highestCounter(held) > acceptedAt, isPossible, request.kind);
    }
  }
});

test('a forwarded write that arrives after its deadline is declined, but a read still runs', async (t) => {
  const { scripted, requests, replies } = await open();
  const change = { kind: 'delete', context: undefined } as const;
  const operations = (sentUs: number): Buffer[] =>
    [
      PUT,
      { ...KEYED, kind: 'modify', change, acceptedAt: 0, isRetry: false } as const,
      { ...KEYED, kind: 'get' } as const,
    ].map((request) => stamped(request, sentUs));
  for (const [at, body] of operations(scripted.world.clock.monotonicUs()).entries())
    requests.forward(replies, at, body);
  t.deepEqual(replies.declined, []);
  const sentUs = scripted.world.clock.monotonicUs();
  await scripted.advance(RETRY_AFTER_MS);
  for (const [at, body] of operations(sentUs).entries()) requests.forward(replies, at, body);
  t.deepEqual(replies.declined, [0, 1]);
  t.is(scripted.node.counters.late_forwards, 2);
});

test('a forwarded write does not run if its deadline passes while the key is loading', async (t) => {
  const { scripted, requests, replies } = await open({ cold: true, storeLatencyMs: FORWARD_WITHIN_MS + 10 });
  requests.forward(replies, 1, stamped(PUT, scripted.world.clock.monotonicUs()));
  await scripted.advance(FORWARD_WITHIN_MS * 4);
  t.deepEqual(
    replies.forwards.map(([, body]) => decodeReply(body).failure),
    [{ code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false }],
  );
});

test('a malformed forwarded request is declined and logged', async (t) => {
  const { scripted, requests, replies } = await open();
  for (const body of [Buffer.alloc(0), Buffer.from([99]), stamped(PUT).subarray(0, 9), stamped(PUT).subarray(0, 20)]) {
    transient(body, (slice) => requests.forward(replies, 1, slice));
  }
  t.deepEqual(replies.declined, [1, 1, 1, 1]);
  t.deepEqual(replies.forwards, []);
  const warnings = scripted.world.log.lines.filter(({ level }) => level === 'warn');
  const reasons = warnings.map(({ fields }) => fields.reason);
  t.deepEqual(reasons, ['the request has no stamp', 'a field is truncated']);
  t.is(scripted.node.counters.forwarded_here, 0);
});

test('with sloppy quorum, a fallback that reaches no primary coordinates forwarded requests', async (t) => {
  for (const sloppy of [true, false]) {
    const { scripted, requests, replies } = await open({ nodes: 4, keyspace: { w: 1, sloppy } });
    for (const peer of scripted.peers) peer.up = false;
    requests.forward(replies, 1, stamped({ ...PUT, address: addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k') }));
    t.deepEqual(scripted.heldValues('k', SLOT_OF_OTHERS), sloppy ? ['forwarded'] : []);
    t.deepEqual(replies.declined, sloppy ? [] : [1]);
    if (sloppy) t.like(replyOf(replies, 0), { id: 1, failure: undefined });
  }
});

test('a non-primary declines a forwarded request instead of forwarding it again', async (t) => {
  const { scripted, requests, replies } = await open({ nodes: 4 });
  requests.forward(replies, 1, stamped({ ...PUT, address: addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k') }));
  t.deepEqual(replies.declined, [1]);
  t.deepEqual(replies.forwards, []);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [[], [], []],
  );
});

test('a query is answered from the local replica', async (t) => {
  const { scripted, requests, replies } = await open();
  scripted.hold('k', OLD);
  transient(Buffer.from([1, 0, 0b1111]), (body) => requests.query(replies, 7, body));
  const [id, body] = replies.forwards[0] ?? [0, Buffer.alloc(8)];
  t.is(id, 7);
  t.is(readU64(body, 0), 1);
});

const STEP = { kind: 'set', signed: false, bits: 8, value: 0n, overflow: 'wrap' } as const;

test('requests too large to replicate are declined without flooding the log', async (t) => {
  const { scripted, requests, replies } = await open();
  const isRetry = false;
  const tooLong: ForwardedRequest[] = [
    { address: addressAt(PARTITION, 0, 'k'.repeat(KEY_BYTES_MAX + 1)), kind: 'get' },
    {
      ...KEYED,
      kind: 'put',
      context: undefined,
      written: { tombstone: false, expiryMs: 0, value: Buffer.alloc(VALUE_BYTES_MAX + 1) },
      acceptedAt: 0,
    },
    ...[
      setRangeUpdate(VALUE_BYTES_MAX, Buffer.of(1)),
      setBitUpdate(VALUE_BYTES_MAX * 8, 1),
      appendUpdate(Buffer.of(1), VALUE_BYTES_MAX + 1),
      bitfieldUpdate([{ ...STEP, offset: VALUE_BYTES_MAX * 8 }]),
    ].map((change) => ({ ...KEYED, kind: 'modify', acceptedAt: 0, isRetry, change }) as const),
  ];
  for (let id = 0; id < 100; id++) {
    for (const request of tooLong) requests.forward(replies, id, stamped(request));
    requests.forward(replies, id, Buffer.concat([stamped(PUT), Buffer.of(id)]));
    requests.forward(replies, id, Buffer.of(id));
  }
  t.is(replies.declined.length, 100 * (tooLong.length + 2));
  t.deepEqual(replies.forwards, []);
  t.is(scripted.heldValues('k').length, 0);
  t.true(scripted.world.log.lines.length <= LOG_LINES_MAX);
});

/** A frame that adds 2 to each key. */
function increments(...keys: readonly string[]): Buffer {
  const writer = new FieldWriter().raw(encodeStamp({ process: 7, sentUs: 0, withinMs: FORWARD_WITHIN_MS }));
  for (const key of keys) {
    const change = { kind: 'increment', by: { units: 2n, scale: 0 }, isFloat: false } as const;
    const address = addressAt(PARTITION, 0, key);
    appendRequest(writer, { kind: 'modify', address, change, acceptedAt: 1, isRetry: false }, PARTITIONS);
  }
  return writer.finish();
}

function sumsIn({ forwards }: Replies): string[] {
  return forwards.map(([id, body]) => `${id}: ${decodeReply(body).content?.bytes}`);
}

test('the requests of a frame are answered separately, and none waits for the lock of another key', async (t) => {
  const { scripted, requests } = await open({ readsQuorum: true });
  const replies = new Replies(scripted.peer(0).id);
  const { name } = addressAt(PARTITION, 0, 'busy');
  const { table } = scripted.core.routing;
  const replyToAll = async (): Promise<void> => {
    for (let round = 0; round < 4; round++) {
      for (const peer of scripted.peers) peer.replySameToReads();
      await scripted.answerRecords();
    }
  };
  t.true(table.tryLock(name));
  transient(increments('a', 'busy', 'b', 'a'), (body) => requests.forwardTogether(replies, 1, 4, body));
  await replyToAll();
  t.deepEqual(sumsIn(replies).sort(), ['1: 2', '3: 2', '4: 4']);
  t.is(scripted.held('busy'), null);
  table.unlock(name);
  await replyToAll();
  t.deepEqual(sumsIn(replies).slice(3), ['2: 2']);
});

test('every request in a truncated frame is declined without running', async (t) => {
  const frame = increments('a', 'b');
  const { scripted, requests } = await open();
  for (let length = 0; length < frame.length; length++) {
    const replies = new Replies(scripted.peer(0).id);
    requests.forwardTogether(replies, 1, 2, frame.subarray(0, length));
    t.deepEqual(replies.declined, [1, 2]);
  }
  t.is(scripted.held('a'), null);
});
