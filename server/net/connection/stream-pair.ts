import { Duplex } from 'node:stream';

/** Creates an in-memory socket pair. Data written to one end arrives at the other in a later tick. */
export function streamPair(): [Duplex, Duplex] {
  const end = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => {
        // Copy, because the node reuses its reply buffers.
        const copy = Buffer.from(bytes);
        setImmediate(() => {
          other().push(copy);
          done();
        });
      },
      final: (done) => {
        other().destroy();
        done();
      },
      destroy: (error, done) => {
        other().destroy();
        done(error);
      },
    });
  const pair: [Duplex, Duplex] = [end(() => pair[1]), end(() => pair[0])];
  return pair;
}
