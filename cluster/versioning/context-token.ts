import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Address } from '../ring/address.js';
import { decodeClock, encodeClock } from './codec.js';
import type { VersionVector } from './object.js';

const TOKEN_FORMAT = 1;
const MAC_BYTES = 16;
const KEY_DERIVATION = 'cartwheel context token v1';

/**
 * Context tokens: the context that Dynamo's get returns and its put takes (§4). They contain a version vector, which
 * clients can't read:
 *
 * ```
 *   format u8 | clock (u8 count, entries) | HMAC-SHA-256 over db, key and all before it, cut to 16 bytes
 * ```
 *
 * The result is written as base64url. A token is bound to its database and key, and every node of the cluster can read
 * it. It is signed, because with a forged history replicas would drop siblings that no client has seen.
 */
export class ContextTokens {
  readonly #signingKey: Buffer;

  /** `secret`: that of the cluster, which all nodes share. */
  constructor(secret: string) {
    this.#signingKey = createHmac('sha256', secret).update(KEY_DERIVATION).digest();
  }

  /** A token for `clock`, a version vector of what is at that address. */
  issue(address: Address, clock: VersionVector): string {
    const payload = Buffer.concat([Buffer.of(TOKEN_FORMAT), encodeClock(clock)]);
    return Buffer.concat([payload, this.#mac(address, payload)]).toString('base64url');
  }

  /**
   * The version vector in a token. Undefined if the token is not from this cluster, belongs to another key, or was
   * changed.
   */
  open(address: Address, token: Buffer): VersionVector | undefined {
    const text = token.toString('latin1');
    const bytes = Buffer.from(text, 'base64url');
    // Decoding ignores characters that are not base64url, but a token may have only one spelling.
    if (bytes.toString('base64url') !== text) return undefined;
    const payload = bytes.subarray(0, Math.max(0, bytes.length - MAC_BYTES));
    if (payload.length === 0 || payload.readUInt8(0) !== TOKEN_FORMAT) return undefined;
    if (!timingSafeEqual(bytes.subarray(payload.length), this.#mac(address, payload))) return undefined;
    return decodeClock(payload.subarray(1));
  }

  #mac({ db, key }: Address, payload: Buffer): Buffer {
    const hmac = createHmac('sha256', this.#signingKey);
    hmac.update(Buffer.of(db)).update(payload).update(key, 'latin1');
    return hmac.digest().subarray(0, MAC_BYTES);
  }
}
