/** Loads and validates a certificate, its private key, and the CAs used to verify the other side. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { type NamedPath, readCaDir, readNamed, TlsError } from './tls-files.js';

/** The credential files. An empty path means not configured. */
export interface CredentialFiles {
  readonly cert: NamedPath;
  readonly key: NamedPath;
  readonly passphrase: { readonly option: string; readonly text: string };
  readonly caFile: NamedPath;
  readonly caFolder: NamedPath;
  /** Why CAs are required. Undefined if they are not. */
  readonly caNeededBy: string | undefined;
}

/** Certificate details shown in `INFO` and the log. */
export interface CertificateInfo {
  readonly subject: string;
  /** Colon-separated hex. */
  readonly fingerprint: string;
  /** Expiry, as Unix time in ms. */
  readonly notAfterMs: number;
}

export interface Credentials {
  readonly secure: Pick<SecureContextOptions, 'cert' | 'key' | 'passphrase' | 'ca'>;
  readonly certificate: CertificateInfo;
}

/** Reads and validates the files. Throws `TlsError`, whose message never contains key material. */
export function loadCredentials(files: CredentialFiles): Credentials {
  for (const named of [files.cert, files.key]) {
    if (named.path === '') throw new TlsError(`option '${named.option}' must be given for TLS`);
  }
  const cert = readNamed(files.cert);
  const certificate = certificateIn(files.cert, cert);
  const key = readNamed(files.key);
  checkKey(files, certificate, keyIn(files, key));
  const ca = readAuthorities(files);
  const passphrase = files.passphrase.text === '' ? {} : { passphrase: files.passphrase.text };
  const secure = { cert, key, ...passphrase, ...(ca.length === 0 ? {} : { ca }) };
  try {
    createSecureContext(secure);
  } catch (error) {
    throw new TlsError(`can't use ${files.cert.option} '${files.cert.path}': ${reasonOf(error)}`);
  }
  return { secure, certificate: infoOf(certificate) };
}

function readAuthorities({ caFile, caFolder, caNeededBy }: CredentialFiles): Buffer[] {
  const ca: Buffer[] = [];
  if (caFile.path !== '') {
    const bytes = readNamed(caFile);
    certificateIn(caFile, bytes);
    ca.push(bytes);
  }
  if (caFolder.path !== '') ca.push(...readCaDir(caFolder));
  if (ca.length === 0 && caNeededBy !== undefined) {
    throw new TlsError(`option '${caFile.option}' or '${caFolder.option}' must be given: ${caNeededBy}`);
  }
  return ca;
}

/** The first certificate of a file. */
function certificateIn({ option, path }: NamedPath, bytes: Buffer): X509Certificate {
  try {
    return new X509Certificate(bytes);
  } catch {
    throw new TlsError(`can't use ${option} '${path}': it holds no certificate in PEM`);
  }
}

function keyIn({ key, passphrase }: CredentialFiles, bytes: Buffer): KeyObject {
  try {
    return createPrivateKey(passphrase.text === '' ? bytes : { key: bytes, passphrase: passphrase.text });
  } catch (error) {
    const isEncrypted = bytes.includes('ENCRYPTED');
    const code = error instanceof Error && 'code' in error ? String(error.code) : '';
    const reason = !isEncrypted
      ? 'it holds no private key in PEM'
      : passphrase.text === '' || code === 'ERR_MISSING_PASSPHRASE'
        ? `it has a passphrase: give it as ${passphrase.option}`
        : `the passphrase in ${passphrase.option} is wrong`;
    throw new TlsError(`can't use ${key.option} '${key.path}': ${reason}`);
  }
}

function checkKey({ cert, key }: CredentialFiles, certificate: X509Certificate, privateKey: KeyObject): void {
  if (certificate.checkPrivateKey(privateKey)) return;
  throw new TlsError(`can't use ${key.option} '${key.path}': it is not the key of ${cert.option} '${cert.path}'`);
}

function infoOf(certificate: X509Certificate): CertificateInfo {
  return {
    subject: certificate.subject.replaceAll('\n', ' ').replace(/[^\x20-\x7e]/g, '?'),
    fingerprint: certificate.fingerprint256,
    notAfterMs: Date.parse(certificate.validTo),
  };
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown';
  return 'reason' in error ? String(error.reason) : error.message;
}
