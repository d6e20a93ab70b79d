import test from 'ava';
import type { HashSlot } from '../../../../cluster/ring/slots.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { FRAME_BYTES_FULL, FRAME_REQUESTS_MAX } from '../../../../cluster/routing/limits.js';
import { appendUpdate } from '../../../../cluster/updates/string-operations.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { encodeObject, type ObjectBytes } from '../../../../cluster/versioning/codec.js';
import { siblingsOffset, siblingValue } from '../../../../cluster/versioning/encoded.js';
import { encodeCounter } from '../../../../cluster/versioning/format-10/counter.js';
import { startingAt } from '../../../../cluster/versioning/format-10/counter-fold.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import type { FakePeer } from '../../fake-peer.js';
import { actorNamed, counterAt, RETRY_AFTER_MS, ScriptedNode, SLOT_OF_PEER } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';
import { increment } from '../versioning/format-10-writers.js';

const REMOTE_ACTOR = actorNamed('a');
const ONE: Update = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false };

/** Encodes a counter created at `epoch`, with value `value` and dot counter `since`. */
function counterObject(epoch: number, value: bigint, since = epoch + 1): Buffer {
  const dot = { actor: REMOTE_ACTOR, counter: since };
  const counter = increment(startingAt({ actor: REMOTE_ACTOR, counter: epoch }), REMOTE_ACTOR, {
    units: value,
    scale: 0,
  });
  const sibling = { dot, tombstone: false, kind: COUNTER, expiryMs: 0, value: encodeCounter(counter) };
  return encodeObject({ clock: new Map([[REMOTE_ACTOR, dot.counter]]), siblings: [sibling] });
}

function visibleValue(object: ObjectBytes | null | undefined): string | undefined {
  return object ? siblingValue(object, siblingsOffset(object)).toString() : undefined;
}

/** A node that holds the counters `a`, `b` and `c`, each with the value 4. */
async function open(slot: HashSlot) {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const epoch = counterAt(scripted.world, -1_000);
  const client = scripted.openClient(slot);
  for (const key of ['a', 'b', 'c']) scripted.hold(key, counterObject(epoch, 4n), slot);
  return { scripted, epoch, client };
}

function repliesOf(client: Awaited<ReturnType<typeof open>>['client']): string[] {
  return client.outcomes.map(({ name, failure, previous }) => `${name} ${failure?.code ?? previous}`);
}

function requestsTo({ forwards }: FakePeer): string[] {
  return forwards.map(({ body }) => {
    const request = decodeRequest(body, PARTITIONS);
    if (request.kind !== 'modify') return request.kind;
    return `${request.change.kind} ${request.address.key}${request.isRetry ? ' again' : ''}`;
  });
}

function replyWith(object: ObjectBytes): Buffer {
  return encodeReply({
    failure: undefined,
    applied: true,
    content: { kind: 'value' as const, bytes: Buffer.from(visibleValue(object) ?? '') },
    object,
  });
}

test('updates from all clients to one leader share a frame and are answered separately', async (t) => {
  const { scripted, epoch, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  scripted.openClient(SLOT_OF_PEER).modify('b', appendUpdate(Buffer.from('x'), 100));
  client.modify('c', ONE);
  await scripted.advance(0);
  const [leader, other] = scripted.peers;
  t.deepEqual([leader.order, other.order], [['forward'], []]);
  t.deepEqual(requestsTo(leader), ['increment a', 'operate b', 'increment c']);
  leader.forwards[0].reply(replyWith(counterObject(epoch, 6n, epoch + 9)));
  leader.forwards[2].reply(replyWith(counterObject(epoch, 8n, epoch + 9)));
  // Updates a and c complete without the reply for b.
  await scripted.advance(0);
  t.deepEqual(repliesOf(client), ['modify a 6', 'modify c 8']);
  t.deepEqual([leader.order, other.order], [['forward'], []]);
  t.is(visibleValue(scripted.held('c', SLOT_OF_PEER)), '8');
});

test('the newer of two results for a key is stored, even if they arrive out of order', async (t) => {
  const { scripted, epoch, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  scripted.openClient(SLOT_OF_PEER).modify('a', ONE);
  await scripted.advance(0);
  const [first, second] = scripted.peer(0).forwards;
  second.reply(replyWith(counterObject(epoch, 6n, epoch + 10)));
  first.reply(replyWith(counterObject(epoch, 5n, epoch + 9)));
  t.deepEqual(repliesOf(client), ['modify a 5']);
  t.is(visibleValue(scripted.held('a', SLOT_OF_PEER)), '6');
});

test('if the leader goes down, updates move to the next leader as retries after the start deadline', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  const [leader, other] = scripted.peers;
  leader.up = false;
  for (const sent of leader.forwards) sent.fail('unreachable');
  await scripted.loseReceipts();
  await scripted.advance(1);
  t.deepEqual(other.order, ['query', 'query'], 'only for the receipts');
  await scripted.advance(RETRY_AFTER_MS);
  other.replySameToReads();
  await scripted.advance(0);
  t.deepEqual(repliesOf(client), ['modify a OutcomeUnknown', 'modify b OutcomeUnknown']);
  t.is(visibleValue(scripted.held('a', SLOT_OF_PEER)), '4');
  t.is(scripted.node.writes.bytes, 0);
});

test('only the declined requests of a frame are resent', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  scripted.peer(0).forwards[1].fail('refused');
  await scripted.advance(RETRY_AFTER_MS);
  t.deepEqual(requestsTo(scripted.peer(0)), ['increment a', 'increment b', 'increment b']);
});

test('a full frame overflows into the next, and a large update is sent alone', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  const leader = scripted.peer(0);
  client.modify('long', appendUpdate(Buffer.alloc(FRAME_BYTES_FULL), 2 * FRAME_BYTES_FULL));
  t.is(leader.order.length, 1);
  for (let at = 0; at <= FRAME_REQUESTS_MAX; at++) client.modify(`key ${at}`, ONE);
  await scripted.advance(0);
  t.is(leader.order.length, 3);
  t.is(leader.forwards.length, FRAME_REQUESTS_MAX + 2);
});
