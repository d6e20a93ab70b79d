/**
 * HOT PATH. Makes all sockets read into one shared buffer. By default Node allocates 64 KiB for each read on an
 * accepted socket, so short requests land in memory outside the CPU cache, which makes them slower to parse.
 * `net.connect` avoids this with `onread`, but servers lack that option. Short reads are batched and delivered once all
 * ready sockets have been read (`ports/node-timers.ts`).
 */
import net from 'node:net';
import { viewOf } from '../bytes/short-bytes.js';
import { afterReads } from '../ports/node-timers.js';

/** Matches libuv's read size. */
const READ_BYTES = 64 * 1024;

/**
 * The parts of a socket's handle that are needed here. Node's `tls` and `http2` make sockets from handles in the same
 * way.
 */
interface Handle {
  reading: boolean;
  readStop(): number;
}

/**
 * Maximum size of a read that is buffered. Larger reads are delivered immediately, because copying them would cost more
 * than it saves.
 */
const SHORT_READ_BYTES = 4 * 1024;
const GATHERED_BYTES = 256 * 1024;

type Received = (bytes: Buffer) => void;

/**
 * Holds the area that sockets read into, followed by the buffered reads. Each buffered read has a callback and an end
 * offset.
 */
const gathered = Buffer.allocUnsafeSlow(READ_BYTES + GATHERED_BYTES);
const memory = gathered.subarray(0, READ_BYTES);
const gatheredMemory = gathered.buffer;
const receivers: (Received | undefined)[] = [];
const ends: number[] = [];
let count = 0;
let isDelivering = false;

/** Passes on all collected reads in their order. */
function deliverReads(): void {
  if (isDelivering || count === 0) return;
  isDelivering = true;
  for (let i = 0, start = READ_BYTES; i < count; start = ends[i++]) {
    receivers[i]?.(viewOf(gatheredMemory, start, ends[i] - start));
    receivers[i] = undefined;
  }
  count = 0;
  isDelivering = false;
}

/** Handles `length` bytes just read into `memory`, either batching them or delivering them immediately. */
function onRead(received: Received, length: number): void {
  const at = count === 0 ? READ_BYTES : ends[count - 1];
  if (length > SHORT_READ_BYTES || at + length > gathered.length) {
    // Deliver earlier reads first, since they may be from the same socket.
    deliverReads();
    received(memory.subarray(0, length));
    return;
  }
  if (count === 0) afterReads(deliverReads);
  gathered.copyWithin(at, 0, length);
  receivers[count] = received;
  ends[count++] = at + length;
}

function sharedReads(received: Received): net.OnReadOpts {
  return {
    buffer: memory,
    callback: (length) => {
      onRead(received, length);
      return true;
    },
  };
}

/** Ensures that batched reads are delivered before the socket's end, error or close is handled. */
function deliverBeforeEnd(socket: net.Socket): net.Socket {
  return socket.on('end', deliverReads).on('error', deliverReads).on('close', deliverReads);
}

/**
 * As `net.connect`, but data arrive through `received`, not as 'data' events. The bytes are overwritten after that
 * call.
 */
export function connectShared(options: net.TcpNetConnectOpts, received: Received): net.Socket {
  return deliverBeforeEnd(net.connect({ ...options, onread: sharedReads(received) }));
}

/**
 * Returns a socket that replaces `accepted`, which must have been accepted in the current tick. After the first
 * `resume`, data goes to `received` instead of 'data' events, and is valid only during that call.
 */
export function readingShared(
  accepted: net.Socket,
  allowHalfOpen: boolean,
  received: (socket: net.Socket, bytes: Buffer) => void,
): net.Socket {
  const handle = takeHandle(accepted);
  if (handle === undefined) {
    accepted.on('data', (bytes: Buffer) => received(accepted, bytes));
    return accepted.pause();
  }
  const options = {
    handle,
    allowHalfOpen,
    manualStart: true,
    onread: sharedReads((bytes) => received(socket, bytes)),
  };
  const socket: net.Socket = new net.Socket(options);
  return deliverBeforeEnd(socket);
}

/** Takes the handle out of a socket, which can't be used afterwards. */
function takeHandle(socket: net.Socket & { _handle?: Handle | null }): Handle | undefined {
  const handle = socket._handle ?? undefined;
  if (handle === undefined) return undefined;
  handle.readStop();
  handle.reading = false;
  socket._handle = null;
  // Remove the old socket from the server's connection count.
  socket.destroy();
  return handle;
}
