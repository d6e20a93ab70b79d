/** Receipts of plain writes, on a real link. One `LinkNotices` serves both ends, which differ in their node ids. */

import test from 'ava';
import type { Placement } from '../../../../cluster/placement/placement.js';
import { PUT_ENTRY_BYTES, PutLog } from '../../../../cluster/quorum/batches/put-log.js';
import { Receipts } from '../../../../cluster/quorum/batches/receipts.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { decodeReply } from '../../../../cluster/routing/forward-message.js';
import { PutReceipts } from '../../../../cluster/routing/put-receipts.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';
import { LinkNotices } from '../../../../cluster/wire/link-notices.js';
import { VERSION_MAX } from '../../../../cluster/wire/versions.js';
import { SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { addressAt } from '../../address-at.js';
import { OBJECT } from '../wire/golden.js';
import { Pair, ReplyLog } from '../wire/pair.js';
import { DIALLER, LISTENER } from '../wire/parties.js';

const ORIGIN = 'cc'.repeat(20) as NodeId;
const DOT = { actor: 'a1b2c3d4e5f60007' as ActorId, counter: 9 };
const TICKET = { id: 5, confirmed: 4 };
const ADDRESS = addressAt(0, 3, 'key');

async function connect(leader: NodeId, replica: NodeId, versionMax = VERSION_MAX) {
  const notices = new LinkNotices();
  const pair = await new Pair({ versionMax }, { versionMax }, { notices }).connect();
  const receiptsOfNode = () => new Receipts({ world: pair.world.node(), hybridClock: { last: 0 } as HybridClock });
  const issuer = new PutReceipts(leader, receiptsOfNode(), notices);
  const receipts = receiptsOfNode();
  // The later one receives the notices.
  new PutReceipts(replica, receipts, notices);
  const placement = { written: 1, targets: [{ id: replica, peer: pair.peer }] } as unknown as Placement;
  return {
    pair,
    notices,
    issue: () => issuer.issue(ORIGIN, TICKET, DOT, placement),
    async reportedDot() {
      const report = await receipts.report(ORIGIN, leader, TICKET.id);
      return report.kind === 'committed' ? decodeReply(report.reply).dot : report.kind;
    },
  };
}

test('a receipt matches its golden bytes', async (t) => {
  const { pair, notices, issue } = await connect(DIALLER.nodeId, LISTENER.nodeId);
  const bodies: string[] = [];
  notices.receive = (_from, bytes, start, end) => void bodies.push(bytes.toString('hex', start, end));
  issue();
  pair.world.settle();
  t.deepEqual(bodies, [], 'it causes no write of its own');
  pair.peer.get(new ReplyLog(), ADDRESS, 0);
  pair.world.settle();
  t.deepEqual(bodies, [`${ORIGIN}04000000000000000500000000000000120000000004${DOT.actor}0900000000000000`]);
});

test("a replica that reads a leader's write has its receipt", async (t) => {
  const { pair, issue, reportedDot } = await connect(LISTENER.nodeId, DIALLER.nodeId);
  pair.requests.respond = ({ from, id }) => from.replyGet(id, false, OBJECT, OBJECT.length);
  issue();
  pair.peer.get(new ReplyLog(), ADDRESS, 0);
  pair.world.settle();
  t.deepEqual(await reportedDot(), DOT);
});

test('a put that arrives after its request was fenced is not stored', async (t) => {
  const { pair, issue, reportedDot } = await connect(DIALLER.nodeId, LISTENER.nodeId);
  const replies = new ReplyLog();
  issue();
  pair.peer.put(replies, ADDRESS, 0, OBJECT, OBJECT.length);
  t.is(await reportedDot(), 'none');
  pair.world.settle();
  t.deepEqual([replies.lines, pair.requests.received], [['unreachable'], []]);
});

test('a peer of protocol 16 gets no receipt', async (t) => {
  const { pair, issue, reportedDot } = await connect(DIALLER.nodeId, LISTENER.nodeId, 16);
  issue();
  pair.peer.put(new ReplyLog(), ADDRESS, 0, OBJECT, OBJECT.length);
  pair.world.settle();
  t.is(pair.requests.received.length, 1);
  t.is(await reportedDot(), 'none');
});

test('a log keeps every unconfirmed receipt, and says which ones it may have dropped', (t) => {
  const random = new Prng(SEED);
  const [log, entry] = [new PutLog(), Buffer.alloc(PUT_ENTRY_BYTES)];
  let confirmed = 1;
  for (let id = 1; id <= 20_000; id++) {
    if (random.chance(0.002)) confirmed = random.between(confirmed, id);
    entry.writeUInt32LE(id, 0);
    entry.writeUInt32LE(id, PUT_ENTRY_BYTES - 4);
    log.add(entry, 0, confirmed);
    if (!random.chance(0.02)) continue;
    const asked = random.between(log.droppedId + 1, id);
    t.true(log.droppedId < confirmed);
    t.is(log.replyTo(asked)?.readUInt32LE(14), asked);
  }
  t.true(log.droppedId > 0);
});
