/**
 * HOT PATH. Lets all sockets read into the same memory. By default Node allocates 64 KiB for each read of an accepted
 * socket, and gives back the unused part. Short requests are then read into memory that is in no cache, which costs at
 * least a tenth of a request's CPU time. `net.connect` has the option `onread` for this, but servers do not. Short
 * reads are collected, and passed on once all ready sockets have been read (`ports/node-timers.ts`).
 */
import net from 'node:net';
import { BufferView } from '../bytes/buffer-view.js';
import { afterReads } from '../ports/node-timers.js';

/** libuv also asks for this many bytes at a time. */
const READ_BYTES = 64 * 1024;

/**
 * The parts of a socket's handle that are needed here. Node's `tls` and `http2` make sockets from handles in the same
 * way.
 */
interface Handle {
  reading: boolean;
  readStop(): number;
}

/** Longer reads are passed on at once, because copying them would cost more than it saves. */
const SHORT_READ_BYTES = 4 * 1024;
const GATHERED_BYTES = 256 * 1024;

type Received = (bytes: Buffer) => void;

/** The memory that sockets read into, followed by the collected reads. Each of these has a receiver and an end offset. */
const gathered = Buffer.allocUnsafeSlow(READ_BYTES + GATHERED_BYTES);
const memory = gathered.subarray(0, READ_BYTES);
const gatheredMemory = gathered.buffer;
const hearers: (Received | undefined)[] = [];
const ends: number[] = [];
let count = 0;
let isHandingOn = false;

/** Passes on all collected reads in their order. */
function handOn(): void {
  if (isHandingOn || count === 0) return;
  isHandingOn = true;
  for (let i = 0, start = READ_BYTES; i < count; start = ends[i++]) {
    hearers[i]?.(new BufferView(gatheredMemory, start, ends[i] - start));
    hearers[i] = undefined;
  }
  count = 0;
  isHandingOn = false;
}

/** `memory` has this many bytes for `received`. */
function take(received: Received, length: number): void {
  const at = count === 0 ? READ_BYTES : ends[count - 1];
  if (length > SHORT_READ_BYTES || at + length > gathered.length) {
    // Earlier reads may be from the same socket.
    handOn();
    received(memory.subarray(0, length));
    return;
  }
  if (count === 0) afterReads(handOn);
  gathered.copyWithin(at, 0, length);
  hearers[count] = received;
  ends[count++] = at + length;
}

function sharedReads(received: Received): net.OnReadOpts {
  return {
    buffer: memory,
    callback: (length) => {
      take(received, length);
      return true;
    },
  };
}

/** Makes sure that the data of a socket are passed on before its end. */
function endingInOrder(socket: net.Socket): net.Socket {
  return socket.on('end', handOn).on('error', handOn).on('close', handOn);
}

/**
 * As `net.connect`, but data arrive through `received`, not as 'data' events. The bytes are overwritten after that
 * call.
 */
export function connectShared(options: net.TcpNetConnectOpts, received: Received): net.Socket {
  return endingInOrder(net.connect({ ...options, onread: sharedReads(received) }));
}

/**
 * Returns a socket that replaces `accepted`, which must have been accepted in this turn. From the first `resume` on,
 * data arrive through `received`, not as 'data' events. The bytes are overwritten after that call.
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
  return endingInOrder(socket);
}

/** Takes the handle out of a socket, which can't be used afterwards. */
function takeHandle(socket: net.Socket & { _handle?: Handle | null }): Handle | undefined {
  const handle = socket._handle ?? undefined;
  if (handle === undefined) return undefined;
  handle.readStop();
  handle.reading = false;
  socket._handle = null;
  // The server must no longer count it.
  socket.destroy();
  return handle;
}
