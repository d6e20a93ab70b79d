/**
 * Typed calls, used both between sites and between the nodes of a site.
 *
 * ```
 *   request   code u8 | fields
 *   response  0 u8 | fields      or      1 u8 | error message
 * ```
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import { type Codec, decode, encode, prefixed } from '../bytes/codecs.js';
import { StoreError } from '../ports/store.js';

/** An expected failure of a link. The message is meant for an operator. */
export class LinkError extends Error {
  override readonly name = 'LinkError';
}

export interface Call<Request, Response> {
  readonly code: number;
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  /** Replaces the encoding of the code and the request, to avoid a copy. */
  bytesOf?(request: Request): Buffer;
}

type Handler<Request, Response, From> = (request: Request, from: From) => Response | Promise<Response>;

interface Route<From> {
  readonly call: Call<unknown, unknown>;
  readonly handler: Handler<unknown, unknown, From>;
}

const [OK, FAILED] = [0, 1];
export const UNKNOWN_CALL = 'unknown call';

/** For `catch`: ignores the response of a release that does not know the call. */
export function ignoreUnknownCall(error: unknown): void {
  if (!asLinkError(error).message.startsWith(UNKNOWN_CALL)) throw error;
}

/** For `catch`: returns an expected failure, and rethrows a bug. */
export function asLinkError(error: unknown): LinkError {
  if (error instanceof LinkError) return error;
  if (error instanceof StoreError || error instanceof MalformedFields) return new LinkError(error.message);
  throw error;
}

/** Calls `send` synchronously, so calls keep their order. Rejects with `LinkError`. */
export async function invoke<Q, R>(send: (bytes: Buffer) => Promise<Buffer>, call: Call<Q, R>, request: Q): Promise<R> {
  return responseOf(call, await send(requestOf(call, request)));
}

export function requestOf<Q, R>(call: Call<Q, R>, request: Q): Buffer {
  return call.bytesOf?.(request) ?? encode(prefixed(call.code, call.request), request);
}

/** Throws `LinkError`. */
export function responseOf<Q, R>(call: Call<Q, R>, bytes: Buffer): R {
  if (bytes[0] === FAILED) throw new LinkError(bytes.toString('utf8', 1));
  try {
    return decode(prefixed(OK, call.response), bytes);
  } catch (error) {
    throw asLinkError(error);
  }
}

export class CallHandlers<From> {
  readonly #byCode = new Map<number, Route<From>>();

  on<Q, R>(call: Call<Q, R>, handler: Handler<Q, R, From>): void {
    this.#byCode.set(call.code, { call, handler } as Route<From>);
  }

  /** Runs a call without encoding it. Rejects with `LinkError`. */
  protected async run<Q, R>({ code }: Call<Q, R>, request: Q, from: From): Promise<R> {
    try {
      return (await this.#routeOf(code).handler(request, from)) as R;
    } catch (error) {
      throw asLinkError(error);
    }
  }

  #routeOf(code: number): Route<From> {
    const route = this.#byCode.get(code);
    if (route === undefined) throw new LinkError(`${UNKNOWN_CALL} ${code}`);
    return route;
  }

  /** The handler may keep slices of `bytes`. An expected failure becomes an error response. */
  async handle(bytes: Buffer, from: From): Promise<Buffer> {
    try {
      const { call, handler } = this.#routeOf(bytes[0]);
      return encode(prefixed(OK, call.response), await handler(decode(call.request, bytes.subarray(1)), from));
    } catch (error) {
      return Buffer.concat([Buffer.of(FAILED), Buffer.from(asLinkError(error).message)]);
    }
  }
}
