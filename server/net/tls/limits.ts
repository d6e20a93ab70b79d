/** TLS limits and timeouts. */
import assert from 'node:assert';
import { HANDSHAKE_TIME_LIMIT_MS, UNAUTHENTICATED_LINKS_MAX } from '../../../cluster/wire/limits.js';

/** Maximum concurrent handshakes, and the timeout of each. */
export interface AcceptorLimits {
  readonly pendingMax: number;
  readonly timeLimitMs: number;
}

/** Above `pendingMax` the oldest handshake is dropped, so that idle connections cannot lock out other clients. */
export const CLIENT_ACCEPTOR_LIMITS: AcceptorLimits = { pendingMax: 1024, timeLimitMs: 10_000 };
/** The peer protocol's handshake follows the TLS handshake, and has its own limits. */
export const PEER_ACCEPTOR_LIMITS: AcceptorLimits = {
  pendingMax: 2 * UNAUTHENTICATED_LINKS_MAX,
  timeLimitMs: HANDSHAKE_TIME_LIMIT_MS,
};
/** How long a refused client has to read the reason. */
export const REJECT_LINGER_MS = 1_000;

/**
 * Interval between upgrades of plaintext links to TLS. Each link must have time to reconnect before the next is closed.
 */
export const LINK_UPGRADE_PERIOD_MS = 3_000;

/** How often the TLS files are polled. A change takes effect once two consecutive polls agree. */
export const FILES_POLL_PERIOD_MS = 1_000;
/** Maximum size of a certificate or key file. */
export const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum certificate files in `tls-ca-cert-dir`. */
export const CA_FILES_MAX = 1_000;

/** Warnings start this many days before a certificate expires. */
export const EXPIRY_WARNING_DAYS = 30;
/** How often certificate expiry is checked. */
export const EXPIRY_CHECK_PERIOD_MS = 3_600_000;
/** Interval between warnings about a certificate that expires soon. */
export const EXPIRY_WARNING_PERIOD_MS = 86_400_000;
/** Interval between warnings about an expired certificate. */
export const EXPIRED_WARNING_PERIOD_MS = 3_600_000;

assert(PEER_ACCEPTOR_LIMITS.timeLimitMs <= CLIENT_ACCEPTOR_LIMITS.timeLimitMs);
assert(EXPIRY_CHECK_PERIOD_MS <= EXPIRED_WARNING_PERIOD_MS && EXPIRED_WARNING_PERIOD_MS <= EXPIRY_WARNING_PERIOD_MS);
