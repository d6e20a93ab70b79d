/** All limits and times of TLS. */
import assert from 'node:assert';
import { HANDSHAKE_TIME_LIMIT_MS, UNAUTHENTICATED_LINKS_MAX } from '../../../cluster/wire/limits.js';

/** How many connections may be in their handshake at a time, and how long each may take. */
export interface DoorLimits {
  readonly pendingMax: number;
  readonly timeLimitMs: number;
}

/** Beyond this number the oldest handshake is dropped, so that idle connections can't keep others out. */
export const CLIENT_DOOR: DoorLimits = { pendingMax: 1024, timeLimitMs: 10_000 };
/** After the TLS handshake comes that of the peer protocol, with limits of its own. */
export const PEER_DOOR: DoorLimits = {
  pendingMax: 2 * UNAUTHENTICATED_LINKS_MAX,
  timeLimitMs: HANDSHAKE_TIME_LIMIT_MS,
};
/** How long a refused client has to read the reason. */
export const FAREWELL_MS = 1_000;

/** How often one link is replaced by a TLS link. The new link must stand before the next one is replaced. */
export const LINK_MOVE_PERIOD_MS = 3_000;

/** How often the files are checked. A change takes effect once two checks in a row have seen the same. */
export const FILES_LOOK_PERIOD_MS = 1_000;
/** The longest file that is read, in bytes. */
export const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** Most files in `tls-ca-cert-dir`. */
export const CA_FILES_MAX = 1_000;

/** The log warns from this many days before the end of a certificate on. */
export const EXPIRY_WARNING_DAYS = 30;
/** How often the ends of certificates are checked. */
export const EXPIRY_LOOK_PERIOD_MS = 3_600_000;
/** How often the log warns of the same certificate. */
export const EXPIRY_WARNING_PERIOD_MS = 86_400_000;
/** How often it warns of one that has ended. */
export const EXPIRED_WARNING_PERIOD_MS = 3_600_000;

assert(PEER_DOOR.timeLimitMs <= CLIENT_DOOR.timeLimitMs);
assert(EXPIRY_LOOK_PERIOD_MS <= EXPIRED_WARNING_PERIOD_MS && EXPIRED_WARNING_PERIOD_MS <= EXPIRY_WARNING_PERIOD_MS);
