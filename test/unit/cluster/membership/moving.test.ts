/** Nodes whose addresses change: each stays who it is, and the others find it. */
import test, { type ExecutionContext } from 'ava';
import type { Member } from '../../../../cluster/membership/membership.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { GossipNet, type GossipNode } from './gossip-net.js';
import { memberAt } from './histories.js';

const SEED = { host: '10.0.0.1', port: 17_000 };

/** Nodes 1 to `count`, of which the last has joined. */
async function grownCluster(count: number): Promise<GossipNet> {
  const net = new GossipNet();
  const founders = Array.from({ length: count - 1 }, (_, k) => memberAt(k + 1));
  for (const member of founders) await net.add(member).start({ founders });
  await net.add(memberAt(count)).start({ seeds: [SEED] });
  await settled(net);
  return net;
}

async function settled(net: GossipNet): Promise<void> {
  await net.timers.advance(3000);
  await net.agree();
}

/** All nodes know all where they are now, under the ids that they had. */
function allFound(t: ExecutionContext, net: GossipNet, ids: readonly string[]): void {
  const open = net.nodes.filter(({ membership }) => membership !== undefined);
  const places = open.map(({ id, member }) => `${id} ${member.host}`).sort();
  for (const node of open) {
    t.deepEqual(
      node.open.members().map(({ id, host }) => `${id} ${host}`),
      places,
    );
    t.false(node.audits().includes('disk lost'));
  }
  t.deepEqual(open.map(({ id }) => id).sort(), [...ids].sort());
}

const idsOf = (net: GossipNet) => net.nodes.map(({ id }) => id);

/** All nodes stop, and start one after the other at other places, which `founders` names on each. */
async function restartAt(net: GossipNet, places: readonly Member[], pauseMs = 0): Promise<void> {
  for (const node of net.nodes) node.crash();
  for (const [k, node] of net.nodes.entries()) {
    node.move(places[k] ?? node.member);
    await node.start({ founders: places });
    await net.timers.advance(pauseMs);
  }
}

test('a cluster that has grown starts at other addresses as a whole, whatever the order and the pauses', async (t) => {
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
    await settled(net);
    allFound(t, net, ids);
    for (const { open } of net.nodes) t.true(open.holds(holder.id, 7 as Partition, 3));
    await net.stop();
  }
});

test('so does a cluster to which nothing has happened yet', async (t) => {
  const net = new GossipNet();
  const founders = [memberAt(1), memberAt(2)];
  for (const member of founders) await net.add(member).start({ founders });
  const ids = idsOf(net);
  await restartAt(net, [memberAt(7), memberAt(8)]);
  await settled(net);
  allFound(t, net, ids);
  await restartAt(net, [memberAt(7), memberAt(8)]);
  await settled(net);
  allFound(t, net, ids);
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
    allFound(t, net, ids);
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
    await settled(net);
    allFound(t, net, ids);
  }
  await net.stop();
});

test('an empty folder at the new address of a member is that member, whose disk was lost', async (t) => {
  const net = await grownCluster(3);
  const ids = idsOf(net);
  const places = [11, 12, 13].map((k) => memberAt(k));
  await restartAt(net, places);
  await settled(net);
  const [first, second] = net.nodes;
  for (const [node, plan] of [
    [first, { founders: places }],
    [second, { seeds: [{ host: '10.0.0.13', port: 17_000 }] }],
  ] as const) {
    node?.loseDisk();
    await node?.start(plan);
    await settled(net);
    t.deepEqual(idsOf(net), ids);
    t.true(node?.audits().includes('disk lost'));
    t.is(node?.open.members().length, 3);
  }
  await net.stop();
});

test('a new node at an address that another one has left is a further one', async (t) => {
  const net = await grownCluster(3);
  const third = net.nodes[2];
  third?.move(memberAt(13));
  await third?.start({});
  await settled(net);
  const fourth = net.add(memberAt(3));
  await fourth.start({ seeds: [SEED] });
  await settled(net);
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
  const places = [11, 12, 13].map((k) => memberAt(k));
  await restartAt(net, places);
  await settled(net);
  const fourth = net.add(memberAt(14));
  await fourth.start({ founders: [...places, fourth.member] });
  await settled(net);
  for (const { open } of net.nodes) t.is(open.members().length, 4);
  await net.stop();
});

test('a copy of the folder of a node that runs is refused', async (t) => {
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
  await settled(net);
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
  t.is(copy.open.stats().events, events, 'they do not quarrel about where the node is');
  await net.stop();
});

test('an older copy of a folder that is put back where the node was is found there', async (t) => {
  const net = await grownCluster(3);
  const ids = idsOf(net);
  const third = net.nodes[2];
  third?.crash();
  const before = third && copyOf(third);
  third?.move(memberAt(13));
  await third?.start({});
  await settled(net);
  third?.move(memberAt(3));
  if (third !== undefined) third.disk = before;
  await third?.start({});
  await net.timers.advance(3000);
  await settled(net);
  allFound(t, net, ids);
  await net.stop();
});

test('a founder that has left says so when it is started again on an empty folder, and meets nobody', async (t) => {
  const net = new GossipNet();
  const founders = [memberAt(1), memberAt(2)];
  for (const member of founders) await net.add(member).start({ founders });
  const [first, second] = net.nodes;
  if (first === undefined || second === undefined) return t.fail();
  t.is(await net.timers.until(second.open.leave()), undefined);
  await net.agree();
  await net.timers.until(second.open.gone());
  await net.agree();
  t.false(second.audits().includes('gone') && second.log.lines.some(({ message }) => message.includes('before')));
  second.loseDisk();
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
