/** Creates the TLS settings from the options and their files. */
import { constants } from 'node:crypto';
import { resolve } from 'node:path';
import { DEFAULT_CIPHERS, type SecureContextOptions, type SecureVersion, type TlsOptions } from 'node:tls';
import type { Config } from '../../config/config.js';
import { type CertificateInfo, type CredentialFiles, loadCredentials } from './credentials.js';
import { type NamedPath, TlsError } from './tls-files.js';

/** The TLS settings for clients, peers or other sites. */
export interface TlsSide {
  /** For incoming connections. */
  readonly server: TlsOptions;
  /** For connections that this node dials. */
  readonly dial: SecureContextOptions;
  readonly certificate: CertificateInfo;
}

export interface TlsSetup {
  /** Undefined if TLS is off for clients. */
  readonly clients: TlsSide | undefined;
  /** Undefined if TLS is off for peers. */
  readonly peers: TlsSide | undefined;
  /** Undefined if TLS is off for other sites. */
  readonly links: TlsSide | undefined;
  /** All files and directories that the settings were loaded from. */
  readonly paths: readonly string[];
}

type TlsConfig = Pick<Config, 'dir' | Extract<keyof Config, `tls${string}`>>;

const VERSIONS: readonly SecureVersion[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];
const DISABLE_FLAGS: Readonly<Record<SecureVersion, number>> = {
  TLSv1: constants.SSL_OP_NO_TLSv1,
  'TLSv1.1': constants.SSL_OP_NO_TLSv1_1,
  'TLSv1.2': constants.SSL_OP_NO_TLSv1_2,
  'TLSv1.3': constants.SSL_OP_NO_TLSv1_3,
};
/** Separate session id contexts, so that a TLS session can only be resumed on the port that created it. */
const CLIENT_SESSIONS = 'cartwheel clients';
const PEER_SESSIONS = 'cartwheel peers';
const LINK_SESSIONS = 'cartwheel links';

/** Loads all configured files. Throws `TlsError` with a user-facing message. */
export function readSetup(config: TlsConfig): TlsSetup {
  const clientFiles = config.tlsPort === 0 ? undefined : filesForClients(config);
  const peerFiles = config.tlsCluster === 'no' ? undefined : filesForPeers(config);
  const linkFiles = usesLinkTls(config) ? filesForLinks(config) : undefined;
  const paths = [clientFiles, peerFiles, linkFiles].flatMap((files) =>
    files === undefined ? [] : [files.cert.path, files.key.path, files.caFile.path, files.caFolder.path],
  );
  return {
    clients: clientFiles && clientSide(config, clientFiles),
    peers: peerFiles && mutualSide(config, peerFiles, PEER_SESSIONS),
    links: linkFiles && mutualSide(config, linkFiles, LINK_SESSIONS),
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
        : "it is needed to verify client certificates ('tls-auth-clients no' turns that off)",
  };
}

/** Peer settings default to the client settings. A certificate and its key must be given together. */
function filesForPeers(config: TlsConfig): CredentialFiles {
  const base = filesForClients(config);
  const hasClusterCert = config.tlsClusterCertFile !== '' || config.tlsClusterKeyFile !== '';
  const hasClusterCa = config.tlsClusterCaCertFile !== '';
  return {
    cert: hasClusterCert ? named(config, 'tls-cluster-cert-file', config.tlsClusterCertFile) : base.cert,
    key: hasClusterCert ? named(config, 'tls-cluster-key-file', config.tlsClusterKeyFile) : base.key,
    passphrase: hasClusterCert
      ? { option: 'tls-cluster-key-file-pass', text: config.tlsClusterKeyFilePass }
      : base.passphrase,
    caFile: hasClusterCa ? named(config, 'tls-cluster-ca-cert-file', config.tlsClusterCaCertFile) : base.caFile,
    caFolder: hasClusterCa ? { ...base.caFolder, path: '' } : base.caFolder,
    caNeededBy: 'it is needed to verify peer certificates',
  };
}

