/** Which keys wait for confirmation after a change of eligibility, claims or shares. */
import test from 'ava';
import type { EligibilityUpdate } from '../../../../../cluster/quorum/eligibility/eligibility-table.js';
import { INVESTIGATORS, LINK_POLL_MS } from '../../../../../cluster/quorum/eligibility/limits.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { HashSlot } from '../../../../../cluster/ring/slots.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { SLOT_OF_OWN } from '../../../scripted-node.js';
import { EligibilityNode } from './eligibility-node.js';

const SLOTS = [0, 4_096, 8_192, 12_288] as HashSlot[];
const CLAIMED = ['a:', 'a:b:', 'c:'];
const SCOPES = ['a:', 'a:b:weak', 'weak'].map((prefix) => [{ prefix, applies: false }]);
const PREFIXES = ['k', ...CLAIMED, 'a:b:weak', 'weak'];

function drawUpdate(random: Prng, node: NodeId, term: number, version: number): EligibilityUpdate {
  if (term > 0 && random.chance(0.2)) return { node, revoked: term };
  const epoch = term > 0 && random.chance(0.8) ? term : Math.abs(term) + 1;
  const list = CLAIMED.filter(() => random.chance(0.15)).map((prefix) => ({ prefix, number: random.below(3) }));
  const share = random.chance(0.5) ? undefined : random.pick([0, 8]);
  const scope = share !== undefined && random.chance(0.3) ? random.pick(SCOPES) : undefined;
  return { node, epoch, claims: { version, list, share, scope } };
}

test('after random changes, exactly the partitions with a gained key wait for confirmation', async (t) => {
  const random = new Prng(SEED);
  const node = await EligibilityNode.connected(4);
  const { leaders, peers, self } = node;
  const partitions = SLOTS.map((slot) => ({
    placement: node.placement(slot),
    keys: PREFIXES.map((prefix) => node.keyIn(slot, prefix)),
  })).filter(({ placement }) => placement.isPrimary);
  const ledKeys = () =>
    partitions.map(({ keys, placement }) =>
      [...keys, undefined].filter((key) => leaders.leaderOf(placement, key)?.id === self),
    );
  const seen = { waited: 0, continued: 0 };
  for (let version = 1; version < 1_000; version++) {
    for (const slot of SLOTS) for (const prefix of PREFIXES) node.request(slot, prefix);
    await node.acknowledge(...peers);
    const [before, periods] = [ledKeys(), partitions.map(({ placement }) => placement.ledSinceUs)];
    const from = random.pick(peers);
    const term = leaders.termOf(from.id);
    node.receive(from, drawUpdate(random, from.id, term, version));
    const hasReturned = leaders.termOf(from.id) > Math.abs(term);
    for (const [at, led] of ledKeys().entries()) {
      const { keys, placement } = partitions[at];
      const hasGained = led.some((key) => !before[at].includes(key));
      for (const key of keys) t.is(leaders.canLead(placement, key), led.includes(key) && !hasGained, `seed ${SEED}`);
      if (led.length === 0) continue;
      seen[hasGained ? 'waited' : 'continued']++;
      const mayBringWrites = hasReturned && placement.targets.slice(0, placement.n).some(({ id }) => id === from.id);
      if (!hasGained) t.is(placement.ledSinceUs !== periods[at], mayBringWrites, `seed ${SEED}`);
    }
  }
  t.true(seen.waited > 50 && seen.continued > 50);
});

test('a node that gains no key from a revocation announces nothing, even for a partition without earlier requests', async (t) => {
  const node = await EligibilityNode.connected(4);
  const [, second, third] = node.peers;
  node.request(SLOT_OF_OWN);
  await node.acknowledge(...node.peers);
  node.placement(SLOT_OF_OWN).ledAt = 0;
  node.receive(third, { node: second.id, revoked: 1 });
  t.deepEqual(node.change(SLOT_OF_OWN).outcomes, ['begun']);
  t.deepEqual(
    node.peers.flatMap((peer) => node.pendingQueries(peer)),
    [],
  );
});

test('a key without an eligible primary waits for confirmation after every change', async (t) => {
  const node = await EligibilityNode.connected(4);
  const [slot] = SLOTS.filter((each) => !node.placement(each).isPrimary);
  for (const epoch of [1, 2]) {
    node.receive(node.peers[0], ...node.peers.map(({ id }) => ({ node: id, epoch, revoked: epoch })));
    const outcomes = node.request(slot);
    t.deepEqual(outcomes, []);
    await node.acknowledge(...node.peers);
    t.deepEqual(outcomes, ['begun']);
  }
});

test('a change reaches an eligible peer that has neither a link nor a relay yet', async (t) => {
  const node = await EligibilityNode.connected();
  const [linked, unlinked] = node.peers;
  node.receive(linked, { node: unlinked.id, revoked: 1 });
  unlinked.setReachable(false);
  node.receive(linked, { node: unlinked.id, epoch: 2 });
  node.leaders.setClaims(['a:']);
  await node.acknowledge(linked);
  const relayed = linked.queries.filter(({ body }) => body[0] === QUERY_KIND.relay);
  t.true(relayed.some(({ body }) => body.includes(Buffer.from(unlinked.id, 'hex')) && body.includes('a:')));
});

test('a node that does not investigate a lost peer asks all others only if no revocation arrives', async (t) => {
  const node = await EligibilityNode.connected(8);
  const ids = [node.self, ...node.peers.map(({ id }) => id)].sort();
  const lost = node.peers.find(({ id }) => id === ids[(ids.indexOf(node.self) + 1) % ids.length]);
  if (lost === undefined) throw new Error('another node follows this one');
  const denyProbes = async (): Promise<number> => {
    const probes = node.peers.flatMap((peer) => node.pendingQueries(peer));
    for (const { sent } of probes) sent.reply(Buffer.of(0));
    await node.world.timers.advance(0);
    return probes.length;
  };
  lost.setReachable(false);
  t.is(await denyProbes(), INVESTIGATORS);
  t.false(node.leaders.isIneligible(lost.id));
  await node.world.timers.advance(LINK_POLL_MS);
  t.is(await denyProbes(), 6);
  t.true(node.leaders.isIneligible(lost.id));
});
