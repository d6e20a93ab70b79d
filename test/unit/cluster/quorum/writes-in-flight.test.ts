import test from 'ava';
import {
  WRITE_BYTES_IN_FLIGHT_MAX,
  WRITE_BYTES_IN_FLIGHT_MIN,
  WRITE_OVERHEAD_BYTES,
  WRITE_SHARE_MAX,
  WRITES_IN_FLIGHT_MIN,
} from '../../../../cluster/quorum/limits.js';
import { WritesInFlight } from '../../../../cluster/quorum/writes-in-flight.js';
import { actorNamed, objectWith, ScriptedNode, SLOT_OF_OTHERS } from '../../scripted-node.js';

const MIB = 1024 * 1024;
const LARGE_MEMORY = 1024 * MIB;
const TIMEOUT_MS = 1000;
const SLOW_US = 900_000;
const FAST_US = 1_000;

function caughtUp(memoryBytesMax = LARGE_MEMORY): { health: { isBacklogged: boolean }; memoryBytesMax: number } {
  return { health: { isBacklogged: false }, memoryBytesMax };
}

test('a single write of any size is admitted, and may fill the in-flight limit', (t) => {
  const writes = new WritesInFlight(caughtUp(), TIMEOUT_MS);
  t.false(writes.isFull);
  writes.begin(64 * MIB);
  t.true(writes.isFull);
  writes.end(64 * MIB);
  t.false(writes.isFull);
  t.is(writes.bytes, 0);
});

test('with little memory, the in-flight limit is a fraction of it', (t) => {
  const writes = new WritesInFlight(caughtUp(8 * MIB), TIMEOUT_MS);
  t.is(writes.limitBytes, 8 * MIB * WRITE_SHARE_MAX);
});

test('a waiter is notified once when write capacity returns', (t) => {
  const writes = new WritesInFlight(caughtUp(), TIMEOUT_MS);
  let notified = 0;
  writes.onCapacity(() => notified++);
  for (let count = 0; count < 10; count++) writes.begin(MIB);
  writes.awaitCapacity();
  writes.end(MIB);
  t.is(notified, 0, 'still full');
  for (let count = 0; count < 9; count++) writes.end(MIB);
  t.is(notified, 1);
});

test('no write is admitted while the local store is backlogged', (t) => {
  const replica = caughtUp();
  const writes = new WritesInFlight(replica, TIMEOUT_MS);
  replica.health.isBacklogged = true;
  t.true(writes.isFull);
});

test('small writes are limited too, but only while latency is high', (t) => {
  const writes = new WritesInFlight(caughtUp(), TIMEOUT_MS);
  let nowUs = 10_000_000;
  for (let count = 0; count < 1_000; count++) {
    t.false(writes.isFull);
    writes.begin(0);
    writes.recordLatency(FAST_US, nowUs);
  }
  for (let round = 0; round < 20; round++) {
    nowUs += 2 * SLOW_US;
    writes.recordLatency(SLOW_US, nowUs);
  }
  for (let left = 1_000; left > WRITES_IN_FLIGHT_MIN; left--) {
    t.true(writes.isFull);
    writes.end(0);
  }
  writes.end(0);
  t.false(writes.isFull, 'a minimum is admitted at any latency');
  for (let count = 0; count < 2_000; count++) {
    writes.begin(0);
    writes.recordLatency(FAST_US, nowUs);
  }
  t.false(writes.isFull);
});

test('slow writes shrink the in-flight limit once per round, down to a minimum, and fast ones restore it', (t) => {
  const writes = new WritesInFlight(caughtUp(), TIMEOUT_MS);
  writes.begin(WRITE_BYTES_IN_FLIGHT_MAX);
  let nowUs = 10_000_000;
  writes.recordLatency(SLOW_US, nowUs);
  const shrunk = writes.limitBytes;
  t.true(shrunk < WRITE_BYTES_IN_FLIGHT_MAX);
  writes.recordLatency(SLOW_US, nowUs + 1);
  t.is(writes.limitBytes, shrunk, 'the write began before the limit shrank');
  for (let count = 0; count < 100; count++) {
    nowUs += 2 * SLOW_US;
    writes.recordLatency(SLOW_US, nowUs);
  }
  t.is(writes.limitBytes, WRITE_BYTES_IN_FLIGHT_MIN);
  for (let count = 0; count < 10_000; count++) writes.recordLatency(FAST_US, nowUs);
  t.is(writes.limitBytes, WRITE_BYTES_IN_FLIGHT_MAX);
});

test('slow writes do not shrink a mostly unused in-flight limit', (t) => {
  const writes = new WritesInFlight(caughtUp(), TIMEOUT_MS);
  writes.begin(MIB);
  writes.recordLatency(SLOW_US, 10_000_000);
  t.is(writes.limitBytes, WRITE_BYTES_IN_FLIGHT_MAX);
});

test('a put is in flight until its last replica responds or times out', async (t) => {
  const scripted = await ScriptedNode.open();
  const { writes } = scripted.node;
  const client = scripted.openClient();
  client.put('k', 'value');
  t.is(writes.bytes, 'value'.length + WRITE_OVERHEAD_BYTES);
  scripted.peer(0).puts[0]?.reply();
  t.deepEqual(client.ended(), ['put k value']);
  t.true(writes.bytes > 0, 'the second peer has not responded');
  scripted.peer(1).puts[0]?.fail('timeout');
  t.is(writes.bytes, 0);
});

test('a rejected or failed put is no longer in flight', async (t) => {
  const scripted = await ScriptedNode.open({ memoryBytesMax: 10_000 });
  const client = scripted.openClient();
  scripted.hold('big', objectWith({ actor: actorNamed('a'), counter: 5, value: 'x'.repeat(12_000) }));
  client.put('refused', 'v');
  await scripted.advance(1);
  t.is(client.last().failure?.code, 'Overloaded');
  t.is(scripted.node.writes.bytes, 0);
  for (const peer of scripted.peers) peer.setReachable(false);
  client.put('alone', 'v');
  await scripted.advance(1);
  t.is(client.last().failure?.code, 'WriteQuorumNotMet');
  t.is(scripted.node.writes.bytes, 0);
});

test('a forwarded put is in flight until it completes', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'value');
  t.is(scripted.node.writes.bytes, 'value'.length + WRITE_OVERHEAD_BYTES);
  for (const peer of scripted.peers) for (const sent of peer.forwards) sent.fail('unreachable');
  for (let round = 0; round < 10; round++) {
    await scripted.advance(200);
    for (const peer of scripted.peers) for (const sent of peer.forwards) if (!sent.isAnswered) sent.fail('unreachable');
  }
  t.is(client.outcomes.length, 1);
  t.is(scripted.node.writes.bytes, 0);
});
