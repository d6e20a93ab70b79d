/** Maximum RESP overhead per argument: a length of up to ten digits, plus the type byte and CRLFs. */
const FRAME_BYTES_MAX = 16;
/** Up to this size, copying in a loop is faster than `Buffer.copy`. */
const LOOPED_BYTES_MAX = 48;
const CR = 13;
const LF = 10;

/**
 * Encodes a command into a single buffer, because the overhead of many small buffers would exceed the cost of copying.
 */
export function encodeCommand(args: readonly (Buffer | string)[]): Buffer {
  let length = FRAME_BYTES_MAX;
  for (const arg of args) length += byteLength(arg) + FRAME_BYTES_MAX;
  const bytes = Buffer.allocUnsafe(length);
  let at = writeLine(bytes, 0, `*${args.length}`);
  for (const arg of args) {
    at = writeLine(bytes, at, `$${byteLength(arg)}`);
    if (typeof arg === 'string') at += bytes.write(arg, at);
    else if (arg.length > LOOPED_BYTES_MAX) at += arg.copy(bytes, at);
    else for (let from = 0; from < arg.length; from++) bytes[at++] = arg[from];
    at = writeLine(bytes, at, '');
  }
  return bytes.subarray(0, at);
}

function byteLength(arg: Buffer | string): number {
  return typeof arg === 'string' ? Buffer.byteLength(arg) : arg.length;
}

/** Writes `ascii` and CRLF, and returns the next offset. */
function writeLine(bytes: Buffer, from: number, ascii: string): number {
  let at = from;
  for (let index = 0; index < ascii.length; index++) bytes[at++] = ascii.charCodeAt(index);
  bytes[at++] = CR;
  bytes[at++] = LF;
  return at;
}
