/** Preloaded into a process. Every name resolves to 127.0.0.1, but only after all handshake timeouts have passed. */
import dns from 'node:dns';
import { isIP } from 'node:net';
import { PING_MS, SILENCE_MS } from '../../../cluster/sites/limits.js';

const DELAY_MS = SILENCE_MS + 1.5 * PING_MS;
const systemLookup = dns.lookup;

function lookup(name: string, ...rest: unknown[]): void {
  if (isIP(name) !== 0) Reflect.apply(systemLookup, dns, [name, ...rest]);
  else setTimeout(() => Reflect.apply(systemLookup, dns, ['127.0.0.1', ...rest]), DELAY_MS);
}

Object.assign(dns, { lookup });
