/** HOT PATH. A relative TTL starts where its write takes effect, however long the request has waited. */
export interface Expiring {
  /** Unix time in ms, or 0 for no expiry. With `ttlMs` it is only an estimate, made when the command was parsed. */
  readonly expiryMs: number;
  /** Set if the client gave a positive TTL instead of a time. */
  readonly ttlMs?: number | undefined;
}

export const NO_EXPIRY: Expiring = { expiryMs: 0, ttlMs: undefined };

/** The expiry of a write that takes effect at `nowMs`. */
export function expiryAt({ expiryMs, ttlMs }: Expiring, nowMs: number): number {
  return ttlMs === undefined ? expiryMs : Math.min(Math.floor(nowMs) + ttlMs, Number.MAX_SAFE_INTEGER);
}

/** Whether an earlier attempt of the write could have set this expiry. */
export function mayBeExpiryOf(write: Expiring, storedMs: number, nowMs: number): boolean {
  return write.expiryMs <= storedMs && storedMs <= expiryAt(write, nowMs);
}
