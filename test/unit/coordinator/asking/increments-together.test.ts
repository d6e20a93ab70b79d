import test from 'ava';
import {
  decodeAnswers,
  encodeIncrements,
  IncrementAnswers,
  IncrementReader,
  type IncrementRow,
} from '../../../../cluster/coordinator/asking/increment-rows.js';
import type { Change } from '../../../../cluster/coordinator/changes/change.js';
import { incrementForAsker } from '../../../../cluster/coordinator/leading/increment-for-asker.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Slot } from '../../../../cluster/ring/slots.js';
import { encodeObject, type ObjectBytes } from '../../../../cluster/version/codec.js';
import { encodeCounter, increment } from '../../../../cluster/version/counter.js';
import { startingAt } from '../../../../cluster/version/counter-fold.js';
import { siblingsOffset, siblingValue } from '../../../../cluster/version/encoded.js';
import { COUNTER } from '../../../../cluster/version/kinds.js';
import { MalformedFields } from '../../../../cluster/wire/byte-fields.js';
import { addressAt } from '../../address-at.js';
import { PARTITIONS } from '../../replica/opened-replica.js';
import {
  actorNamed,
  counterAt,
  partitionOfSlot,
  RUN_AGAIN_MS,
  ScriptedNode,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
} from '../scripted-node.js';

const ELSEWHERE = actorNamed('a');
const ONE: Change = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false };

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

/** A node that holds the counters `a`, `b` and `c`, which stand at 5, and has added to each of them before. */
async function open(slot: Slot = SLOT_OF_OWN) {
  const scripted = await ScriptedNode.open();
  const epoch = counterAt(scripted.world, -1_000);
  const client = scripted.openClient(slot);
  for (const key of ['a', 'b', 'c']) scripted.hold(key, counterObject(epoch, 4n), slot);
  if (slot === SLOT_OF_OWN) {
    for (const key of ['a', 'b', 'c']) client.modify(key, ONE);
    for (const peer of scripted.peers) for (const put of peer.puts) put.reply();
  }
  for (const peer of scripted.peers) {
    peer.gathering = true;
    peer.order.length = 0;
    peer.gets.length = 0;
  }
  client.outcomes.length = 0;
  return { scripted, epoch, client };
}

function answers(client: Awaited<ReturnType<typeof open>>['client']): string[] {
  return client.outcomes.map(({ name, failure, previous }) => `${name} ${failure?.code ?? previous}`);
}

test('increments of one turn at their lead are one question and one write, and are answered when both are', async (t) => {
  const { scripted, client } = await open();
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['query', 'together'], ['together']],
  );
  scripted.peer(1).groups[0]?.reply();
  t.deepEqual(answers(client), []);
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 1));
  t.deepEqual(answers(client), ['modify a 6', 'modify b 6']);
  t.is(shown(scripted.held('a')), '6');
});

test('an increment of which the other replica had another version reads the replicas, and is made anew', async (t) => {
  const { scripted, epoch, client } = await open();
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  for (const peer of scripted.peers) peer.groups[0]?.reply();
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 0));
  t.deepEqual(answers(client), ['modify a 6']);
  const [get] = scripted.peers.flatMap(({ gets }) => gets);
  t.is(get?.key, 'b');
  // Written since by somebody who had seen neither.
  get?.reply(counterObject(epoch + 500, 70n, counterAt(scripted.world, 5)));
  for (const peer of scripted.peers) for (const put of peer.puts) if (!put.isAnswered) put.reply();
  t.is(client.outcomes.length, 2);
  t.is(client.last().failure, undefined);
});

test('while an increment may be taken back the next change of its key waits', async (t) => {
  const { scripted, client } = await open();
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  const next = scripted.openClient();
  next.modify('a', ONE);
  await scripted.advance(0);
  for (const peer of scripted.peers) peer.groups[0]?.reply();
  t.is(shown(scripted.held('a')), '6');
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 1));
  await scripted.advance(0);
  t.is(shown(scripted.held('a')), '7');
});

