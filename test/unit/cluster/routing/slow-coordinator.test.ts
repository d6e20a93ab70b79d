import test from 'ava';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { LEADER_CHECK_MS, LEADER_WAIT_MS_MAX, ROUNDS_MAX } from '../../../../cluster/routing/limits.js';
import type { Update } from '../../../../cluster/updates/update.js';
import type { SentBody } from '../../fake-peer.js';
import {
  actorNamed,
  type Client,
  counterAt,
  HEDGE_DELAY_MS,
  objectWith,
  ScriptedNode,
  type ScriptedOptions,
  SLOT_OF_OTHERS,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const DELETE: Update = { kind: 'delete', context: undefined };
const NOTHING = { failure: undefined, applied: false, content: undefined, object: undefined };
const WITHIN_MS = 500;
const TRIP_MS = 3;
const CLOCK_SKEW_MS = 20;
const FIRST = 2;
const SECOND = 1;

interface Scenario {
  readonly scripted: ScriptedNode;
  readonly client: Client;
}

/** A node that coordinates none of the client's keys. */
async function open(options: ScriptedOptions = {}): Promise<Scenario> {
  const scripted = await ScriptedNode.open({ nodes: 4, forwardWithinMs: WITHIN_MS, ...options });
  for (const peer of scripted.peers) peer.tripUs = TRIP_MS * 1000;
  return { scripted, client: scripted.openClient(SLOT_OF_OTHERS) };
}

function forwarded(scripted: ScriptedNode): number[] {
  return [FIRST, SECOND, 0].map((index) => scripted.peer(index).forwards.length);
}

function acceptedAtOf(sent: SentBody | undefined): number {
  const request = decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS);
  return request.kind === 'put' ? request.acceptedAt : -1;
}

test('a write has one coordinator at a time, even if that coordinator stays silent', async (t) => {
  const { scripted, client } = await open();
  client.put('k', 'v');
  client.modify('other', DELETE);
  await scripted.advance(3 * WITHIN_MS);
  t.deepEqual(forwarded(scripted), [2, 0, 0]);
  const [put, change] = scripted.peer(FIRST).forwards;
  t.is(put?.withinMs, HEDGE_DELAY_MS, 'a put has a short start deadline, because other primaries can coordinate it');
  t.is(change?.withinMs, WITHIN_MS);
  put?.reply(encodeReply(NOTHING));
  t.is(client.last().failure, undefined);
});

test('a write moves to the next coordinator only after its start deadline', async (t) => {
  const { scripted, client } = await open();
  client.put('k', 'v');
  scripted.peer(FIRST).forwards[0]?.fail('unreachable');
  await scripted.advance(HEDGE_DELAY_MS + TRIP_MS + CLOCK_SKEW_MS - 1);
  t.deepEqual(forwarded(scripted), [1, 0, 0]);
  await scripted.advance(3);
  t.deepEqual(forwarded(scripted), [1, 1, 0]);
  scripted.peer(SECOND).forwards[0]?.reply(encodeReply(NOTHING));
  t.is(client.last().failure, undefined);
});

test('a put is retried after all coordinators stalled and declined it as late', async (t) => {
  const { scripted, client } = await open({ keyspace: { sloppy: false } });
  client.put('k', 'v');
  for (const index of [FIRST, SECOND, 0]) scripted.peer(index).forwards[0]?.fail('refused');
  t.deepEqual(forwarded(scripted), [2, 1, 1]);
  scripted.peer(FIRST).forwards[1]?.reply(encodeReply(NOTHING));
  t.is(client.last().failure, undefined);
});

test('a write fails if every node keeps declining it', async (t) => {
  const { scripted, client } = await open({ keyspace: { sloppy: false } });
  client.put('k', 'v');
  for (let round = 0; round < ROUNDS_MAX; round++) {
    for (const index of [FIRST, SECOND, 0]) scripted.peer(index).forwards[round]?.fail('refused');
  }
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false });
});

test('an update declined as late is retried on the same leader while that leader is up', async (t) => {
  const { scripted, client } = await open();
  const failure = { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false } as const;
  client.modify('k', DELETE);
  await scripted.advance(WITHIN_MS);
  scripted.peer(FIRST).forwards[0]?.fail('refused');
  t.deepEqual(forwarded(scripted), [1, 0, 0]);
  await scripted.advance(LEADER_CHECK_MS);
  t.deepEqual(forwarded(scripted), [2, 0, 0]);
  await scripted.advance(WITHIN_MS);
  scripted.peer(FIRST).forwards[1]?.reply(encodeReply({ ...NOTHING, failure }));
  await scripted.advance(LEADER_CHECK_MS);
  t.deepEqual(forwarded(scripted), [3, 0, 0]);
  scripted.peer(FIRST).forwards[2]?.fail('refused');
  scripted.peer(FIRST).up = false;
  await scripted.advance(LEADER_CHECK_MS);
  t.deepEqual(forwarded(scripted), [3, 1, 0]);
});

test('an update that is always declined as late fails with nothing written', async (t) => {
  const { scripted, client } = await open();
  client.modify('k', DELETE);
  const rounds = Math.ceil(LEADER_WAIT_MS_MAX / WITHIN_MS) + 1;
  for (let round = 0; round < rounds; round++) {
    t.deepEqual(client.ended(), []);
    await scripted.advance(WITHIN_MS);
    scripted.peer(FIRST).forwards[round]?.fail('refused');
  }
  t.deepEqual(forwarded(scripted), [rounds, 0, 0]);
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false });
});

test('a put avoids a slow first primary', async (t) => {
  const { scripted, client } = await open();
  scripted.peer(FIRST).getUs = 100_000;
  client.put('a', 'v');
  t.deepEqual(forwarded(scripted), [0, 1, 0]);
  t.is(scripted.node.counters.hedged_puts, 1);
  scripted.peer(FIRST).getUs = 300;
  client.put('b', 'v');
  t.deepEqual(forwarded(scripted), [1, 1, 0]);
});

test('a put stays with a slow first primary if quorums do not overlap', async (t) => {
  const weak = await open({ keyspace: { r: 1, w: 1 } });
  weak.scripted.peer(FIRST).getUs = 100_000;
  weak.client.put('a', 'v');
  t.deepEqual(forwarded(weak.scripted), [1, 0, 0]);
});

test('a put sent to another primary is ordered after all replies the client has seen', async (t) => {
  const { scripted, client } = await open();
  client.put('k', 'first');
  const counter = counterAt(scripted.world, 900);
  const object = objectWith({ actor: actorNamed('a'), counter, value: 'first' });
  scripted.peer(FIRST).forwards[0]?.reply(encodeReply({ ...NOTHING, object }));
  scripted.peer(FIRST).getUs = 100_000;
  client.put('k', 'second');
  t.true(acceptedAtOf(scripted.peer(SECOND).forwards[0]) > counter);
});
