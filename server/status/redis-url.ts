import { isIP } from 'node:net';
import type { NodeAddress } from './connection-options.js';

const PORT = 6379;

/** What `redis://user:password@host:port` names, or a text that says what is wrong. `rediss://`: over TLS. */
export function addressIn(text: string): NodeAddress | string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !['redis:', 'rediss:'].includes(url.protocol) || url.hostname === '') {
    return 'expected an address such as redis://10.0.0.5:6379';
  }
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const password = decodeURIComponent(url.password);
  const user = decodeURIComponent(url.username) || 'default';
  return {
    host,
    port: url.port === '' ? PORT : Number(url.port),
    credentials: password === '' ? undefined : { user, password },
    // RFC 6066 allows no address as the name. The certificate is checked against the host all the same.
    tls: url.protocol === 'rediss:' ? { ...(isIP(host) === 0 && { servername: host }) } : undefined,
  };
}
