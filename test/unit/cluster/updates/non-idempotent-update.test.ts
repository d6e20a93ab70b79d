/** Non-idempotent updates such as APPEND are never applied twice, even if nodes go down. */

import test from 'ava';
import { RETRY_MS } from '../../../../cluster/executor/limits.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { LEADER_CHECK_MS } from '../../../../cluster/routing/limits.js';
import { appendUpdate, GETDEL_UPDATE } from '../../../../cluster/updates/string-operations.js';
import {
  actorNamed,
  objectWith,
  RETRY_AFTER_MS,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const APPEND = appendUpdate(Buffer.from('!'), 100);
const HELD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'held' });

async function replyToGets(scripted: ScriptedNode): Promise<void> {
  await scripted.advance(0);
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
}

test('concurrent updates of one key are serialized', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  scripted.hold('k', HELD);
  const clients = [scripted.openClient(), scripted.openClient(), scripted.openClient()];
  for (const client of clients) client.modify('k', APPEND);
  await replyToGets(scripted);
  await scripted.answerRecords();
  t.deepEqual(
    clients.map((client) => client.last().previous),
    ['5', '6', '7'],
  );
  t.deepEqual(scripted.heldValues('k', SLOT_OF_OWN), ['held!!!']);
});

test('a forwarded update returns the reply of the leader', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.modify('k', APPEND);
  await scripted.advance(0);
  const [sent] = scripted.peer(2).forwards;
  t.like(decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS), {
    address: { key: 'k' },
    change: APPEND,
    isRetry: false,
  });
  const answer = {
    failure: undefined,
    applied: true,
    content: { kind: 'value' as const, bytes: Buffer.from('9') },
    object: undefined,
  };
  sent?.reply(encodeReply(answer));
  t.like(client.last(), { failure: undefined, applied: true, previous: '9' });
});

for (const [name, change] of Object.entries({ APPEND, GETDEL: GETDEL_UPDATE })) {
  test(`${name} fails with OutcomeUnknown if its leader goes down after possibly applying it`, async (t) => {
    const scripted = await ScriptedNode.open({ readsQuorum: true });
    scripted.hold('k', HELD, SLOT_OF_PEER);
    const client = scripted.openClient(SLOT_OF_PEER);
    client.modify('k', change);
    await scripted.advance(0);
    scripted.peer(0).up = false;
    scripted.peer(0).forwards[0]?.fail('timeout');
    await scripted.loseReceipts();
    await scripted.advance(RETRY_AFTER_MS);
    await replyToGets(scripted);
    t.is(client.last().failure?.code, 'OutcomeUnknown');
    t.deepEqual(scripted.heldValues('k', SLOT_OF_PEER), ['held']);
    t.deepEqual(scripted.records(), []);
  });

  test(`${name} runs on the next leader if the first declined it before going down`, async (t) => {
    const scripted = await ScriptedNode.open({ readsQuorum: true });
    scripted.hold('k', HELD, SLOT_OF_PEER);
    const client = scripted.openClient(SLOT_OF_PEER);
    client.modify('k', change);
    await scripted.advance(0);
    scripted.peer(0).forwards[0]?.fail('refused');
    scripted.peer(0).up = false;
    await scripted.advance(LEADER_CHECK_MS);
    await replyToGets(scripted);
    await scripted.answerRecords();
    t.like(client.last(), { failure: undefined, applied: true, previous: name === 'APPEND' ? '5' : 'held' });
    t.deepEqual(scripted.heldValues('k', SLOT_OF_PEER), name === 'APPEND' ? ['held!'] : ['†']);
  });
}

test('APPEND is resent to its leader as a first attempt after a failed read quorum', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.modify('k', APPEND);
  await scripted.advance(0);
  const nothing = { applied: false, content: undefined, object: undefined };
  const failure = { code: 'ReadQuorumNotMet', answered: 1, needed: 2 } as const;
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...nothing, failure }));
  await scripted.advance(RETRY_MS);
  t.like(decodeRequest(scripted.peer(2).forwards[1]?.body ?? Buffer.alloc(0), PARTITIONS), {
    change: APPEND,
    isRetry: false,
  });
  t.is(scripted.peer(1).forwards.length, 0);
});

test('an update that exceeds the size limit is rejected with a reason and writes nothing', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  scripted.hold('k', HELD);
  const client = scripted.openClient();
  client.modify('k', appendUpdate(Buffer.from('!'), 4));
  await replyToGets(scripted);
  const reason = 'value would be 5 bytes long; at most 4 are allowed';
  t.deepEqual(client.last().failure, { code: 'NotApplicable', reason });
  t.deepEqual(scripted.heldValues('k'), ['held']);
  t.deepEqual(scripted.records(), []);
});
