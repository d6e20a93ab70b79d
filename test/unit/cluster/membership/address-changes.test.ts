/** Nodes whose addresses change keep their IDs and are found by their peers. */
import test, { type ExecutionContext } from 'ava';
import type { Member } from '../../../../cluster/membership/membership.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { GossipNet, type GossipNode } from './gossip-net.js';
import { memberAt } from './membership-fixtures.js';

const SEED = { host: '10.0.0.1', port: 17_000 };

/** Starts `count` nodes. The last joins through a seed, and the others are founders. */
async function grownCluster(count: number): Promise<GossipNet> {
  const net = new GossipNet();
  const founders = Array.from({ length: count - 1 }, (_, k) => memberAt(k + 1));
  for (const member of founders) await net.add(member).start({ founders });
  await net.add(memberAt(count)).start({ seeds: [SEED] });
  await converge(net);
  return net;
}

async function converge(net: GossipNet): Promise<void> {
  await net.timers.advance(3000);
  await net.agree();
}

/** Asserts that every node knows all current addresses and that no ID has changed. */
function assertAllFound(t: ExecutionContext, net: GossipNet, ids: readonly string[]): void {
  const open = net.nodes.filter(({ membership }) => membership !== undefined);
  const addresses = open.map(({ id, member }) => `${id} ${member.host}`).sort();
  for (const node of open) {
    t.deepEqual(
      node.open.members().map(({ id, host }) => `${id} ${host}`),
      addresses,
    );
    t.false(node.audits().includes('disk lost'));
  }
  t.deepEqual(open.map(({ id }) => id).sort(), [...ids].sort());
}

const idsOf = (net: GossipNet) => net.nodes.map(({ id }) => id);

/** Crashes all nodes and restarts them in sequence at new addresses, which each gets as its `founders`. */
async function restartAt(net: GossipNet, addresses: readonly Member[], pauseMs = 0): Promise<void> {
  for (const node of net.nodes) node.crash();
  for (const [k, node] of net.nodes.entries()) {
    node.move(addresses[k] ?? node.member);
    await node.start({ founders: addresses });
    await net.timers.advance(pauseMs);
  }
}

test('a cluster that has grown restarts at new addresses, with or without pauses between nodes', async (t) => {
  for (const pauseMs of [0, 20_000]) {
    const net = await grownCluster(4);
    const ids = idsOf(net);
    const holder = net.nodes[3];
    if (holder === undefined) return t.fail();
    await net.timers.until(holder.open.declare([{ partition: 7 as Partition, n: 3, holds: true }]));
    await restartAt(
      net,
      [11, 12, 13, 14].map((k) => memberAt(k)),
      pauseMs,
    );
    const tookMs = await net.agree();
    t.true(tookMs <= 3000, `${tookMs} ms`);
    await converge(net);
    assertAllFound(t, net, ids);
    for (const { open } of net.nodes) t.true(open.holds(holder.id, 7 as Partition, 3));
    await net.stop();
  }
});

test('a cluster with no membership events restarts at new addresses', async (t) => {
  const net = new GossipNet();
  const founders = [memberAt(1), memberAt(2)];
  for (const member of founders) await net.add(member).start({ founders });
  const ids = idsOf(net);
  await restartAt(net, [memberAt(7), memberAt(8)]);
  await converge(net);
  assertAllFound(t, net, ids);
  await restartAt(net, [memberAt(7), memberAt(8)]);
  await converge(net);
  assertAllFound(t, net, ids);
  await net.stop();
});

test('nodes that exchange their addresses find each other', async (t) => {
  for (const order of [
    [2, 1, 3, 4],
    [2, 1, 4, 3],
    [2, 3, 4, 1],
  ]) {
    const net = await grownCluster(4);
    const ids = idsOf(net);
    await restartAt(
      net,
      order.map((k) => memberAt(k)),
    );
    await net.timers.advance(20_000);
    await net.agree();
    assertAllFound(t, net, ids);
    await net.stop();
  }
});

test('a node that gets another address at each start is found by those that stay', async (t) => {
  const net = await grownCluster(3);
  const ids = idsOf(net);
  const [, second, third] = net.nodes;
  for (const [k, node] of [second, third, third].entries()) {
    node?.move(memberAt(20 + k));
    await node?.start({ seeds: [SEED] });
    await converge(net);
    assertAllFound(t, net, ids);
  }
  await net.stop();
});

