/** Checks against cross-site request forgery and DNS rebinding. */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

/** Relies on headers that browsers set and pages cannot forge. Non-browser clients omit them and are allowed. */
export function isCrossSite({ origin, host, 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  // Over plain HTTP, browsers send `Sec-Fetch-Site` only to localhost, so fall back to `Origin`.
  return origin !== undefined && origin.replace(/^https?:\/\//, '') !== host;
}

/**
 * Whether the `Host` header is an IP address or a known name of this node. With DNS rebinding, an attacker's site
 * points its own name at this machine and passes as same-origin. The attacker has no password, so only passwordless
 * logins need this check.
 */
export function isOwnHost({ host = '' }: IncomingHttpHeaders, names: readonly string[]): boolean {
  const name = host.replace(/:\d+$/, '').toLowerCase();
  return isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 || names.some((own) => own.toLowerCase() === name);
}

/** Whether the request came through a proxy, in which case the socket address does not identify the client. */
export function isProxied(headers: IncomingHttpHeaders): boolean {
  return ['forwarded', 'x-forwarded-for', 'x-real-ip'].some((name) => name in headers);
}
