import { createHash, timingSafeEqual } from 'node:crypto';

const HASH_BYTES = 32;

/** Returns the SHA-256 of a password as 64 hex digits. As in Redis, only the hash is stored. */
export function hashPassword(password: Buffer): string {
  return createHash('sha256').update(password).digest('hex');
}

/** Whether `text` is a valid password hash: 64 lowercase hex digits. */
export function isPasswordHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

/** Whether the password matches one of the hashes. The running time reveals only the number of hashes. */
export function verifyPassword(password: Buffer, hashes: readonly string[]): boolean {
  const given = createHash('sha256').update(password).digest();
  const dummy = Buffer.alloc(HASH_BYTES);
  let isMatch = false;
  // Compare against a dummy if there are no hashes, so that the timing matches a user with one password.
  for (const hash of hashes.length === 0 ? [undefined] : hashes) {
    const known = hash === undefined ? dummy : Buffer.from(hash, 'hex');
    if (timingSafeEqual(given, known) && hash !== undefined) isMatch = true;
  }
  return isMatch;
}
