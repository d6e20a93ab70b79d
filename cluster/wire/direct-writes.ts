/**
 * HOT PATH. Writes to TCP sockets without Node's streams. The bookkeeping of a stream costs more for each write than
 * making a short reply. It is not needed by a writer that waits until the kernel has taken the bytes.
 */
import type { Duplex } from 'node:stream';
import { getSystemErrorName } from 'node:util';

/** What the handle below a socket keeps of a write that it can't finish at once. */
interface WriteRequest {
  /** -1 until a handle uses it. It may be used once. */
  getAsyncId(): number;
  oncomplete?: (status: number) => void;
  /** Keeps the memory until then. */
  bytes?: Buffer;
}

/** The parts of the handle that are needed here. */
interface Handle {
  /** Bytes that the kernel has not taken yet. */
  readonly writeQueueSize?: number;
  /** Gives a status. A handle of a newer Node takes null too, and gives a request of its own where it can't send all at once. */
  writeBuffer(request: WriteRequest | null, bytes: Uint8Array): number | WriteRequest;
}

type SocketWithHandle = Duplex & { readonly connecting?: boolean; readonly _handle?: Handle | null };

/**
 * What a handle wants with a write: a new request, or null. Node says it nowhere in public: it is seen in the first write of a stream.
 * Undefined before that, and for good where it is neither.
 */
let newRequest: (() => WriteRequest | null) | undefined;
let hasLearned = false;
/** A handle uses a request only for what it can't send at once: most writes leave it as it is for the next one. */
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
   * Sends `bytes`. True: the kernel has taken all of them. False: they must not change until `sent` is called. If the
   * socket fails, that is never called; the socket is destroyed with the error. Undefined: this socket needs its own
   * `write`.
   */
  write(bytes: Buffer, sent: () => void): boolean | undefined {
    const socket = this.#socket;
    const handle = socket._handle;
    if (!this.#isPlain || handle === undefined || handle === null) return undefined;
    // Data that wait in the stream come first, for example before the socket is connected.
    if (socket.connecting || socket.writableLength > 0) return undefined;
    if (newRequest === undefined) {
      if (!hasLearned) learnFrom(handle);
      return undefined;
    }
    spare ??= newRequest();
    const answer = handle.writeBuffer(spare, bytes);
    const status = typeof answer === 'number' ? answer : 0;
    const request = typeof answer === 'number' ? spare : answer;
    if (status === 0 && (request === null || request.getAsyncId() === -1)) return true;
    spare = null;
    if (status !== 0 || request === null) {
      socket.destroy(writeError(status));
      return false;
    }
    // The reader has made room during the call. The request was used nevertheless.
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

/** The stream's next write shows what arguments a handle gets, and what it returns. */
function learnFrom(handle: Handle): void {
  if (Object.hasOwn(handle, 'writeBuffer')) return;
  const { writeBuffer } = handle;
  handle.writeBuffer = function (this: Handle, request: WriteRequest | null, bytes: Uint8Array): number | WriteRequest {
    Reflect.deleteProperty(handle, 'writeBuffer');
    const answer = writeBuffer.call(this, request, bytes);
    hasLearned = true;
    if (request === null && (typeof answer === 'number' || isRequest(answer))) newRequest = () => null;
    else if (isRequest(request) && typeof answer === 'number') {
      const RequestClass = request.constructor as new () => WriteRequest;
      newRequest = () => new RequestClass();
    }
    return answer;
  };
}

function isRequest(value: unknown): value is WriteRequest {
  return typeof (value as WriteRequest | null | undefined)?.getAsyncId === 'function';
}

function writeError(status: number): NodeJS.ErrnoException {
  const code = getSystemErrorName(status);
  return Object.assign(new Error(`write ${code}`), { code, errno: status, syscall: 'write' });
}
