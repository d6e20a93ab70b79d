import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Address } from '../ring/address.js';
import { decodeClock, encodeClock } from './codec.js';
import type { VersionVector } from './object.js';

const TOKEN_FORMAT = 1;
const MAC_BYTES = 16;

/**
 * Context tokens: the context that Dynamo's get returns and its put takes (§4). A token wraps a version vector and is
 * opaque to clients:
 *
 * ```
 *   format u8 | clock (u8 count, entries) | HMAC-SHA-256 over db, key and all before it, cut to 16 bytes
 * ```
 *
 * Tokens are base64url-encoded, bound to their database and key, and valid on every node. They are signed because a
 * forged context would make replicas drop siblings that no client has seen.
 */
export class ContextTokens {
  /** `signingKey` returns the key that all nodes share. */
  constructor(private readonly signingKey: () => Buffer) {}

  /** Returns a signed token for `clock`, the version vector of the key at `address`. */
  issue(address: Address, clock: VersionVector): string {
    const payload = Buffer.concat([Buffer.of(TOKEN_FORMAT), encodeClock(clock)]);
    return Buffer.concat([payload, this.#mac(address, payload)]).toString('base64url');
  }

  /**
   * Returns the token's version vector, or undefined if the token was modified or belongs to another cluster or key.
   */
  open(address: Address, token: Buffer): VersionVector | undefined {
    const text = token.toString('latin1');
    const bytes = Buffer.from(text, 'base64url');
    // The decoder ignores invalid characters, so re-encode to reject non-canonical tokens.
    if (bytes.toString('base64url') !== text) return undefined;
    const payload = bytes.subarray(0, Math.max(0, bytes.length - MAC_BYTES));
    if (payload.length === 0 || payload.readUInt8(0) !== TOKEN_FORMAT) return undefined;
    if (!timingSafeEqual(bytes.subarray(payload.length), this.#mac(address, payload))) return undefined;
    return decodeClock(payload.subarray(1));
  }

  #mac({ db, key }: Address, payload: Buffer): Buffer {
    const hmac = createHmac('sha256', this.signingKey());
    hmac.update(Buffer.of(db)).update(payload).update(key, 'latin1');
    return hmac.digest().subarray(0, MAC_BYTES);
  }
}
