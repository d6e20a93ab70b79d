/**
 * HOT PATH. Writes to a plaintext socket with one system call. `socket.write` does the same, but also creates a request
 * object and schedules a callback, which is a large share of a short reply's cost.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export class DirectWrites {
  /** Negative if the socket has no usable descriptor, and undefined until it has connected. */
  #descriptor: number | undefined;

  constructor(readonly socket: Duplex) {}

  /** Returns how many bytes the kernel has taken. Give the rest to `socket.write`, which waits or reports the error. */
  write(bytes: Buffer, length = bytes.length): number {
    const { socket } = this;
    // The descriptor of a destroyed socket may belong to another file.
    if (!socket.writable || socket.writableLength > 0) return 0;
    this.#descriptor ??= descriptorOf(socket);
    if (this.#descriptor === undefined || this.#descriptor < 0) return 0;
    try {
      return writeSync(this.#descriptor, bytes, 0, length);
    } catch {
      return 0;
    }
  }
}

/** On Windows, the handle's `fd` is negative. */
function descriptorOf(socket: Duplex & { _handle?: { readonly fd?: number } | null }): number | undefined {
  const handle = socket._handle;
  if (!(socket instanceof Socket) || 'encrypted' in socket) return -1;
  return socket.connecting ? undefined : (handle?.fd ?? -1);
}
