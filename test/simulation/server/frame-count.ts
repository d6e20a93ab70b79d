import type { ExecutionContext } from 'ava';
import { BatchedWriter } from '../../../cluster/wire/batched-writer.js';
import { Peer } from '../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import { stubMethod } from '../fixtures/stub-method.js';

export interface FrameCount {
  /** All frames between nodes, including replies and those of background work. */
  frames: number;
  /** The frames that carry clients' requests to a coordinator or leader. */
  forwarded: number;
}

export function countFrames(t: ExecutionContext): FrameCount {
  const count = { frames: 0, forwarded: 0 };
  const { appended } = BatchedWriter.prototype;
  const { forward, forwardTogether, query } = Peer.prototype;
  stubMethod(t, BatchedWriter.prototype, 'appended', function (this: BatchedWriter) {
    count.frames++;
    appended.call(this);
  });
  stubMethod(t, Peer.prototype, 'forward', function (this: Peer, ...args) {
    count.forwarded++;
    forward.apply(this, args);
  });
  stubMethod(t, Peer.prototype, 'forwardTogether', function (this: Peer, ...args) {
    count.forwarded++;
    forwardTogether.apply(this, args);
  });
  stubMethod(t, Peer.prototype, 'query', function (this: Peer, handler, body) {
    if (body[0] === QUERY_KIND.reads || body[0] === QUERY_KIND.transaction) count.forwarded++;
    query.call(this, handler, body);
  });
  return count;
}
