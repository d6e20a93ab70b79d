import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { byMode, SEED } from '../../../run-mode.js';
import { GossipNet, type GossipNode } from './gossip-net.js';
import { memberAt } from './membership-fixtures.js';

const founders = [1, 2, 3].map((k) => memberAt(k));
const seeds = founders.map(({ host, peerPort }) => ({ host, port: peerPort }));
const SETTLE_MS = 40_000;

const loss = fc.record({
  victims: fc.shuffledSubarray([0, 1, 2], { minLength: 1 }),
  removal: fc.constantFrom('forget', 'leave', 'none'),
  isCutOff: fc.boolean(),
  restartsAtOnce: fc.boolean(),
});

async function restart(node: GossipNode): Promise<void> {
  node.crash();
  await node.start({ founders });
}

test('removed founders return on empty directories, also if they first reach only each other', async (t) => {
  const returns = fc.property(fc.array(loss, { minLength: 1, maxLength: 3 }), async (losses) => {
    const net = new GossipNet();
    const { timers } = net;
    for (const member of founders) await net.add(member).start({ founders });
    const survivor = net.add(memberAt(4));
    await survivor.start({ seeds });
    await net.add(memberAt(5)).start({ seeds });
    await timers.advance(5000);
    for (const { victims, removal, isCutOff, restartsAtOnce } of losses) {
      const nodes = victims.flatMap((index) => net.nodes[index] ?? []);
      for (const node of nodes) {
        if (removal === 'leave') await timers.until(node.open.leave().then(() => node.open.gone()));
        node.loseDisk();
        if (removal === 'forget') await timers.until(survivor.open.forget(node.id));
        await timers.advance(3000);
      }
      for (const node of nodes) {
        net.sides.set(node.id, Number(isCutOff));
        await node.start({ founders });
        if (restartsAtOnce) await restart(node);
      }
      await timers.advance(3000);
      net.sides.clear();
      await timers.advance(SETTLE_MS);
      for (const node of nodes) await restart(node);
      await net.agree();
      if (!net.nodes.every(({ open }) => open.state() === 'member' && open.members().length === 5)) return false;
    }
    await net.stop();
    return true;
  });
  await t.notThrowsAsync(fc.assert(returns, { seed: SEED, numRuns: byMode(20, 80) }));
});

test('a forgotten founder that reaches another never acts as a member before it has joined', async (t) => {
  const net = new GossipNet();
  for (const member of founders) await net.add(member).start({ founders });
  const [first, second] = net.nodes;
  if (first === undefined || second === undefined) return t.fail();
  first.loseDisk();
  await net.timers.until(second.open.forget(first.id));
  await first.start({ founders });
  t.is(first.open.state(), 'joining');
  await net.stop();
});

test('a founder that first starts with seeds has lost no disk', async (t) => {
  const net = new GossipNet();
  await net.add(founders[0]).start({ founders });
  const late = net.add(founders[1]);
  await late.start({ seeds });
  await net.timers.advance(5000);
  t.false(late.audits().includes('disk lost'));
  for (const { open } of net.nodes) t.true(open.holds(late.id, 0 as Partition, 3));
  await net.stop();
});
