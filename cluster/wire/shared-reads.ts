/**
 * HOT PATH. Makes all sockets read into one shared buffer. By default Node allocates 64 KiB for each read on an
 * accepted socket, so short requests land in memory outside the CPU cache, which makes them slower to parse.
 * `net.connect` avoids this with `onread`, but servers lack that option. Short reads are batched and delivered once all
 * ready sockets have been read (`ports/node-timers.ts`).
 */
import net from 'node:net';
import type { Readable } from 'node:stream';
import { copyWithin, viewOf } from '../bytes/short-bytes.js';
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

export interface Receiver {
  /** The bytes are overwritten after this call. */
  received(bytes: Buffer): void;
  /**
   * Announces `bytes[start .. end)` before any read of the tick is delivered. Returns the prefetcher that was told of
   * the memory which these bytes will need.
   */
  prepareFor?(bytes: Buffer, start: number, end: number): Prefetcher;
}

export interface Prefetcher {
  fetchToRead(): void;
}

const RECEIVER = Symbol('receiver');
type SharedSocket = net.Socket & { [RECEIVER]?: Receiver };

/**
 * Holds the area that sockets read into, followed by the buffered reads. Each buffered read has a receiver and an end
 * offset.
 */
const gathered = Buffer.allocUnsafeSlow(READ_BYTES + GATHERED_BYTES);
const memory = gathered.subarray(0, READ_BYTES);
const gatheredMemory = gathered.buffer;
const receivers: (Receiver | undefined)[] = [];
const ends: number[] = [];
let count = 0;
let isDelivering = false;

/** Passes on all collected reads in their order. */
function deliverReads(): void {
  if (isDelivering || count === 0) return;
  isDelivering = true;
  if (count > 1) prefetch();
  for (let i = 0, start = READ_BYTES; i < count; start = ends[i++]) {
    receivers[i]?.received(viewOf(gatheredMemory, start, ends[i] - start));
    receivers[i] = undefined;
  }
  count = 0;
  isDelivering = false;
}

/** The processor can wait for the memory of many requests at the same time. */
function prefetch(): void {
  let last: Prefetcher | undefined;
  for (let i = 0, start = READ_BYTES; i < count; start = ends[i++]) {
    const prefetcher = receivers[i]?.prepareFor?.(gathered, start, ends[i]) ?? last;
    if (prefetcher !== last) last?.fetchToRead();
    last = prefetcher;
  }
  last?.fetchToRead();
}

/**
 * Handles `length` bytes just read into `memory`, either batching them or delivering them immediately. All sockets
 * share this function, because closures of their own would each be a cache miss.
 */
function onRead(this: SharedSocket, length: number): boolean {
  const receiver = this[RECEIVER];
  const at = count === 0 ? READ_BYTES : ends[count - 1];
  if (length > SHORT_READ_BYTES || at + length > gathered.length) {
    // Deliver earlier reads first, since they may be from the same socket.
    deliverReads();
    receiver?.received(memory.subarray(0, length));
    return true;
  }
  if (count === 0) afterReads(deliverReads);
  copyWithin.call(gathered, at, 0, length);
  receivers[count] = receiver;
  ends[count++] = at + length;
  return true;
}

const SHARED_READS: net.OnReadOpts = { buffer: memory, callback: onRead };

/** Ensures that batched reads are delivered before the socket's end, error or close is handled. */
function deliverBeforeEnd(socket: SharedSocket): net.Socket {
  socket[RECEIVER] = undefined;
  return socket.on('end', deliverReads).on('error', deliverReads).on('close', deliverReads);
}

/** As `net.connect`, but data go to `receiver` instead of 'data' events. */
export function connectShared(options: net.TcpNetConnectOpts, receiver: Receiver): net.Socket {
  const socket = deliverBeforeEnd(net.connect({ ...options, onread: SHARED_READS }));
  receiveFrom(socket, receiver);
  return socket;
}

/**
 * Returns a socket that replaces `accepted`, which must have been accepted in the current tick. It reads nothing before
 * the first `resume`, and discards its data until `receiveFrom` is called.
 */
export function readingShared(accepted: net.Socket, allowHalfOpen: boolean): net.Socket {
  const handle = takeHandle(accepted);
  if (handle === undefined) return accepted.pause();
  // The constructor accepts any stream handle, although its type names only the public kind.
  const options: object = { handle, allowHalfOpen, manualStart: true, onread: SHARED_READS };
  return deliverBeforeEnd(new net.Socket(options));
}

/** Passes the data of any stream to `receiver`, whether or not it reads into the shared buffer. */
export function receiveFrom(stream: Readable & { [RECEIVER]?: Receiver }, receiver: Receiver): void {
  if (RECEIVER in stream) stream[RECEIVER] = receiver;
  else stream.on('data', (bytes: Buffer) => receiver.received(bytes));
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
