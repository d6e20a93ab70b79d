import test from 'ava';
import type { Slot } from '../../../../cluster/ring/slots.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { FRAME_BYTES_FULL, FRAME_REQUESTS_MAX } from '../../../../cluster/routing/limits.js';
import { appendUpdate } from '../../../../cluster/updates/string-operations.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { encodeObject, type ObjectBytes } from '../../../../cluster/versioning/codec.js';
import { encodeCounter, increment } from '../../../../cluster/versioning/counter.js';
import { startingAt } from '../../../../cluster/versioning/counter-fold.js';
import { siblingsOffset, siblingValue } from '../../../../cluster/versioning/encoded.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import type { FakePeer } from '../../fake-peer.js';
import { actorNamed, counterAt, RUN_AGAIN_MS, ScriptedNode, SLOT_OF_PEER } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const ELSEWHERE = actorNamed('a');
const ONE: Update = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false };

/** A counter that began at `epoch` and stands at `value` since the dot `since`. */
function counterObject(epoch: number, value: bigint, since = epoch + 1): Buffer {
  const dot = { actor: ELSEWHERE, counter: since };
  const counter = increment(startingAt({ actor: ELSEWHERE, counter: epoch }), ELSEWHERE, { units: value, scale: 0 });
  const sibling = { dot, tombstone: false, kind: COUNTER, expiryMs: 0, value: encodeCounter(counter) };
  return encodeObject({ clock: new Map([[ELSEWHERE, dot.counter]]), siblings: [sibling] });
}

function shown(object: ObjectBytes | null | undefined): string | undefined {
  return object ? siblingValue(object, siblingsOffset(object)).toString() : undefined;
}

/** A node that holds the counters `a`, `b` and `c`, each with the value 4. */
async function open(slot: Slot) {
  const scripted = await ScriptedNode.open();
  const epoch = counterAt(scripted.world, -1_000);
  const client = scripted.openClient(slot);
  for (const key of ['a', 'b', 'c']) scripted.hold(key, counterObject(epoch, 4n), slot);
  return { scripted, epoch, client };
}

function answers(client: Awaited<ReturnType<typeof open>>['client']): string[] {
  return client.outcomes.map(({ name, failure, previous }) => `${name} ${failure?.code ?? previous}`);
}

function askedOf({ forwards }: FakePeer): string[] {
  return forwards.map(({ body }) => {
    const request = decodeRequest(body, PARTITIONS);
    if (request.kind !== 'modify') return request.kind;
    return `${request.change.kind} ${request.address.key}${request.isRetry ? ' again' : ''}`;
  });
}

function replyWith(object: ObjectBytes): Buffer {
  return encodeReply({ failure: undefined, applied: true, previous: Buffer.from(shown(object) ?? ''), object });
}

test('changes of all clients with another leader are one frame, and each is answered by itself', async (t) => {
  const { scripted, epoch, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  scripted.openClient(SLOT_OF_PEER).modify('b', appendUpdate(Buffer.from('x'), 100));
  client.modify('c', ONE);
  await scripted.advance(0);
  const [lead, other] = scripted.peers;
  t.deepEqual([lead.order, other.order], [['forward'], []]);
  t.deepEqual(askedOf(lead), ['increment a', 'operate b', 'increment c']);
  lead.forwards[0].reply(replyWith(counterObject(epoch, 6n, epoch + 9)));
  lead.forwards[2].reply(replyWith(counterObject(epoch, 8n, epoch + 9)));
  // They do not wait for the reply that is missing.
  await scripted.advance(0);
  t.deepEqual(answers(client), ['modify a 6', 'modify c 8']);
  t.deepEqual([lead.order, other.order], [['forward'], []]);
  t.is(shown(scripted.held('c', SLOT_OF_PEER)), '8');
});

test('of two results of one key the later one is written, in whatever order they come', async (t) => {
  const { scripted, epoch, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  scripted.openClient(SLOT_OF_PEER).modify('a', ONE);
  await scripted.advance(0);
  const [first, second] = scripted.peer(0).forwards;
  second.reply(replyWith(counterObject(epoch, 6n, epoch + 10)));
  first.reply(replyWith(counterObject(epoch, 5n, epoch + 9)));
  t.deepEqual(answers(client), ['modify a 5']);
  t.is(shown(scripted.held('a', SLOT_OF_PEER)), '6');
});

test('if the lead goes away, the next one is told that they may have run, once the first can not begin any more', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  const [lead, other] = scripted.peers;
  lead.up = false;
  for (const sent of lead.forwards) sent.fail('unreachable');
  await scripted.advance(1);
  t.deepEqual(other.order, []);
  await scripted.advance(RUN_AGAIN_MS);
  for (const get of other.gets) get.reply(undefined);
  await scripted.advance(0);
  t.deepEqual(answers(client), ['modify a OutcomeUnknown', 'modify b OutcomeUnknown']);
  t.is(shown(scripted.held('a', SLOT_OF_PEER)), '4');
  t.is(scripted.node.writes.bytes, 0);
});

test('only what the lead has declined of a frame is asked for once more', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  scripted.peer(0).forwards[1].fail('refused');
  await scripted.advance(RUN_AGAIN_MS);
  t.deepEqual(askedOf(scripted.peer(0)), ['increment a', 'increment b', 'increment b']);
});

test('what a frame has no room for is in the next, and a long change travels alone', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  const lead = scripted.peer(0);
  client.modify('long', appendUpdate(Buffer.alloc(FRAME_BYTES_FULL), 2 * FRAME_BYTES_FULL));
  t.is(lead.order.length, 1);
  for (let at = 0; at <= FRAME_REQUESTS_MAX; at++) client.modify(`key ${at}`, ONE);
  await scripted.advance(0);
  t.is(lead.order.length, 3);
  t.is(lead.forwards.length, FRAME_REQUESTS_MAX + 2);
});
