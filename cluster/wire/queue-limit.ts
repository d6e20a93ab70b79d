import { QUEUED_BYTES_MIN, QUEUED_FRAMES_MAX, QUEUED_LONGEST_FRAMES_MAX } from './limits.js';

/**
 * The size of a link's send queue beyond which the peer is assumed not to be reading. It grows with the frames that the
 * link has carried, so that a burst of long values closes no link, and a slow peer costs little memory otherwise.
 */
export class QueueLimit {
  bytesMax = QUEUED_BYTES_MIN;

  constructor(private readonly frameBytesMax: number) {}

  /** HOT PATH. */
  noteFrame(bytes: number): void {
    const wanted = bytes * QUEUED_FRAMES_MAX;
    if (wanted > this.bytesMax) this.bytesMax = Math.min(wanted, this.frameBytesMax * QUEUED_LONGEST_FRAMES_MAX);
  }
}
