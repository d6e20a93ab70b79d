import test from 'ava';
import { checkStandalone } from '../../../../cluster/membership/open-membership.js';
import { STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { GossipNet } from './gossip-net.js';
import { memberAt, PARTITIONS } from './membership-fixtures.js';

const FORMAT_ROW = storageKey(STORAGE_KIND.membership, 0, 0, 'format').toString('latin1');
const TWO = [memberAt(1), memberAt(2)];
const THREE = [...TWO, memberAt(3)];

test('a membership that a later version has written is refused with a clear message', async (t) => {
  const net = new GossipNet();
  const node = net.add(memberAt(1));
  await node.start({ founders: TWO });
  node.crash();
  node.disk?.rows.set(FORMAT_ROW, Buffer.of(2, 0));
  await t.throwsAsync(node.start({ founders: TWO }), {
    message: 'the membership in the data directory has format 2; this version reads up to 1: start the newer version',
  });
});

test('a corrupt membership row is ignored and recovered through gossip', async (t) => {
  const net = new GossipNet();
  for (const member of THREE) await net.add(member).start({ founders: THREE });
  await net.agree();
  const [first, second] = net.nodes;
  if (first === undefined || second === undefined) return t.fail();
  t.is(await net.timers.until(second.open.leave()), undefined);
  await net.agree();
  first.crash();
  const event = [...(first.disk?.rows.keys() ?? [])].filter((key) => key.slice(4).startsWith('e')).at(-1);
  first.disk?.rows.set(event ?? '', Buffer.alloc(0));
  await first.start({ founders: THREE });
  t.true(first.log.lines.some(({ message }) => message === 'a membership row is damaged'));
  await net.timers.advance(3000);
  await net.agree();
  t.is(first.open.members().length, 2);
  await net.stop();
});

test('configured founders apply only until the membership log has events', async (t) => {
  const net = new GossipNet();
  for (const member of TWO) await net.add(member).start({ founders: TWO });
  const [first, second] = net.nodes;
  if (first === undefined || second === undefined) return t.fail();
  first.crash();
  await first.start({ founders: THREE });
  t.is(first.open.members().length, 3);
  second.crash();
  await second.start({ founders: THREE });
  await net.agree();
  t.is(await net.timers.until(second.open.leave()), undefined);
  await net.timers.advance(3000);
  first.crash();
  await first.start({ founders: TWO });
  t.deepEqual(
    first.open.members().map(({ id }) => id),
    THREE.map(({ id }) => id)
      .filter((id) => id !== second.id)
      .sort(),
  );
  await net.stop();
});

test('a founder restarted without its peer list stays in its cluster', async (t) => {
  const net = new GossipNet();
  for (const member of THREE) await net.add(member).start({ founders: THREE });
  const [first] = net.nodes;
  if (first === undefined) return t.fail();
  first.crash();
  await first.start({});
  t.is(first.open.members().length, 3);
  t.is(first.open.state(), 'member');
  await net.stop();
});

test('a standalone node refuses the data directory of a cluster member', async (t) => {
  const net = new GossipNet();
  const [first, second] = TWO.map((member) => net.add(member));
  if (first === undefined || second === undefined) return t.fail();
  const startStandalone = async () => {
    first.crash();
    const store = new MemoryStore(net.timers, first.disk ? { disk: first.disk } : {});
    await net.timers.until(checkStandalone(first.log, store, PARTITIONS));
  };
  await first.start({});
  await t.notThrowsAsync(startStandalone(), 'the cluster never had another member');
  await first.start({});
  await second.start({ seeds: [{ host: first.member.host, port: first.member.peerPort }] });
  await net.agree();
  await net.timers.advance(3000);
  t.is(first.open.members().length, 2);
  await t.throwsAsync(startStandalone(), {
    message: /a cluster that 2 nodes have been part of.*'cluster-secret-file'/,
  });
  await net.stop();
});
