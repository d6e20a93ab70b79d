import test from 'ava';
import { StaticMembership } from '../../../../../cluster/membership/static-membership.js';
import type { Link, LinkEvents } from '../../../../../cluster/ports/transport.js';
import { FRAME_HEADER_BYTES } from '../../../../../cluster/wire/frames.js';
import { DiallingHandshake, NONCE_BYTES } from '../../../../../cluster/wire/handshake.js';
import { FaultInjection } from '../../../../../server/net/fault-injection/fault-injection.js';
import { FakeWorld } from '../../../cluster/wire/fake-world.js';
import { DIALLER } from '../../../cluster/wire/parties.js';

const HERE = { host: '127.0.0.1', port: 1, peerPort: 101 };
const THERE = { host: '127.0.0.1', port: 2, peerPort: 102 };
const THERE_ADDRESS = { host: '127.0.0.1', port: THERE.peerPort };
const HERE_ADDRESS = { host: '127.0.0.1', port: HERE.peerPort };
const OUTAGE_MS = 500;

/** Records the events at one end of a link. */
class EventRecorder implements LinkEvents {
  readonly events: string[] = [];

  opened(): void {
    this.events.push('opened');
  }

  received(chunk: Buffer): void {
    this.events.push(chunk.length > 20 ? 'greeting' : chunk.toString('latin1'));
  }

  closed(reason: string): void {
    this.events.push(`closed: ${reason}`);
  }
}

/** Creates two nodes on one fake network. Only the local node has fault injection. */
function setUp() {
  const world = new FakeWorld();
  const membership = new StaticMembership(HERE, [HERE, THERE], 16);
  const there = membership.members().find((member) => member.peerPort === THERE.peerPort);
  if (there === undefined) throw new Error('the other node is not a member');
  const ports = world.node();
  const faults = new FaultInjection(ports.timers, () => membership.members());
  return { world, faults, there: there.id, gated: faults.transport(ports.transport), plain: ports.transport };
}

/** Sets up an outgoing link, which the test opens with `dial`. */
async function dialled() {
  const fixture = setUp();
  const near = new EventRecorder();
  const far = new EventRecorder();
  let farLink: Link | undefined;
  await fixture.plain.listen(THERE_ADDRESS, (link) => {
    farLink = link;
    return far;
  });
  const dial = () => fixture.gated.dial(THERE_ADDRESS, near);
  const respond = (text: string) => farLink?.write(Buffer.from(text));
  return { ...fixture, near, far, dial, answer: respond };
}

/** Sets up an incoming link whose handshake greeting has already been read. */
async function accepted() {
  const fixture = setUp();
  const near = new EventRecorder();
  const far = new EventRecorder();
  const nearLinks: Link[] = [];
  await fixture.gated.listen(HERE_ADDRESS, (link) => {
    nearLinks.push(link);
    return near;
  });
  const farLink = fixture.plain.dial(HERE_ADDRESS, far);
  const greeting = new DiallingHandshake(
    { ...DIALLER, nodeId: fixture.there },
    Buffer.alloc(NONCE_BYTES),
    fixture.there,
  );
  fixture.world.settle();
  farLink.write(Buffer.concat([Buffer.alloc(FRAME_HEADER_BYTES), greeting.hello()]));
  fixture.world.settle();
  const [nearLink] = nearLinks;
  if (nearLink === undefined) throw new Error('no link was accepted');
  return { ...fixture, near, far, nearLink, farLink };
}

test('without an outage, a gated link passes all traffic', async (t) => {
  const { world, near, far, dial, answer: respond } = await dialled();
  const link = dial();
  world.settle();
  link.write(Buffer.from('ping'));
  respond('pong');
  world.settle();
  link.close('done');
  world.settle();
  t.deepEqual(near.events, ['opened', 'pong', 'closed: done']);
  t.deepEqual(far.events.slice(0, 2), ['opened', 'ping']);
});

