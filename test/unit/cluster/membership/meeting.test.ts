/** `CLUSTER MEET` among new nodes must produce one cluster, for any pairing and order. */
import test from 'ava';
import { GossipNet, type GossipNode } from './gossip-net.js';
import { memberAt } from './membership-fixtures.js';

const ORDERS = [
  [1, 2, 3],
  [1, 3, 2],
  [2, 1, 3],
  [2, 3, 1],
  [3, 1, 2],
  [3, 2, 1],
] as const;

interface Three {
  readonly net: GossipNet;
  readonly first: GossipNode;
  readonly second: GossipNode;
  readonly third: GossipNode;
}

/** Starts three empty single-node clusters. `order` permutes their IDs. */
async function threeAlone(order: (typeof ORDERS)[number]): Promise<Three> {
  const net = new GossipNet();
  const first = net.add(memberAt(order[0]));
  const second = net.add(memberAt(order[1]));
  const third = net.add(memberAt(order[2]));
  for (const node of net.nodes) await node.start({});
  return { net, first, second, third };
}

const meets = (initiator: GossipNode, target: GossipNode) => initiator.open.meet(target.member);

async function finalMemberCounts(net: GossipNet): Promise<readonly number[]> {
  await net.timers.advance(5000);
  await net.agree();
  const sizes = net.nodes.map(({ open }) => open.members().length);
  await net.stop();
  return sizes;
}

test('a node that meets two new nodes back to back forms one cluster with both', async (t) => {
  for (const order of ORDERS) {
    const { net, first, second, third } = await threeAlone(order);
    t.is(await net.timers.until(meets(first, second)), undefined);
    t.is(await net.timers.until(meets(first, third)), undefined);
    t.deepEqual(await finalMemberCounts(net), [3, 3, 3], String(order));
  }
});

test('new nodes that meet in a chain form one cluster', async (t) => {
  for (const order of ORDERS) {
    const { net, first, second, third } = await threeAlone(order);
    t.is(await net.timers.until(meets(first, second)), undefined);
    t.is(await net.timers.until(meets(second, third)), undefined);
    t.deepEqual(await finalMemberCounts(net), [3, 3, 3], String(order));
  }
});

test('new nodes that meet concurrently form one cluster after retrying refusals', async (t) => {
  for (const order of ORDERS) {
    const { net, first, second, third } = await threeAlone(order);
    const pairs = [
      [first, second],
      [second, third],
      [third, first],
    ] as const;
    const errors = await net.timers.until(Promise.all(pairs.map(([initiator, target]) => meets(initiator, target))));
    await net.timers.advance(20_000);
    for (const [k, [initiator, target]] of pairs.entries()) {
      if (errors[k] !== undefined) t.is(await net.timers.until(meets(initiator, target)), undefined);
      await net.timers.advance(3000);
    }
    t.deepEqual(await finalMemberCounts(net), [3, 3, 3], String(order));
  }
});

test('a node being joined as a seed does not switch to the cluster of a third node', async (t) => {
  for (const order of ORDERS) {
    const { net, first, second, third } = await threeAlone(order);
    second.loseDisk();
    const { host, peerPort } = first.member;
    await second.start({ seeds: [{ host, port: peerPort }] });
    t.is(await net.timers.until(meets(first, third)), undefined);
    t.deepEqual(await finalMemberCounts(net), [3, 3, 3], String(order));
  }
});

test('a node whose joiner died can join another cluster after a timeout', async (t) => {
  const { net, first, second } = await threeAlone([1, 2, 3]);
  // The node with the larger ID adopts the other's membership log, and dies before announcing its join.
  const [founder, joiner] = first.id < second.id ? [first, second] : [second, first];
  t.is(await net.timers.until(meets(founder, joiner)), undefined);
  joiner.loseDisk();
  await net.timers.advance(20_000);
  const fourth = net.add(memberAt(4));
  await fourth.start({});
  await net.timers.until(fourth.writeKey());
  t.is(await net.timers.until(meets(fourth, founder)), undefined);
  await net.timers.advance(3000);
  t.is(founder.open.members().length, 2);
  await net.stop();
});
