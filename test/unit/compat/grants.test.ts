import test from 'ava';
import type { Failure } from '../../../cluster/failure.js';
import { WRITE_AGAIN_MS } from '../../../cluster/quorum/limits.js';
import { PUT_LEADER_INELIGIBLE } from '../../../cluster/quorum/put-status.js';
import type { Change } from '../../../cluster/updates/change.js';
import { joinBytes } from '../../../cluster/version/encoded.js';
import { AS_LEAD } from '../../../cluster/wire/limits.js';
import { addressAt } from '../address-at.js';
import { actorNamed, objectWith, ScriptedNode } from '../scripted-node.js';

const SET: Change = {
  kind: 'set',
  condition: 'present',
  keepExpiry: false,
  expiryMs: 0,
  value: Buffer.from('changed'),
  context: undefined,
  answersPrevious: false,
};

test('a change behind a transaction that was written without this node reads the key anew', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' }));
  const readCount = () => scripted.peers.flatMap(({ gets, queries }) => [...gets, ...queries]).length;
  const { takenKeys } = scripted.node;
  const owner = scripted.peer(0).id;
  scripted.openClient().modify('k', SET);
  let isTaken = false;
  takenKeys.take(owner, 1, [{ address: addressAt(0, 0, 'k'), reads: true }], () => {
    isTaken = true;
  });
  const last = scripted.openClient();
  last.modify('k', SET);
  for (let reads = 1; reads <= 2; reads++) {
    t.is(readCount(), reads);
    for (const peer of scripted.peers) peer.replySameToReads();
  }
  t.true(isTaken);
  await new Promise<void>((resolve) => takenKeys.commit(owner, 1, [], 0, () => resolve()));
  t.is(readCount(), 3);
});

test('a transaction keeps its keys as long as it says that it works', async (t) => {
  const scripted = await ScriptedNode.open();
  const { takenKeys } = scripted.node;
  const owner = scripted.peer(0).id;
  takenKeys.take(owner, 1, [{ address: addressAt(0, 0, 'k'), reads: false }], () => undefined);
  for (let ms = 0; ms < 2 * TRANSACTION_MS_MAX; ms += HOLD_AGAIN_MS) {
    t.true(await takenKeys.holds(owner, 1));
    await scripted.advance(HOLD_AGAIN_MS);
  }
  const asked = () => scripted.peers.flatMap(({ queries }) => queries).length;
  t.is(asked(), 0);
  await scripted.advance(2 * TRANSACTION_MS_MAX);
  t.true(asked() > 0);
  takenKeys.stop();
});

test('a node is told that transactions have ended until it hears it', async (t) => {
  const scripted = await ScriptedNode.open();
  const peer = scripted.peer(0);
  for (const id of [1, 2]) scripted.node.takenKeys.letGoLater(peer.asPeer(), id);
  await scripted.advance(LET_GO_MS);
  t.is(peer.queries.length, 1);
  peer.queries[0]?.fail('unreachable');
  await scripted.advance(LET_GO_AGAIN_MS);
  t.is(peer.queries.length, 2);
  t.deepEqual(peer.queries[1]?.body, peer.queries[0]?.body);
  peer.queries[1]?.reply(Buffer.of(0));
  await scripted.advance(2 * LET_GO_AGAIN_MS);
  t.is(peer.queries.length, 2);
});

test('a key that the node of a transaction holds as its lead does is read by that', async (t) => {
  const scripted = await ScriptedNode.open();
  const { takenKeys, replica, world } = scripted.node;
  const owner = scripted.peer(0).id;
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' }));
  const address = addressAt(0, 0, 'k');
  const fingerprint = replica.fingerprint(address, replica.peek(address) ?? Buffer.alloc(0));
  const nowUs = world.clock.monotonicUs();
  let id = 0;
  const asksOthers = (held: HeldThere | undefined): boolean => {
    const before = asked();
    let isTaken = false;
    takenKeys.add(owner, ++id, [{ address, reads: true, held }], (_failure, taken) => {
      isTaken = taken !== undefined;
    });
    takenKeys.letGo(owner, id);
    t.is(isTaken, asked() === before);
    return !isTaken;
  };
  const asked = (): number => scripted.peers.flatMap(({ gets, queries }) => [...gets, ...queries]).length;
  t.false(asksOthers({ fingerprint, atUs: nowUs }));
  t.true(asksOthers({ fingerprint: fingerprint ^ 1, atUs: nowUs }));
  t.true(asksOthers(undefined));
});

test('a transaction that another lead has overtaken is not written again and again', async (t) => {
  const scripted = await ScriptedNode.open();
  const { takenKeys } = scripted.node;
  const owner = scripted.peer(0).id;
  const address = addressAt(0, 0, 'k');
  const before = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });
  scripted.hold('k', before);
  takenKeys.take(owner, 1, [{ address, reads: false }], () => undefined);
  const object = objectWith({ actor: actorNamed('b'), counter: 6, value: 'new' });
  const answered = new Promise<Failure | undefined>((resolve) =>
    takenKeys.commit(owner, 1, [{ address, object }], 1, resolve),
  );
  const [put] = scripted.peer(0).puts;
  t.is(put?.durability, AS_LEAD);
  put?.reply(PUT_LEADER_INELIGIBLE);
  t.like(await answered, { code: 'WriteQuorumNotMet', attempted: true });
  t.false(takenKeys.isTaken(address));
  await scripted.advance(10 * WRITE_AGAIN_MS);
  t.is(scripted.peer(0).puts.length, 1);
});

test('a key that was given back while it was read is not opened for the transaction', async (t) => {
  const scripted = await ScriptedNode.open();
  const { takenKeys, turns } = scripted.node;
  const values = ['b', 'a'].map((name) => ({ actor: actorNamed(name), counter: 5, value: name }));
  scripted.hold('k', joinBytes(objectWith(values[0]), objectWith(values[1])));
  let opened = 0;
  turns.give = async (_address, object) => {
    opened++;
    return { object };
  };
  const owner = scripted.peer(0).id;
  for (const id of [1, 2]) {
    takenKeys.take(owner, id, [{ address: addressAt(0, 0, 'k'), reads: true }], () => undefined);
    if (id === 1) takenKeys.letGo(owner, id);
    for (const peer of scripted.peers) peer.replySameToReads();
    t.is(opened, id - 1);
  }
  takenKeys.stop();
});
