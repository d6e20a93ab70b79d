/** This test needs its own file, because Node's internal write API is detected once per process. */
import type { Socket } from 'node:net';
import test from 'ava';
import { DirectWriter } from '../../../../cluster/wire/direct-writes.js';

/** The socket handle of a hypothetical future Node version, which passes an unknown kind of write request. */
class TCP {
  readonly writeQueueSize = 0;
  calls = 0;

  writeBuffer(_request: unknown, _bytes: Buffer): number {
    this.calls++;
    return 0;
  }
}

test('with unknown Node internals, every write falls back to the socket', (t) => {
  const handle = new TCP();
  const writer = new DirectWriter({ _handle: handle, connecting: false, writableLength: 0 } as unknown as Socket);
  const bytes = Buffer.from('PONG');
  for (let round = 1; round <= 3; round++) {
    t.is(
      writer.write(bytes, () => t.fail('unexpected write callback')),
      undefined,
    );
    // Simulates the fallback to `socket.write`.
    handle.writeBuffer({ since: 'Node 99' }, bytes);
    t.is(handle.calls, round);
  }
  t.false(Object.hasOwn(handle, 'writeBuffer'), 'the handle is left unpatched');
});
