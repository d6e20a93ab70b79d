import type { Clock } from '../../../cluster/ports/clock.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { CertificateInfo } from './credentials.js';
import { EXPIRED_WARNING_PERIOD_MS, EXPIRY_WARNING_DAYS, EXPIRY_WARNING_PERIOD_MS } from './limits.js';

const MS_PER_DAY = 86_400_000;

/** Returns the whole days until a certificate expires. Negative if it has expired. */
export function daysLeft({ notAfterMs }: CertificateInfo, nowMs: number): number {
  return Math.floor((notAfterMs - nowMs) / MS_PER_DAY);
}

/** Warns about expiring and expired certificates: immediately when one is loaded, then periodically. */
export class ExpiryMonitor {
  readonly #clock: Clock;
  readonly #log: Log;
  /** Time of the last warning, by certificate fingerprint. */
  #warnedMs = new Map<string, number>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Checks the certificates in use. */
  check(certificates: readonly CertificateInfo[]): void {
    const nowMs = this.#clock.nowMs();
    const warned = new Map<string, number>();
    for (const certificate of certificates) {
      const { fingerprint } = certificate;
      if (warned.has(fingerprint)) continue;
      const lastMs = this.#warnedMs.get(fingerprint) ?? Number.NEGATIVE_INFINITY;
      warned.set(fingerprint, this.#warn(certificate, nowMs, lastMs) ? nowMs : lastMs);
    }
    this.#warnedMs = warned;
  }

  #warn(certificate: CertificateInfo, nowMs: number, lastMs: number): boolean {
    const days = daysLeft(certificate, nowMs);
    if (days >= EXPIRY_WARNING_DAYS) return false;
    const periodMs = days < 0 ? EXPIRED_WARNING_PERIOD_MS : EXPIRY_WARNING_PERIOD_MS;
    if (nowMs - lastMs < periodMs) return false;
    const { subject, notAfterMs } = certificate;
    const fields = { subject, notAfter: new Date(notAfterMs).toISOString(), daysLeft: days };
    if (days < 0) this.#log.error(fields, 'the TLS certificate of this node has expired: others refuse it');
    else this.#log.warn(fields, 'the TLS certificate of this node expires soon');
    return true;
  }
}
