import test from 'ava';
import * as fc from 'fast-check';
import type { PlacementScheme } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { byMode, SEED } from '../../../run-mode.js';
import { GossipNet, type GossipNode } from './gossip-net.js';
import { memberAt } from './membership-fixtures.js';

const founders = [1, 2, 3, 4, 5].map((k) => memberAt(k));
const seeds = founders.map(({ host, peerPort }) => ({ host, port: peerPort }));
const RUNS = { seed: SEED, numRuns: byMode(8, 150) };
const anyScheme = fc.constantFrom<PlacementScheme>('neighbours', 'scattered');

/** The distinct schemes, once the nodes have gossiped. Throws if their preference lists differ. */
async function schemesOf(net: GossipNet): Promise<string> {
  await net.timers.advance(10_000);
  await net.agree();
  const rings = net.nodes.map(({ open }) => open.ring());
  const lists = rings.map((ring) => ring.owners.map((_, at) => ring.preferenceList(at as Partition)).join());
  if (new Set(lists).size > 1) throw new Error('the rings differ');
  return [...new Set(rings.map(({ scheme }) => scheme))].join();
}

async function restart(node: GossipNode): Promise<void> {
  node.crash();
  await node.start({ founders });
}

test('a cluster keeps its scheme when nodes join, and when founders lose their disks and reach no node', async (t) => {
  const victims = fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 1, maxLength: 4 });
  const keeps = fc.property(anyScheme, victims, fc.boolean(), async (scheme, lost, isCutOff) => {
    const net = new GossipNet();
    for (const member of founders) await net.add(member).start({ founders, scheme });
    await net.add(memberAt(6)).start({ seeds });
    const alone = net.add(memberAt(7));
    await alone.start({});
    await net.timers.until(alone.open.meet(founders[0]));
    const before = await schemesOf(net);
    for (const at of lost) {
      net.nodes[at].loseDisk();
      net.sides.set(founders[at].id, Number(isCutOff));
    }
    for (const at of lost) await net.nodes[at].start({ founders });
    await net.timers.advance(3_000);
    net.sides.clear();
    const healed = await schemesOf(net);
    for (const node of net.nodes.slice(0, founders.length)) await restart(node);
    const schemes = [before, healed, await schemesOf(net)];
    await net.stop();
    return schemes.every((each) => each === scheme);
  });
  await t.notThrowsAsync(fc.assert(keeps, RUNS));
});

test('founders that start with different schemes and on different sides of a partition end with one', async (t) => {
  const starts = fc.array(fc.record({ scheme: anyScheme, side: fc.nat(2) }), { minLength: 5, maxLength: 5 });
  const agree = fc.property(starts, async (drawn) => {
    const net = new GossipNet();
    for (const [at, { scheme, side }] of drawn.entries()) {
      net.sides.set(founders[at].id, side);
      await net.add(founders[at]).start({ founders, scheme });
    }
    await net.timers.advance(3_000);
    net.sides.clear();
    const schemes = await schemesOf(net);
    await net.stop();
    return !schemes.includes(',');
  });
  await t.notThrowsAsync(fc.assert(agree, RUNS));
});

test('a late founder that first ran an earlier release does not change a running cluster', async (t) => {
  const net = new GossipNet();
  const late = net.add(founders[4]);
  await late.start({ founders, scheme: 'scattered' });
  late.crash();
  for (const member of founders.slice(0, 4)) await net.add(member).start({ founders });
  await net.timers.advance(5_000);
  await late.start({ founders });
  t.is(await schemesOf(net), 'neighbours');
  await net.stop();
});

test('founders that name their zones only after the start end with a cycle that alternates them', async (t) => {
  const net = new GossipNet();
  const listed = Array.from({ length: 9 }, (_, k) => memberAt(k + 1));
  for (const [k, member] of listed.entries())
    await net.add({ ...member, zone: 'abc'[k % 3] }).start({ founders: listed });
  await schemesOf(net);
  const { open } = net.nodes[0];
  const zones = open.ring().cycle?.map((id) => open.members().find((member) => member.id === id)?.zone);
  t.regex(zones?.join('') ?? '', /^(...)\1\1$/);
  await net.stop();
});
