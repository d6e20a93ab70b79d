import { createHash } from 'node:crypto';
import test from 'ava';
import { KeyspaceAgreement } from '../../../../../cluster/placement/keyspaces/keyspace-agreement.js';
import { keyspaceText } from '../../../../../cluster/placement/keyspaces/keyspace-text.js';
import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { QuorumChanges } from '../../../../../cluster/placement/keyspaces/quorum-changes.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { FakeWorld } from '../../wire/fake-world.js';

const DEFAULT: KeyspaceRow = {
  prefix: '',
  n: 3,
  r: 2,
  w: 2,
  sloppy: true,
  reconcile: 'newest',
  durability: 'log',
};
const CART: KeyspaceRow = { ...DEFAULT, prefix: 'cart:', reconcile: 'siblings' };
const ID = 'bb'.repeat(20) as NodeId;

/** A node that compares its keyspace configuration with that of a reconfigurable peer. */
class Comparison {
  readonly world = new FakeWorld();
  readonly agreement: KeyspaceAgreement;
  /** Failures for the next queries, in order. Later queries succeed. */
  faults: ('timeout' | 'refused' | 'unreachable')[] = [];
  there: KeyspaceAgreement;
  readonly peer: Peer;

  constructor(here: readonly KeyspaceRow[], there: readonly KeyspaceRow[]) {
    this.agreement = new KeyspaceAgreement(this.world.node().log, new QuorumChanges(new Keyspaces(here)));
    this.there = new KeyspaceAgreement(this.world.node().log, new QuorumChanges(new Keyspaces(there)));
    const query = (handler: ReplyHandler, request: Buffer): void => {
      const fault = this.faults.shift();
      if (fault !== undefined) handler.failed(this.peer, fault);
      else if (request.readUInt8(0) !== QUERY_KIND.keyspaces) throw new Error('unexpected query kind');
      else this.there.respond(ID, request.subarray(1), (reply) => handler.forwardReplied(this.peer, reply));
    };
    this.peer = { id: ID, address: { host: 'there', port: 17_001 }, query } as unknown as Peer;
  }

  async difference(): Promise<string | undefined> {
    await this.agreement.compare(this.peer);
    return this.agreement.differences().get(ID);
  }

  restartPeerWith(rows: readonly KeyspaceRow[]): void {
    this.there = new KeyspaceAgreement(this.world.node().log, new QuorumChanges(new Keyspaces(rows)));
  }
}

test('nodes with the same keyspaces agree, in any order', async (t) => {
  const comparison = new Comparison([DEFAULT, CART], [CART, DEFAULT]);
  t.is(await comparison.difference(), undefined);
  t.deepEqual(comparison.world.log, []);
});

test('a node that needs a fill reports its record, but not to an earlier release', (t) => {
  const earlier = keyspaceText([{ ...DEFAULT, n: 1 }]);
  const changes = new QuorumChanges(new Keyspaces([DEFAULT]), [earlier]);
  const { respond } = new KeyspaceAgreement(new FakeWorld().node().log, changes);
  const digest = createHash('sha256').update(changes.text).digest();
  const replies: string[] = [];
  for (const request of [digest, Buffer.concat([digest, Buffer.from(changes.text)])])
    respond(ID, request, (reply) => replies.push(reply.toString('latin1')));
  t.deepEqual(replies, ['\x01', `\x03\x39\0\0\0${changes.text}\x39\0\0\0${earlier}`]);
});

test('a node learns the keyspaces of a peer from its request', async (t) => {
  const changes = new QuorumChanges(new Keyspaces([DEFAULT]));
  const comparison = new Comparison([{ ...DEFAULT, n: 1 }], [DEFAULT]);
  comparison.there = new KeyspaceAgreement(comparison.world.node().log, changes);
  await comparison.difference();
  t.deepEqual(changes.unfilled, [keyspaceText([{ ...DEFAULT, n: 1 }])]);
});

test('each field that differs is named', async (t) => {
  const rows: [Partial<KeyspaceRow>, string][] = [
    [{ n: 1 }, 'n=3 here and n=1 there'],
    [{ r: 1 }, 'r=2 here and r=1 there'],
    [{ w: 3 }, 'w=2 here and w=3 there'],
    [{ sloppy: false }, 'sloppy=yes here and sloppy=no there'],
    [{ reconcile: 'siblings' }, 'reconcile=newest here and reconcile=siblings there'],
    [{ durability: 'fsync' }, 'durability=log here and durability=fsync there'],
    [{ n: 5, r: 3 }, 'n=3 r=2 here and n=5 r=3 there'],
  ];
  for (const [changed, expected] of rows) {
    const comparison = new Comparison([DEFAULT, CART], [{ ...DEFAULT, ...changed }, CART]);
    t.is(await comparison.difference(), `"" has ${expected}`);
  }
});

test('a keyspace on only one node is reported with its prefix escaped', async (t) => {
  const odd = { ...DEFAULT, prefix: 'a "b\n\xff' };
  t.is(await new Comparison([DEFAULT, CART], [DEFAULT]).difference(), '"cart:" is here only');
  t.is(await new Comparison([DEFAULT], [DEFAULT, odd]).difference(), '"a \\"b\\n?" is there only');
});

test('a difference is logged once, and again when it changes or goes away', async (t) => {
  const comparison = new Comparison([DEFAULT], [{ ...DEFAULT, n: 1 }]);
  for (let link = 0; link < 5; link++) await comparison.difference();
  t.is(comparison.world.log.length, 1);
  t.like(comparison.world.log[0], {
    level: 'warn',
    fields: { node: ID, peer: 'there:17001', rows: '"" has n=3 here and n=1 there' },
  });
  comparison.restartPeerWith([{ ...DEFAULT, n: 2 }]);
  t.is(await comparison.difference(), '"" has n=3 here and n=2 there');
  comparison.restartPeerWith([DEFAULT]);
  t.is(await comparison.difference(), undefined);
  t.deepEqual(
    comparison.world.log.map(({ level }) => level),
    ['warn', 'warn', 'info'],
  );
});

test('a keyspace comparison is retried after a timeout, but not if refused or unreachable', async (t) => {
  const comparison = new Comparison([DEFAULT], [{ ...DEFAULT, n: 1 }]);
  comparison.faults = ['refused'];
  t.is(await comparison.difference(), undefined);
  comparison.faults = ['timeout', 'timeout', 'unreachable'];
  t.is(await comparison.difference(), undefined);
  comparison.faults = ['timeout', 'timeout'];
  t.is(await comparison.difference(), '"" has n=3 here and n=1 there');
});
