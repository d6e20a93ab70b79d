import test from 'ava';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { FRAME_HEADER_BYTES } from '../../../../cluster/wire/frames.js';
import {
  DiallingHandshake,
  type HandshakeStep,
  ListeningHandshake,
  type Party,
} from '../../../../cluster/wire/handshake.js';
import { CHALLENGE, HELLO, PROOF, READY } from '../../../../cluster/wire/messages.js';
import { GOLDEN } from './golden.js';
import { DIALLER, DIALLER_NONCE, LISTENER, LISTENER_NONCE } from './parties.js';

const body = (frame: Buffer) => frame.subarray(FRAME_HEADER_BYTES);

function dialler(party: Partial<Party> = {}) {
  return new DiallingHandshake({ ...DIALLER, ...party }, DIALLER_NONCE, LISTENER.nodeId);
}

function listener(party: Partial<Party> = {}) {
  return new ListeningHandshake({ ...LISTENER, ...party }, LISTENER_NONCE);
}

function sent(step: HandshakeStep): Buffer {
  if (step.step === 'refuse' || step.body === undefined) throw new Error(`nothing was sent: ${JSON.stringify(step)}`);
  return step.body;
}

test('a handshake matches the golden bytes', (t) => {
  const [d, l] = [dialler(), listener()];
  t.deepEqual(d.hello(), body(GOLDEN.hello));
  t.deepEqual(l.receive(HELLO, d.hello()), { step: 'send', kind: CHALLENGE, body: body(GOLDEN.challenge) });
  t.deepEqual(d.receive(CHALLENGE, body(GOLDEN.challenge)), { step: 'send', kind: PROOF, body: body(GOLDEN.proof) });
  const { nodeId, actor } = DIALLER;
  t.deepEqual(l.receive(PROOF, body(GOLDEN.proof)), {
    step: 'ready',
    identity: { nodeId, actor, version: 5, versionMin: 5 },
    kind: READY,
    body: body(GOLDEN.ready),
    extension: Buffer.alloc(0),
  });
  t.like(d.receive(READY, body(GOLDEN.ready)), { step: 'ready', identity: { nodeId: LISTENER.nodeId } });
});

test('the highest version that both speak is chosen', (t) => {
  const d = dialler({ versionMin: 2, versionMax: 5 });
  const l = listener({ versionMin: 1, versionMax: 3 });
  const proof = sent(d.receive(CHALLENGE, sent(l.receive(HELLO, d.hello()))));
  const ready = l.receive(PROOF, proof);
  t.like(ready, { identity: { version: 3 } });
  t.like(d.receive(READY, sent(ready)), { identity: { version: 3 } });
});

test('either side rejects an incompatible node with the reason', (t) => {
  const rows: [Partial<Party>, string][] = [
    [{ clusterName: 'other' }, 'cluster'],
    [{ partitionCount: 128 }, 'partitions'],
    [{ versionMin: 1, versionMax: 4 }, 'version'],
  ];
  for (const [party, reason] of rows) {
    t.like(listener(party).receive(HELLO, dialler().hello()), { step: 'refuse', reason, notifyPeer: true });
    t.like(listener().receive(HELLO, dialler(party).hello()), { step: 'refuse', reason, notifyPeer: true });
    const challenge = sent(listener(party).receive(HELLO, dialler(party).hello()));
    t.like(dialler().receive(CHALLENGE, challenge), { step: 'refuse', reason, notifyPeer: true });
  }
  t.like(listener().receive(HELLO, dialler({ nodeId: LISTENER.nodeId }).hello()), { reason: 'self' });
  const wrongTarget = new DiallingHandshake(DIALLER, DIALLER_NONCE, 'cc'.repeat(20) as NodeId);
  t.like(wrongTarget.receive(CHALLENGE, body(GOLDEN.challenge)), { step: 'refuse', reason: 'node' });
});

test('a wrong secret is refused by both sides', (t) => {
  const [d, l] = [dialler({ secrets: ['wrong'] }), listener()];
  const proof = sent(d.receive(CHALLENGE, sent(l.receive(HELLO, d.hello()))));
  t.like(l.receive(PROOF, proof), { step: 'refuse', reason: 'secret', notifyPeer: true });
  t.like(d.receive(READY, body(GOLDEN.ready)), { step: 'refuse', reason: 'secret', notifyPeer: true });
});

