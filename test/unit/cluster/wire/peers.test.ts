import test from 'ava';
import type { Member } from '../../../../cluster/membership/membership.js';
import { Peers } from '../../../../cluster/membership/peers.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Peer } from '../../../../cluster/wire/peer.js';
import { ChangingMembership } from '../../changing-membership.js';

function memberOf(name: string, peerPort = 1): Member {
  return { id: name as NodeId, host: name, port: 1, peerPort, zone: '', weight: 1 };
}

const SELF = memberOf('self');
const A = memberOf('a');
const B = memberOf('b');

/** `Peers` with stub links. Each link event is recorded as a line. */
class Fixture {
  readonly lines: string[] = [];
  readonly membership: ChangingMembership;
  readonly peers: Peers;

  constructor(...members: readonly Member[]) {
    this.membership = new ChangingMembership([SELF, ...members], [SELF.id]);
    this.peers = new Peers(this.membership, ({ id, host, peerPort }) => {
      const name = `${id}:${peerPort}`;
      const address = { host, port: peerPort };
      const start = () => this.lines.push(`dial ${name}`);
      const stop = () => this.lines.push(`stop ${name}`);
      return { id, address, start, stop } as unknown as Peer;
    });
    this.peers.onAdded(({ id, address }) => this.lines.push(`added ${id}:${address.port}`));
    this.peers.onRemoved(({ id, address }) => this.lines.push(`removed ${id}:${address.port}`));
  }

  change(...members: readonly Member[]): string[] {
    this.lines.length = 0;
    this.membership.change({ nodes: [SELF, ...members] });
    return this.lines;
  }

  ids(): string[] {
    return [...this.peers.values()].map(({ id }) => id);
  }
}

test('every other node gets a link, which is dialled on start', (t) => {
  const fixture = new Fixture(A, B);
  t.deepEqual(fixture.lines, ['added a:1', 'added b:1']);
  fixture.peers.start();
  t.deepEqual(fixture.lines.slice(2), ['dial a:1', 'dial b:1']);
  t.deepEqual(fixture.ids(), ['a', 'b']);
  t.is(fixture.peers.get(SELF.id), undefined);
});

test('links are added and removed with the membership', (t) => {
  const fixture = new Fixture();
  t.deepEqual(fixture.change(A), ['added a:1'], 'nothing is dialled yet');
  fixture.peers.start();
  t.deepEqual(fixture.change(A, B), ['added b:1', 'dial b:1']);
  const [a] = fixture.peers.values();
  t.deepEqual(fixture.change(B, A), []);
  t.is(fixture.peers.get(A.id), a);
  t.deepEqual(fixture.change(B), ['stop a:1', 'removed a:1']);
  t.deepEqual(fixture.ids(), ['b']);
  t.deepEqual(fixture.change(), ['stop b:1', 'removed b:1']);
});

test('a node with a new address gets its new link before the old one is reported removed', (t) => {
  const fixture = new Fixture(A);
  fixture.peers.start();
  let current: Peer | undefined;
  fixture.peers.onRemoved(({ id }) => {
    current = fixture.peers.get(id);
  });
  t.deepEqual(fixture.change(memberOf('a', 2)), ['stop a:1', 'removed a:1', 'added a:2', 'dial a:2']);
  t.is(current?.address.port, 2);
});

test('no link is dialled after stop', (t) => {
  const fixture = new Fixture(A);
  fixture.peers.start();
  fixture.peers.stop();
  t.is(fixture.lines.at(-1), 'stop a:1');
  t.deepEqual(fixture.change(A, B), ['added b:1']);
});
