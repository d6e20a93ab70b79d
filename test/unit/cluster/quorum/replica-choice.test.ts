import test from 'ava';
import { nextPrimary, PROBE_INTERVAL_US, primaryToProbe, rankOf } from '../../../../cluster/quorum/replica-choice.js';
import type { FakePeer } from '../../fake-peer.js';
import {
  actorNamed,
  HEDGE_DELAY_MS,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OWN,
} from '../../scripted-node.js';

const OLD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });

/** Returns the number of gets sent to each peer. */
function getCounts({ peers }: ScriptedNode): number[] {
  return peers.map(({ gets }) => gets.length);
}

function slow(peer: FakePeer, us: number, lastSentUs: number): void {
  peer.getUs = us;
  peer.lastSentUs = lastSentUs;
}

test('reads go to the faster replica until its queue grows too long', async (t) => {
  const scripted = await ScriptedNode.open();
  const placement = scripted.node.routes.placement(partitionOfSlot(SLOT_OF_OWN), 3);
  const [near, far] = [scripted.peer(1), scripted.peer(0)];
  near.getUs = 2_000;
  far.getUs = 30_000;
  const choice = () => placement.targets[nextPrimary(placement, 0, 0)]?.id;
  t.is(choice(), near.id);
  near.otherInFlight = 1;
  t.is(choice(), near.id);
  near.otherInFlight = 2;
  t.is(choice(), far.id);
  far.otherInFlight = 1;
  t.is(choice(), near.id);
});

test('gets in the same tick go to the same replica', async (t) => {
  const scripted = await ScriptedNode.open();
  const placement = scripted.node.routes.placement(partitionOfSlot(SLOT_OF_OWN), 3);
  const choice = () => placement.targets[nextPrimary(placement, 0, 0)]?.id;
  const [first, second] = scripted.peers;
  for (const peer of scripted.peers) {
    for (const other of scripted.peers) Object.assign(other, { otherInFlight: 1, sentInTick: 0 });
    Object.assign(peer, { otherInFlight: 20, sentInTick: 20 });
    t.is(choice(), peer.id);
  }
  // The next tick.
  Object.assign(second ?? {}, { sentInTick: 0 });
  t.is(choice(), first?.id);
});

test('below a millisecond of latency, the shorter queue decides', (t) => {
  t.is(rankOf(0, 3), rankOf(900, 3));
  t.true(rankOf(900, 2) < rankOf(100, 3));
  t.true(rankOf(5_000, 0) > rankOf(900, 0));
});

test('a slow replica is probed periodically without delaying the get', async (t) => {
  const scripted = await ScriptedNode.open();
  const [fast, recovering] = [scripted.peer(0), scripted.peer(1)];
  fast.getUs = 300;
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  await scripted.advance(1_000);
  slow(recovering, 200_000, scripted.world.clock.monotonicUs());
  client.get('k');
  t.deepEqual(getCounts(scripted), [1, 0]);
  fast.gets[0]?.replySame();
  await scripted.advance(PROBE_INTERVAL_US / 1000 + 1);
  client.get('k');
  t.deepEqual(getCounts(scripted), [2, 1]);
  fast.gets[1]?.replySame();
  t.is(client.outcomes.length, 2);
  slow(recovering, 300, scripted.world.clock.monotonicUs());
  recovering.gets[0]?.replySame();
  // Both are equally fast now, so the less busy one is chosen.
  fast.otherInFlight = 1;
  client.get('k');
  t.deepEqual(getCounts(scripted), [2, 2]);
  t.is(scripted.node.counters.hedged_reads, 0);
});

test('a get that probes a slow replica uses the first response', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('k', OLD);
  await scripted.advance(1_000);
  slow(scripted.peer(1), 50_000, 0);
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(getCounts(scripted), [1, 1]);
  scripted.peer(1).gets[0]?.replySame();
  t.deepEqual(client.ended(), ['get k']);
  scripted.peer(0).gets[0]?.fail('timeout');
  t.is(client.outcomes.length, 1);
});

test('a probe that fails synchronously does not affect the get', async (t) => {
  const scripted = await ScriptedNode.open();
  await scripted.advance(1_000);
  slow(scripted.peer(1), 50_000, 0);
  scripted.peer(1).refusals = 1;
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(getCounts(scripted), [1, 0]);
  scripted.peer(0).gets[0]?.replySame();
  t.is(client.last().failure, undefined);
});

test('only a much slower, reachable replica is probed, once per interval', async (t) => {
  const scripted = await ScriptedNode.open();
  const placement = scripted.node.routes.placement(partitionOfSlot(SLOT_OF_OWN), 3);
  const position = placement.targets.findIndex(({ id }) => id === scripted.peer(0).id);
  const [first, second] = [scripted.peer(0), scripted.peer(1)];
  const probed = (nowUs: number) => primaryToProbe(placement, 1 << position, nowUs);
  const later = 10 * PROBE_INTERVAL_US;
  first.getUs = 20_000;
  second.getUs = 30_000;
  t.is(probed(later), -1);
  first.getUs = 300;
  t.is(placement.targets[probed(later)]?.id, second.id);
  second.lastSentUs = later - PROBE_INTERVAL_US / 2;
  t.is(probed(later), -1);
  second.lastSentUs = 0;
  second.up = false;
  t.is(probed(later), -1);
});

test('each replica has its own hedge delay', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.peer(0).p99GetUs = HEDGE_DELAY_MS * 2_000;
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(HEDGE_DELAY_MS + 10);
  t.deepEqual(getCounts(scripted), [1, 0]);
  await scripted.advance(HEDGE_DELAY_MS);
  t.deepEqual(getCounts(scripted), [1, 1]);
  t.is(scripted.node.counters.hedged_reads, 1);
});
