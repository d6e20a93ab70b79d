import { isIP } from 'node:net';

/**
 * Returns the `servername` for dialling `host`, which `tls.connect` does not derive itself. RFC 6066 §3 allows neither
 * an IP address nor a trailing dot.
 */
export function serverNameOf(host: string): string | undefined {
  const name = host.replace(/\.$/, '');
  return isIP(name) === 0 ? name : undefined;
}
