/**
 * Preloaded into a node's process. Resolves names only from the JSON file in `FAKE_DNS_FILE`, so no lookup leaves the
 * machine.
 */
import dns, { type LookupOptions } from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';

type Callback = (error: Error | null, ...result: unknown[]) => void;

function lookup(name: string, ...rest: [Callback] | [LookupOptions, Callback]): void {
  const [options, done]: [LookupOptions, Callback] = rest.length === 1 ? [{}, rest[0]] : rest;
  const records: Record<string, string> = JSON.parse(readFileSync(process.env.FAKE_DNS_FILE ?? '', 'utf8'));
  const address = isIP(name) === 0 ? records[name] : name;
  setImmediate(() => {
    if (address === undefined) done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' }));
    else if (options.all === true) done(null, [{ address, family: isIP(address) }]);
    else done(null, address, isIP(address));
  });
}

Object.assign(dns, { lookup });
syncBuiltinESMExports();
