/** In a file of its own: how Node writes is learned once a process. */
import type { Socket } from 'node:net';
import test from 'ava';
import { DirectWriter } from '../../../../cluster/wire/direct-writes.js';

/** The handle of a Node that is yet to come: its streams give it something else than those that are known. */
class TCP {
  readonly writeQueueSize = 0;
  calls = 0;

  writeBuffer(_request: unknown, _bytes: Buffer): number {
    this.calls++;
    return 0;
  }
}

test('where Node writes in a way that is not known, every write is left to the socket', (t) => {
  const handle = new TCP();
  const writer = new DirectWriter({ _handle: handle, connecting: false, writableLength: 0 } as unknown as Socket);
  const bytes = Buffer.from('PONG');
  for (let round = 1; round <= 3; round++) {
    t.is(
      writer.write(bytes, () => t.fail('it was not written')),
      undefined,
    );
    // As the socket's own `write` does then.
    handle.writeBuffer({ since: 'Node 99' }, bytes);
    t.is(handle.calls, round);
  }
  t.false(Object.hasOwn(handle, 'writeBuffer'), 'the handle is as Node made it');
});
