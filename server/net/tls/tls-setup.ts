/** Creates the TLS settings from the options and their files. */
import { constants } from 'node:crypto';
import { resolve } from 'node:path';
import { DEFAULT_CIPHERS, type SecureContextOptions, type SecureVersion, type TlsOptions } from 'node:tls';
import type { Config } from '../../config/config.js';
import { type CertificateFigures, type CredentialFiles, loadCredentials } from './credentials.js';
import { type NamedPath, TlsFault } from './tls-files.js';

/** One side of the node, for clients or for peers. */
export interface TlsSide {
  /** For incoming connections. */
  readonly server: TlsOptions;
  /** For connections that this node dials. */
  readonly dial: SecureContextOptions;
  readonly certificate: CertificateFigures;
}

export interface TlsSetup {
  /** Undefined: no TLS for clients. */
  readonly clients: TlsSide | undefined;
  /** Undefined: none for peers. */
  readonly peers: TlsSide | undefined;
  /** All files and folders that it was made of. */
  readonly paths: readonly string[];
}

type TlsConfig = Pick<Config, 'dir' | Extract<keyof Config, `tls${string}`>>;

const VERSIONS: readonly SecureVersion[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];
const WITHOUT: Readonly<Record<SecureVersion, number>> = {
  TLSv1: constants.SSL_OP_NO_TLSv1,
  'TLSv1.1': constants.SSL_OP_NO_TLSv1_1,
  'TLSv1.2': constants.SSL_OP_NO_TLSv1_2,
  'TLSv1.3': constants.SSL_OP_NO_TLSv1_3,
};
/** Sessions can be resumed only on the same port. */
const CLIENT_SESSIONS = 'cartwheel clients';
const PEER_SESSIONS = 'cartwheel peers';

/** Reads all files again. Throws `TlsFault` with a message for people. */
export function readSetup(config: TlsConfig): TlsSetup {
  const clientFiles = config.tlsPort === 0 ? undefined : filesForClients(config);
  const peerFiles = config.tlsCluster === 'no' ? undefined : filesForPeers(config);
  const paths = [clientFiles, peerFiles].flatMap((files) =>
    files === undefined ? [] : [files.cert.path, files.key.path, files.caFile.path, files.caFolder.path],
  );
  return {
    clients: clientFiles && clientSide(config, clientFiles),
    peers: peerFiles && peerSide(config, peerFiles),
    paths: [...new Set(paths)].filter((path) => path !== ''),
  };
}

function filesForClients(config: TlsConfig): CredentialFiles {
  return {
    cert: named(config, 'tls-cert-file', config.tlsCertFile),
    key: named(config, 'tls-key-file', config.tlsKeyFile),
    passphrase: { option: 'tls-key-file-pass', text: config.tlsKeyFilePass },
    caFile: named(config, 'tls-ca-cert-file', config.tlsCaCertFile),
    caFolder: named(config, 'tls-ca-cert-dir', config.tlsCaCertDir),
    caNeededBy:
      config.tlsAuthClients === 'no'
        ? undefined
        : "the certificates of clients are held against it ('tls-auth-clients no' asks for none)",
  };
}

/** Settings for peers that are missing are those for clients. A certificate and its key must be given together. */
function filesForPeers(config: TlsConfig): CredentialFiles {
  const base = filesForClients(config);
  const isOwn = config.tlsClusterCertFile !== '' || config.tlsClusterKeyFile !== '';
  const isOwnCa = config.tlsClusterCaCertFile !== '';
  return {
    cert: isOwn ? named(config, 'tls-cluster-cert-file', config.tlsClusterCertFile) : base.cert,
    key: isOwn ? named(config, 'tls-cluster-key-file', config.tlsClusterKeyFile) : base.key,
    passphrase: isOwn ? { option: 'tls-cluster-key-file-pass', text: config.tlsClusterKeyFilePass } : base.passphrase,
    caFile: isOwnCa ? named(config, 'tls-cluster-ca-cert-file', config.tlsClusterCaCertFile) : base.caFile,
    caFolder: isOwnCa ? { ...base.caFolder, path: '' } : base.caFolder,
    caNeededBy: 'the certificates of peers are held against it',
  };
}

/** As in Redis, relative names are looked for in `dir`. */
function named({ dir }: TlsConfig, option: string, path: string): NamedPath {
  return { option, path: path === '' ? '' : resolve(dir, path) };
}

function clientSide(config: TlsConfig, files: CredentialFiles): TlsSide {
  const { secure, certificate } = loadCredentials(files);
  const common = { ...secure, ...spoken(config) };
  const server = {
    ...common,
    requestCert: config.tlsAuthClients !== 'no',
    rejectUnauthorized: config.tlsAuthClients === 'yes',
    honorCipherOrder: config.tlsPreferServerCiphers,
    sessionTimeout: config.tlsSessionCacheTimeout,
    sessionIdContext: CLIENT_SESSIONS,
    secureOptions: common.secureOptions | (config.tlsSessionCaching ? 0 : constants.SSL_OP_NO_TICKET),
  };
  return { server, dial: common, certificate };
}

/**
 * Both ends show a certificate. As in Redis, it need not name the host; the handshake of the peers proves who they are.
 */
function peerSide(config: TlsConfig, files: CredentialFiles): TlsSide {
  const { secure, certificate } = loadCredentials(files);
  const common = { ...secure, ...spoken(config) };
  const server = { ...common, requestCert: true, rejectUnauthorized: true, sessionIdContext: PEER_SESSIONS };
  return { server, dial: common, certificate };
}

/** Versions and ciphers. Node takes a range of versions; a version within the range is excluded by its name. */
function spoken(config: TlsConfig) {
  const wanted = new Set(config.tlsProtocols.map((name) => name.toLowerCase()));
  const versions = VERSIONS.filter((version) => wanted.has(version.toLowerCase()));
  const minVersion = versions[0];
  const maxVersion = versions.at(-1);
  if (minVersion === undefined || maxVersion === undefined) {
    throw new TlsFault("option 'tls-protocols' must name a version of TLS");
  }
  let secureOptions = 0;
  for (const version of VERSIONS) if (!versions.includes(version)) secureOptions |= WITHOUT[version];
  return { minVersion, maxVersion, secureOptions, ciphers: ciphersOf(config) };
}

function ciphersOf({ tlsCiphers, tlsCiphersuites }: TlsConfig): string {
  const usual = DEFAULT_CIPHERS.split(':');
  const suites = tlsCiphersuites === '' ? usual.filter(isSuite) : [tlsCiphersuites];
  const ciphers = tlsCiphers === '' ? usual.filter((name) => !isSuite(name)) : [tlsCiphers];
  return [...suites, ...ciphers].join(':');
}

/** One of TLSv1.3, whose names alone begin so. */
function isSuite(name: string): boolean {
  return name.startsWith('TLS_');
}