test('an empty data directory at a member’s new address is treated as that member after disk loss', async (t) => {
  const net = await grownCluster(3);
  const ids = idsOf(net);
  const addresses = [11, 12, 13].map((k) => memberAt(k));
  await restartAt(net, addresses);
  await converge(net);
  const [first, second] = net.nodes;
  for (const [node, plan] of [
    [first, { founders: addresses }],
    [second, { seeds: [{ host: '10.0.0.13', port: 17_000 }] }],
  ] as const) {
    node?.loseDisk();
    await node?.start(plan);
    await converge(net);
    t.deepEqual(idsOf(net), ids);
    t.true(node?.audits().includes('disk lost'));
    t.is(node?.open.members().length, 3);
  }
  await net.stop();
});

test('a new node at a member’s former address gets its own ID', async (t) => {
  const net = await grownCluster(3);
  const third = net.nodes[2];
  third?.move(memberAt(13));
  await third?.start({});
  await converge(net);
  const fourth = net.add(memberAt(3));
  await fourth.start({ seeds: [SEED] });
  await converge(net);
  t.not(fourth.id, third?.id);
  t.is(new Set(idsOf(net)).size, 4);
  for (const { open } of net.nodes) t.is(open.members().length, 4);
  fourth.crash();
  await fourth.start({});
  t.is(fourth.open.state(), 'member');
  await net.stop();
});

test('a new node whose peers have moved since they founded their cluster joins it', async (t) => {
  const net = await grownCluster(3);
  const addresses = [11, 12, 13].map((k) => memberAt(k));
  await restartAt(net, addresses);
  await converge(net);
  const fourth = net.add(memberAt(14));
  await fourth.start({ founders: [...addresses, fourth.member] });
  await converge(net);
  for (const { open } of net.nodes) t.is(open.members().length, 4);
  await net.stop();
});

test('a copy of a running node’s data directory is refused', async (t) => {
  const net = await grownCluster(3);
  const third = net.nodes[2];
  const copy = net.add(memberAt(9));
  third?.crash();
  copy.disk = third && copyOf(third);
  await third?.start({});
  await t.throwsAsync(copy.start({ seeds: [SEED] }), { message: /is already running at 10\.0\.0\.3:17000: .* a copy/ });
  await net.stop();
});

test('a node stops when it finds that a copy of it has taken its place', async (t) => {
  const net = await grownCluster(3);
  const third = net.nodes[2];
  const copy = net.add(memberAt(9));
  third?.crash();
  copy.disk = third && copyOf(third);
  await copy.start({});
  await converge(net);
  const events = copy.open.stats().events;
  await third?.start({});
  let found = 0;
  third?.open.onDuplicate(() => {
    found++;
    third.crash();
  });
  await net.timers.advance(5000);
  t.is(found, 1);
  t.true(third?.audits().includes('copy'));
  t.is(copy.open.stats().events, events, 'no competing address changes');
  await net.stop();
});

test('a node restored from an old backup at its former address is found there', async (t) => {
  const net = await grownCluster(3);
  const ids = idsOf(net);
  const third = net.nodes[2];
  third?.crash();
  const before = third && copyOf(third);
  third?.move(memberAt(13));
  await third?.start({});
  await converge(net);
  third?.move(memberAt(3));
  if (third !== undefined) third.disk = before;
  await third?.start({});
  await net.timers.advance(3000);
  await converge(net);
  assertAllFound(t, net, ids);
  await net.stop();
});

test('a departed founder restarted on an old copy of its directory logs that it has left and cannot meet nodes', async (t) => {
  const net = new GossipNet();
  const founders = [memberAt(1), memberAt(2)];
  for (const member of founders) await net.add(member).start({ founders });
  const [first, second] = net.nodes;
  if (first === undefined || second === undefined) return t.fail();
  second.crash();
  const copy = copyOf(second);
  await second.start({ founders });
  t.is(await net.timers.until(second.open.leave()), undefined);
  await net.agree();
  await net.timers.until(second.open.gone());
  await net.agree();
  t.false(second.audits().includes('gone') && second.log.lines.some(({ message }) => message.includes('before')));
  second.crash();
  second.disk = copy;
  await second.start({ founders });
  await net.timers.advance(3000);
  await net.agree();
  t.is(second.open.state(), 'gone');
  t.true(second.log.lines.some(({ message }) => message.startsWith('this node has already left its cluster')));
  t.regex(String(await net.timers.until(second.open.meet(first.member))), /no longer a member/);
  await net.stop();
});

function copyOf({ disk }: GossipNode): GossipNode['disk'] {
  return disk && { rows: new Map(disk.rows), unsynced: [], synced: new Map(disk.rows) };
}
