import { readFileSync } from 'node:fs';
import { type ConnectionOptions, createSecureContext } from 'node:tls';

/** The options for TLS on the command line. */
export interface TlsFlags {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly sni?: string | undefined;
  readonly insecure: boolean;
}

/**
 * Reads the certificate files and returns the TLS connection options, or an error message.
 * @param prefix prefix of the option names in error messages, such as `source-`
 */
export function readTlsFiles({ cacert, cert, key, sni, insecure }: TlsFlags, prefix = ''): ConnectionOptions | string {
  const pair = `--${prefix}cert and --${prefix}key`;
  if ((cert === undefined) !== (key === undefined)) return `${pair}: expected both, or none`;
  const options: ConnectionOptions = { rejectUnauthorized: !insecure };
  if (sni !== undefined) options.servername = sni;
  for (const [name, path] of Object.entries({ ca: cacert, cert, key })) {
    if (path === undefined) continue;
    const option = `--${prefix}${name === 'ca' ? 'cacert' : name}`;
    try {
      const content = readFileSync(path);
      if (!content.includes('-----BEGIN ')) return `${option}: ${path} is not a PEM file`;
      Object.assign(options, { [name]: content });
    } catch (error) {
      return `${option}: ${(error as Error).message}`;
    }
  }
  try {
    if (cert !== undefined) createSecureContext(options);
  } catch (error) {
    return `${pair}: ${(error as Error).message}`;
  }
  return options;
}
