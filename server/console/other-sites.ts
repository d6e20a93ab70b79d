/** Tells requests of the console's own page from those that another site makes a browser send. */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

/** Browsers say who has asked, and no page can change that. Other programs say nothing. */
export function isOfOtherSite({ origin, host, 'sec-fetch-site': site }: IncomingHttpHeaders): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  // Over plain HTTP they send only this, except to their own machine.
  return origin !== undefined && origin.replace(/^https?:\/\//, '') !== host;
}

/**
 * Whether the browser has asked for a name of this node. Another site can point its own name at this machine (DNS rebinding), and then
 * counts as the same site. It has no password, so this is checked where none is needed.
 */
export function isOwnHost({ host = '' }: IncomingHttpHeaders, names: readonly string[]): boolean {
  const name = host.replace(/:\d+$/, '').toLowerCase();
  return isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 || names.some((own) => own.toLowerCase() === name);
}

/** Whether a proxy says that it passes on the request. Its own address then proves nothing. */
export function isPassedOn(headers: IncomingHttpHeaders): boolean {
  return ['forwarded', 'x-forwarded-for', 'x-real-ip'].some((name) => name in headers);
}
