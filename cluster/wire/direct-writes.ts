/**
 * HOT PATH. Writes to TCP sockets directly, bypassing Node's streams. A stream's per-write overhead exceeds the cost of
 * building a short reply, and is unnecessary for a writer that waits until the kernel has accepted its bytes.
 */
import type { Duplex } from 'node:stream';
import { getSystemErrorName } from 'node:util';

/** Node's internal state for a socket write that could not complete synchronously. */
interface WriteRequest {
  /** Returns -1 until a handle has used the request. A request cannot be used twice. */
  getAsyncId(): number;
  oncomplete?: (status: number) => void;
  /** Keeps the buffer alive until the write completes. */
  bytes?: Buffer;
}

/** The parts of the handle that are needed here. */
interface Handle {
  /** Bytes that the kernel has not taken yet. */
  readonly writeQueueSize?: number;
  /**
   * Returns a status code. Newer Node versions accept a null request, and return their own request if the write cannot
   * complete synchronously.
   */
  writeBuffer(request: WriteRequest | null, bytes: Uint8Array): number | WriteRequest;
}

type SocketWithHandle = Duplex & { readonly connecting?: boolean; readonly _handle?: Handle | null };

/**
 * Creates the first argument of `writeBuffer`: a new request or null, depending on the Node version. The API is
 * private, so it is detected from a stream's first write. Undefined until then, or permanently if it is not recognized.
 */
let newRequest: (() => WriteRequest | null) | undefined;
let hasProbed = false;
/** A reusable request. Only asynchronous writes consume it, and most writes are synchronous. */
let spare: WriteRequest | null = null;

export class DirectWriter {
  readonly #socket: SocketWithHandle;
  readonly #isPlain: boolean;

  constructor(socket: Duplex) {
    this.#socket = socket;
    this.#isPlain = isPlain((socket as SocketWithHandle)._handle);
  }

  /** Bytes that were passed to `write`, and that the kernel has not taken yet. */
  get queuedBytes(): number {
    return this.#socket._handle?.writeQueueSize ?? 0;
  }

  /**
   * Returns true if the kernel accepted all of `bytes`, and false if they must stay unchanged until `sent` is called.
   * On failure the socket is destroyed and `sent` is never called. Returns undefined if the caller must use
   * `socket.write` instead.
   */
  write(bytes: Buffer, sent: () => void): boolean | undefined {
    const socket = this.#socket;
    const handle = socket._handle;
    if (!this.#isPlain || handle === undefined || handle === null) return undefined;
    // Do not overtake data buffered in the stream, for example while the socket is connecting.
    if (socket.connecting || socket.writableLength > 0) return undefined;
    if (newRequest === undefined) {
      if (!hasProbed) probeWriteApi(handle);
      return undefined;
    }
    spare ??= newRequest();
    const result = handle.writeBuffer(spare, bytes);
    const status = typeof result === 'number' ? result : 0;
    const request = typeof result === 'number' ? spare : result;
    if (status === 0 && (request === null || request.getAsyncId() === -1)) return true;
    spare = null;
    if (status !== 0 || request === null) {
      socket.destroy(writeError(status));
      return false;
    }
    // The socket drained during the call, so the write is complete although it consumed the request.
    if (handle.writeQueueSize === 0) return true;
    request.bytes = bytes;
    request.oncomplete = (later) => {
      if (later === 0) sent();
      else if (!socket.destroyed) socket.destroy(writeError(later));
    };
    return false;
  }
}

/** Whether this is a TCP socket, and this version of Node has everything that is needed. */
function isPlain(handle: Handle | null | undefined): boolean {
  return handle?.constructor.name === 'TCP' && handle.writeQueueSize !== undefined;
}

/** Intercepts the stream's next write to detect the signature of `writeBuffer`. */
function probeWriteApi(handle: Handle): void {
  if (Object.hasOwn(handle, 'writeBuffer')) return;
  const { writeBuffer } = handle;
  handle.writeBuffer = function (this: Handle, request: WriteRequest | null, bytes: Uint8Array): number | WriteRequest {
    Reflect.deleteProperty(handle, 'writeBuffer');
    const result = writeBuffer.call(this, request, bytes);
    hasProbed = true;
    if (request === null && (typeof result === 'number' || isRequest(result))) newRequest = () => null;
    else if (isRequest(request) && typeof result === 'number') {
      const RequestClass = request.constructor as new () => WriteRequest;
      newRequest = () => new RequestClass();
    }
    return result;
  };
}

function isRequest(value: unknown): value is WriteRequest {
  return typeof (value as WriteRequest | null | undefined)?.getAsyncId === 'function';
}

function writeError(status: number): NodeJS.ErrnoException {
  const code = getSystemErrorName(status);
  return Object.assign(new Error(`write ${code}`), { code, errno: status, syscall: 'write' });
}