test('increments with another lead are one request, and what comes of them is one write to the others', async (t) => {
  const { scripted, epoch, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  client.modify('c', ONE);
  await scripted.advance(0);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['forward'], []],
  );
  const reader = new IncrementReader(scripted.peer(0).forwards[0]?.body ?? Buffer.alloc(0), PARTITIONS);
  const asked: string[] = [];
  while (reader.next()) asked.push(`${reader.address.key} ${reader.by}`);
  t.deepEqual(asked, ['a 1', 'b 1', 'c 1']);

  const said = new IncrementAnswers(100);
  said.add(counterObject(epoch, 6n, epoch + 9));
  said.add(undefined);
  said.add(counterObject(epoch, 8n, epoch + 9));
  scripted.peer(0).forwards[0]?.reply(said.finish());
  t.deepEqual(answers(client), ['modify a 6', 'modify c 8']);
  t.deepEqual(
    scripted.peer(1).groups[0]?.rows.addresses.map(({ key }) => key),
    ['a', 'c'],
  );
  t.is(shown(scripted.held('c', SLOT_OF_PEER)), '8');
  // That which the lead has left out runs by itself.
  t.is(scripted.peer(0).forwards.length, 2);
});

test('if the lead goes away the outcome is unknown, once it can not begin any more', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  scripted.peer(0).up = false;
  scripted.peer(0).forwards[0]?.fail('unreachable');
  t.deepEqual(answers(client), []);
  await scripted.advance(RUN_AGAIN_MS);
  t.deepEqual(answers(client), ['modify a OutcomeUnknown', 'modify b OutcomeUnknown']);
  t.is(scripted.node.writes.bytes, 0);
});

test('increments that the lead has declined run one by one', async (t) => {
  const { scripted, client } = await open(SLOT_OF_PEER);
  client.modify('a', ONE);
  client.modify('b', ONE);
  await scripted.advance(0);
  scripted.peer(0).forwards[0]?.fail('refused');
  t.is(scripted.peer(0).forwards.length, 3);
});

test('the lead adds to free counters of which it has seen what the asker has, and leaves out the others', async (t) => {
  const { scripted, epoch } = await open();
  const { node } = scripted;
  const held = counterObject(epoch, 4n);
  const row = (key: string, seen = held): IncrementRow => ({
    address: addressAt(partitionOfSlot(SLOT_OF_OWN), 0, key),
    by: -2,
    held: seen,
  });
  node.keyLines.hold(addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'b').name);
  const newer = counterObject(epoch, 4n, epoch + 2);
  const body = encodeIncrements(Buffer.alloc(0), 1, [row('a'), row('b'), row('c', newer), row('absent'), row('a')]);
  const done = decodeAnswers(incrementForAsker(node, { id: scripted.peer(0).id, askedUs: 0 }, body), 5);
  t.deepEqual(done.map(shown), ['3', undefined, undefined, undefined, '1']);
  t.is(shown(scripted.held('a')), '1');
  // Who asks must be a primary too: it writes the results.
  const stranger = decodeAnswers(incrementForAsker(node, { id: 'f'.repeat(40) as NodeId, askedUs: 0 }, body), 5);
  t.deepEqual(stranger.map(shown), [undefined, undefined, undefined, undefined, undefined]);
});

test('requests and answers that are cut off are malformed', (t) => {
  const address = addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'key');
  const held = counterObject(1, 1n);
  const body = encodeIncrements(Buffer.alloc(0), 1, [{ address, by: 1, held }]);
  const said = new IncrementAnswers(100);
  said.add(held);
  const answer = said.finish();
  t.is(decodeAnswers(answer, 1).length, 1);
  for (let length = 0; length < body.length; length++) {
    // Nine bytes are a request for nothing.
    if (length === 9) continue;
    t.throws(() => new IncrementReader(body.subarray(0, length), PARTITIONS).next(), { instanceOf: MalformedFields });
  }
  for (let length = 0; length < answer.length; length++) {
    t.throws(() => decodeAnswers(answer.subarray(0, length), 1), { instanceOf: MalformedFields });
  }
});