function usesLinkTls({ tlsLink, tlsLinkCertFile, tlsLinkKeyFile, tlsLinkCaCertFile }: TlsConfig): boolean {
  const hasFile = [tlsLinkCertFile, tlsLinkKeyFile, tlsLinkCaCertFile].some((path) => path !== '');
  return tlsLink === 'auto' ? hasFile : tlsLink === 'yes';
}

/** Link settings default to the peer settings. If both are missing, the error names the link option. */
function filesForLinks(config: TlsConfig): CredentialFiles {
  const base = filesForPeers(config);
  const inheritsCert = config.tlsLinkCertFile === '' && config.tlsLinkKeyFile === '' && base.cert.path !== '';
  const inheritsCa = config.tlsLinkCaCertFile === '' && (base.caFile.path !== '' || base.caFolder.path !== '');
  return {
    cert: inheritsCert ? base.cert : named(config, 'tls-link-cert-file', config.tlsLinkCertFile),
    key: inheritsCert ? base.key : named(config, 'tls-link-key-file', config.tlsLinkKeyFile),
    passphrase: inheritsCert ? base.passphrase : { option: 'tls-link-key-file-pass', text: config.tlsLinkKeyFilePass },
    caFile: inheritsCa ? base.caFile : named(config, 'tls-link-ca-cert-file', config.tlsLinkCaCertFile),
    caFolder: inheritsCa ? base.caFolder : { ...base.caFolder, path: '' },
    caNeededBy: 'it is needed to verify the certificates of other sites',
  };
}

/** As in Redis, relative paths are resolved against `dir`. */
function named({ dir }: TlsConfig, option: string, path: string): NamedPath {
  return { option, path: path === '' ? '' : resolve(dir, path) };
}

function clientSide(config: TlsConfig, files: CredentialFiles): TlsSide {
  const { secure, certificate } = loadCredentials(files);
  const common = { ...secure, ...protocolOptions(config) };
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
 * Mutual TLS. As in Redis, the certificate need not match the host name. The shared secret authenticates the nodes.
 */
function mutualSide(config: TlsConfig, files: CredentialFiles, sessionIdContext: string): TlsSide {
  const { secure, certificate } = loadCredentials(files);
  const common = { ...secure, ...protocolOptions(config) };
  const server = { ...common, requestCert: true, rejectUnauthorized: true, sessionIdContext };
  return { server, dial: common, certificate };
}

/**
 * Selects versions and ciphers. Node accepts only a range of versions, so gaps in the range are disabled with
 * `secureOptions`.
 */
function protocolOptions(config: TlsConfig) {
  const wanted = new Set(config.tlsProtocols.map((name) => name.toLowerCase()));
  const versions = VERSIONS.filter((version) => wanted.has(version.toLowerCase()));
  const minVersion = versions[0];
  const maxVersion = versions.at(-1);
  if (minVersion === undefined || maxVersion === undefined) {
    throw new TlsError("option 'tls-protocols' must name a version of TLS");
  }
  let secureOptions = 0;
  for (const version of VERSIONS) if (!versions.includes(version)) secureOptions |= DISABLE_FLAGS[version];
  return { minVersion, maxVersion, secureOptions, ciphers: ciphersOf(config) };
}

function ciphersOf({ tlsCiphers, tlsCiphersuites }: TlsConfig): string {
  const defaults = DEFAULT_CIPHERS.split(':');
  const suites = tlsCiphersuites === '' ? defaults.filter(isSuite) : [tlsCiphersuites];
  const ciphers = tlsCiphers === '' ? defaults.filter((name) => !isSuite(name)) : [tlsCiphers];
  return [...suites, ...ciphers].join(':');
}

/** Whether this is a TLSv1.3 cipher suite. Only their names start with `TLS_`. */
function isSuite(name: string): boolean {
  return name.startsWith('TLS_');
}
