import test from 'ava';
import type { Keys } from '../../../../cluster/executor/keys.js';
import { siblingsOffset, siblingValue } from '../../../../cluster/versioning/encoded.js';
import { frameBytesMax } from '../../../../cluster/wire/limits.js';
import { Queries } from '../../../../cluster/wire/queries.js';
import { addressAt } from '../../address-at.js';
import type { SentBody } from '../../fake-peer.js';
import {
  actorNamed,
  memberOf,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_PEER,
  VALUE_BYTES_MAX,
} from '../../scripted-node.js';

const MEMORY_BYTES = 100_000_000;

test('a transaction can read values whose total size exceeds a frame', async (t) => {
  const leader = await ScriptedNode.open({ memoryBytesMax: MEMORY_BYTES, core: { self: memberOf(1).id } });
  // With the first primary down, this node is the keys' leader.
  leader.peer(0).up = false;
  const scripted = await ScriptedNode.open({ memoryBytesMax: MEMORY_BYTES });
  const frameMax = frameBytesMax(VALUE_BYTES_MAX);
  const keys = Array.from({ length: Math.ceil(frameMax / VALUE_BYTES_MAX) }, (_, at) => `${at}`);
  for (const [at, key] of keys.entries()) {
    const value = String.fromCharCode(0x61 + at).repeat(VALUE_BYTES_MAX);
    leader.hold(key, objectWith({ actor: actorNamed('a'), counter: 5, value }), SLOT_OF_PEER);
  }
  const served = new Queries();
  leader.core.serve(served);
  const { queries } = scripted.peer(0);
  const pass = (sent: SentBody): void => {
    served.dispatch(scripted.peer(1).id, sent.body, (reply) => {
      t.true(reply.length < frameMax);
      sent.reply(reply);
    });
  };
  const addresses = keys.map((key) => addressAt(partitionOfSlot(SLOT_OF_PEER), 0, key));
  const seen: string[] = [];
  let ended: unknown = 'not yet';
  const run = (within: Keys, end: () => void): void => {
    for (const address of addresses) {
      within.get(address, undefined, (_state, _failure, object) => {
        if (object !== undefined) seen.push(siblingValue(object, siblingsOffset(object)).toString('latin1', 0, 1));
      });
    }
    end();
  };
  scripted.openClient().session.transact(
    addresses.map((address) => ({ address, reads: true })),
    run,
    (failure) => {
      ended = failure;
    },
  );
  for (let tick = 0, passed = 0; ended === 'not yet' && tick < 100; tick++) {
    await scripted.advance(0);
    await leader.advance(0);
    leader.peer(1).replySameToReads();
    for (; passed < queries.length; passed++) pass(queries[passed]);
  }
  t.is(ended, undefined);
  t.is(seen.join(''), 'abcdefghijklmnopqrstuvwxyz'.slice(0, keys.length));
});