test('a proof reflected back to its sender is rejected', (t) => {
  const d = dialler();
  d.receive(CHALLENGE, body(GOLDEN.challenge));
  t.like(d.receive(READY, body(GOLDEN.proof)), { step: 'refuse', reason: 'secret' });
});

test('tampering with any byte of the handshake is detected', (t) => {
  const flips = { hello: GOLDEN.hello, challenge: GOLDEN.challenge, proof: GOLDEN.proof, ready: GOLDEN.ready };
  for (const [name, frame] of Object.entries(flips)) {
    for (let at = 0; at < body(frame).length; at++) {
      const pass = (passing: string, bytes: Buffer) => {
        const copy = Buffer.from(bytes);
        if (passing === name) copy.writeUInt8(copy.readUInt8(at) ^ 1, at);
        return copy;
      };
      const [d, l] = [dialler(), listener()];
      let step = l.receive(HELLO, pass('hello', d.hello()));
      if (step.step !== 'refuse') step = d.receive(CHALLENGE, pass('challenge', sent(step)));
      if (step.step !== 'refuse') step = l.receive(PROOF, pass('proof', sent(step)));
      if (step.step !== 'refuse') step = d.receive(READY, pass('ready', sent(step)));
      t.is(step.step, 'refuse', `${name} byte ${at}`);
    }
  }
});

test('HELLO may have extra bytes from a later version, but may not be truncated', (t) => {
  const [d, l] = [dialler(), listener()];
  t.is(l.receive(HELLO, Buffer.concat([d.hello(), Buffer.from('later')])).step, 'send');
  for (let end = 0; end < d.hello().length; end++) {
    t.like(listener().receive(HELLO, d.hello().subarray(0, end)), { step: 'refuse', reason: 'malformed' });
  }
});

test('the handshake extension is delivered once the peer is authenticated', (t) => {
  const [d, l] = [
    dialler({ extension: Buffer.from('from the dialler') }),
    listener({ extension: Buffer.from('from the listener') }),
  ];
  const ready = l.receive(PROOF, sent(d.receive(CHALLENGE, sent(l.receive(HELLO, d.hello())))));
  t.like(ready, { step: 'ready', extension: Buffer.from('from the dialler') });
  t.like(d.receive(READY, sent(ready)), { step: 'ready', extension: Buffer.from('from the listener') });
});

test('a client that does not speak the peer protocol gets no reply', (t) => {
  t.like(listener().receive(HELLO, Buffer.from('GET / HTTP/1.1\r\n'.repeat(9))), { step: 'refuse', notifyPeer: false });
  t.like(listener().receive(PROOF, body(GOLDEN.proof)), { step: 'refuse', notifyPeer: false });
  t.like(dialler().receive(READY, body(GOLDEN.ready)), { step: 'refuse', reason: 'malformed', notifyPeer: true });
});

test('two nodes connect exactly if they have a secret in common', (t) => {
  const lists = ['a', 'b', 'ab', 'ba', 'bc', 'cd', 'cda'].map((letters) => [...letters]);
  for (const [ours, theirs] of lists.flatMap((one) => lists.map((other) => [one, other]))) {
    const [d, l] = [dialler({ secrets: ours }), listener({ secrets: theirs })];
    const step = l.receive(PROOF, sent(d.receive(CHALLENGE, sent(l.receive(HELLO, d.hello())))));
    if (ours.some((secret) => theirs.includes(secret))) t.is(d.receive(READY, sent(step)).step, 'ready');
    else t.like(step, { step: 'refuse', reason: 'secret' });
  }
});

test('a listener with two secrets answers a released dialler with the released bytes', (t) => {
  const l = listener({ secrets: ['another', ...LISTENER.secrets] });
  t.deepEqual(sent(l.receive(HELLO, body(GOLDEN.hello))), body(GOLDEN.challenge));
  t.deepEqual(sent(l.receive(PROOF, body(GOLDEN.proof))), body(GOLDEN.ready));
});
