/** Links between nodes without a common protocol version. */
import test from 'ava';
import { DiallingHandshake, ListeningHandshake } from '../../../../cluster/wire/handshake.js';
import { HELLO } from '../../../../cluster/wire/messages.js';
import { VERSION_MAX, VERSION_MIN } from '../../../../cluster/wire/versions.js';
import { Pair } from './pair.js';
import { DIALLER, DIALLER_NONCE, LISTENER, LISTENER_NONCE } from './parties.js';

const CURRENT = { versionMin: VERSION_MIN, versionMax: VERSION_MAX };

/** The ranges that the releases 0.1.0 and 1.0.0 offer. */
for (const older of [
  { versionMin: 1, versionMax: 5 },
  { versionMin: 11, versionMax: 14 },
]) {
  const reason = `peer protocol ${older.versionMax} is not supported: upgrade every node to release 1.1.0 (protocol 15) first`;
  for (const [role, dialler, listener] of [
    ['dialler', older, CURRENT],
    ['listener', CURRENT, older],
  ] as const) {
    test(`a ${role} of protocol ${older.versionMax} is refused, and both nodes log the reason`, async (t) => {
      const { peer, world } = await new Pair(dialler, listener).connect();
      t.false(peer.reachable());
      const lines = world
        .logText()
        .split('\n')
        .filter((line) => line.includes(reason));
      t.true(lines.some((line) => line.includes('the peer is not reachable')));
      t.true(lines.some((line) => line.includes('a link was refused')));
      t.is(lines.filter((line) => line.includes('closed by the peer')).length, 1);
    });
  }
}

test('a node that offers the versions 11 to 15 is accepted in both directions', async (t) => {
  const released = { versionMin: 11, versionMax: 15 };
  for (const pair of [new Pair(released, CURRENT), new Pair(CURRENT, released)]) {
    t.is((await pair.connect()).peer.version(), 15);
  }
});

test('a node that speaks only later versions is refused with both ranges', async (t) => {
  const later = VERSION_MAX + 1;
  const { peer, world } = await new Pair({ versionMin: later, versionMax: later }, CURRENT).connect();
  t.false(peer.reachable());
  t.true(world.logText().includes(`one side speaks ${VERSION_MIN} to ${VERSION_MAX}, the other ${later} to ${later}`));
  const hello = new DiallingHandshake({ ...DIALLER, ...CURRENT }, DIALLER_NONCE, LISTENER.nodeId).hello();
  const listener = new ListeningHandshake({ ...LISTENER, versionMin: later, versionMax: later }, LISTENER_NONCE);
  t.like(listener.receive(HELLO, hello), { step: 'refuse', reason: 'version', notifyPeer: true });
});