test('data sent during an outbound outage arrives afterwards, in order', async (t) => {
  const { world, faults, there, near, far, dial, answer: respond } = await dialled();
  const link = dial();
  world.settle();
  faults.dropPeer(there, 'out', OUTAGE_MS);
  t.false(link.write(Buffer.from('one')));
  t.false(link.write(Buffer.from('two')));
  t.is(link.queuedBytes(), 6);
  respond('heard');
  world.advance(OUTAGE_MS - 1);
  t.deepEqual(far.events, ['opened']);
  t.deepEqual(near.events, ['opened', 'heard']);
  world.advance(1);
  t.deepEqual(far.events, ['opened', 'one', 'two']);
  t.is(link.queuedBytes(), 0);
});

test('data held by an inbound outage arrives afterwards', async (t) => {
  const { world, faults, there, near, far, dial, answer: respond } = await dialled();
  const link = dial();
  world.settle();
  faults.dropPeer(there, 'in', OUTAGE_MS);
  link.write(Buffer.from('out'));
  respond('one');
  world.settle();
  respond('two');
  world.advance(OUTAGE_MS - 1);
  t.deepEqual(far.events, ['opened', 'out']);
  t.deepEqual(near.events, ['opened']);
  world.advance(1);
  t.deepEqual(near.events, ['opened', 'one', 'two']);
});

test('an outage of 0 ms cancels the current outage', async (t) => {
  const { world, faults, there, far, dial } = await dialled();
  const link = dial();
  world.settle();
  faults.dropPeer(there, 'both', OUTAGE_MS);
  link.write(Buffer.from('one'));
  faults.dropPeer(there, 'both', 0);
  world.settle();
  t.deepEqual(far.events, ['opened', 'one']);
});

for (const direction of ['in', 'out', 'both'] as const) {
  test(`a link dialled during an outage (${direction}) opens only afterwards`, async (t) => {
    const { world, faults, there, near, dial } = await dialled();
    faults.dropPeer(there, direction, OUTAGE_MS);
    dial();
    world.advance(OUTAGE_MS - 1);
    t.deepEqual(near.events, []);
    world.advance(1);
    t.deepEqual(near.events, ['opened']);
  });

  test(`a link dialled and closed during an outage (${direction}) never connects`, async (t) => {
    const { world, faults, there, near, far, dial } = await dialled();
    faults.dropPeer(there, direction, OUTAGE_MS);
    dial().close('late');
    world.advance(OUTAGE_MS * 2);
    t.deepEqual(near.events, ['closed: late']);
    t.deepEqual(far.events, []);
  });

  test(`a link closed during an outage (${direction}) emits one local close event`, async (t) => {
    const { world, faults, there, near, dial } = await dialled();
    const link = dial();
    world.settle();
    faults.dropPeer(there, direction, OUTAGE_MS);
    link.close('silent');
    world.advance(OUTAGE_MS * 2);
    t.deepEqual(near.events, ['opened', 'closed: silent']);
  });
}

test('the peer does not see a close during an outbound outage', async (t) => {
  const { world, faults, there, far, dial } = await dialled();
  const link = dial();
  world.settle();
  faults.dropPeer(there, 'out', OUTAGE_MS);
  link.close('silent');
  world.advance(OUTAGE_MS - 1);
  t.deepEqual(far.events, ['opened']);
  world.advance(1);
  t.deepEqual(far.events, ['opened', 'closed: the other end closed the connection']);
});

test('an incoming link is gated by the node ID in its greeting', async (t) => {
  const { world, faults, there, near, far, nearLink, farLink } = await accepted();
  faults.dropPeer(there, 'both', OUTAGE_MS);
  nearLink.write(Buffer.from('reply'));
  farLink.write(Buffer.from('request'));
  world.advance(OUTAGE_MS - 1);
  t.deepEqual(near.events, ['opened', 'greeting']);
  t.deepEqual(far.events, ['opened']);
  world.advance(1);
  t.deepEqual(near.events, ['opened', 'greeting', 'request']);
  t.deepEqual(far.events, ['opened', 'reply']);
});
