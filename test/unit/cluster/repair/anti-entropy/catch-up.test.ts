import test from 'ava';
import { encodeHintCount } from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import { ELIGIBLE_DELAY_MS } from '../../../../../cluster/quorum/eligibility/limits.js';
import { CatchUp } from '../../../../../cluster/repair/anti-entropy/catch-up.js';
import { CATCH_UP_RETRY_MS } from '../../../../../cluster/repair/anti-entropy/limits.js';
import { LeadingNode, W } from '../../quorum/eligibility/leading-node.js';

const NODES = 5;
/** With this node they are all but W - 1. */
const ENOUGH = NODES - W;

/** A node that catches up. `differs`: places of those whose rows are not the same yet. */
function open(): { readonly node: LeadingNode; readonly differs: Set<number>; readonly compared: number[] } {
  const node = new LeadingNode(NODES);
  const differs = new Set<number>();
  const compared: number[] = [];
  new CatchUp({
    timers: node.world.timers,
    leaders: node.leads,
    others: node.others,
    memberCount: () => NODES,
    writersMin: W,
    compare: async ({ id }) => {
      const place = node.peers.findIndex((peer) => peer.id === id);
      compared.push(place);
      return !differs.has(place);
    },
  }).start();
  return { node, differs, compared };
}

test('a node has missed nothing any more once it has caught up with all others but W - 1, and not before', async (t) => {
  const { node, compared } = open();
  const met = node.peers.slice(0, ENOUGH);
  for (const [at, peer] of met.entries()) {
    t.false(node.leads.isCaughtUp, `after ${at}`);
    peer.turn(true);
    await node.world.timers.advance(CATCH_UP_RETRY_MS);
    await node.note(...met);
  }
  t.true(node.leads.isCaughtUp);
  t.deepEqual(compared, [0, 1, 2], 'each once');
});

test('who has still to bring something to a node, or holds other rows, does not count', async (t) => {
  const { node, differs, compared } = open();
  const [owing, differing, ...others] = node.peers.slice(0, ENOUGH);
  if (owing === undefined || differing === undefined) throw new Error('there are five nodes');
  differs.add(1);
  for (const peer of [owing, differing, ...others]) peer.turn(true);
  const pass = async (owed: number): Promise<void> => {
    for (let ms = 0; ms < 3 * CATCH_UP_RETRY_MS; ms += 10) {
      for (const { sent, message } of node.questions(owing))
        if (message.kind === 'owed') sent.reply(encodeHintCount(owed));
      await node.note(differing, ...others);
      await node.world.timers.advance(10);
    }
  };
  await pass(1);
  t.false(compared.includes(0), 'its hints come first');
  await pass(0);
  t.true(compared.includes(0));
  t.false(node.leads.isCaughtUp);
  differs.clear();
  await pass(0);
  t.true(node.leads.isCaughtUp);
});

test('a node that was out again begins anew', async (t) => {
  const { node, compared } = open();
  const met = node.peers.slice(0, ENOUGH);
  for (const peer of met) peer.turn(true);
  await node.world.timers.advance(CATCH_UP_RETRY_MS);
  await node.note(...met);
  t.true(node.leads.isCaughtUp);
  const [first] = met;
  if (first !== undefined) node.tell(first, { node: node.self, revoked: node.leads.epoch });
  t.false(node.leads.isCaughtUp);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS);
  t.false(node.leads.isCaughtUp);
  await node.note(...met);
  t.true(node.leads.isCaughtUp);
  t.deepEqual(compared, [0, 1, 2, 0, 1, 2]);
});

test('a node that has caught up while it is out compares nothing again before it comes in', async (t) => {
  const { node, compared } = open();
  const met = node.peers.slice(0, ENOUGH);
  const [first] = met;
  if (first === undefined) throw new Error('there are five nodes');
  for (const peer of met) peer.turn(true);
  node.tell(first, { node: node.self, revoked: node.leads.epoch });
  await node.world.timers.advance(CATCH_UP_RETRY_MS);
  await node.note(...met);
  t.deepEqual(compared, [0, 1, 2]);
  await node.world.timers.advance(ELIGIBLE_DELAY_MS);
  await node.note(...met);
  t.true(node.leads.isCaughtUp);
});
