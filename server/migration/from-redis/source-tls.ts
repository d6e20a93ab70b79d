/** TLS for `REPLICAOF`: `replicaof-tls yes`, the node's CA, and its client or server certificate. */
import { resolve } from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import type { Config } from '../../config/config.js';
import { type CredentialFiles, loadCredentials } from '../../net/tls/credentials.js';

/** Returns undefined if the link to the source does not use TLS. */
export function sourceTlsFiles(config: Config): CredentialFiles | undefined {
  const { foreign, dir } = config;
  if (!config.replicaofTls) return undefined;
  const named = (option: string, path = '') => ({ option, path: path === '' ? '' : resolve(dir, path) });
  const identity = foreign['tls-client-cert-file']
    ? {
        cert: named('tls-client-cert-file', foreign['tls-client-cert-file']),
        key: named('tls-client-key-file', foreign['tls-client-key-file']),
        passphrase: { option: 'tls-client-key-file-pass', text: foreign['tls-client-key-file-pass'] ?? '' },
      }
    : {
        cert: named('tls-cert-file', config.tlsCertFile),
        key: named('tls-key-file', config.tlsKeyFile),
        passphrase: { option: 'tls-key-file-pass', text: config.tlsKeyFilePass },
      };
  return {
    ...identity,
    caFile: named('tls-ca-cert-file', config.tlsCaCertFile),
    caFolder: named('tls-ca-cert-dir', config.tlsCaCertDir),
    caNeededBy: 'the certificate of the source is checked against it',
  };
}

/** Throws `TlsError`. As in Redis, the source's certificate need not name its host. */
export function sourceTlsOptions(files: CredentialFiles): ConnectionOptions {
  return { ...loadCredentials(files).secure, checkServerIdentity: () => undefined };
}
