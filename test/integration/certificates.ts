/** A test certificate authority, created with openssl in a temporary directory. */
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram, temporaryDir } from './processes.js';

const CURVE = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
const NAMES = 'subjectAltName=IP:127.0.0.1,DNS:localhost';

export interface CertificateOptions {
  /** Validity period, 365 by default. A negative value creates an expired certificate. */
  readonly days?: number;
  /** Encrypts the private key. */
  readonly passphrase?: string;
}

/** Paths of a PEM certificate and its private key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export class TestAuthority {
  /** Path of the CA certificate. */
  readonly ca: string;
  readonly dir: string;

  private constructor(dir: string) {
    this.dir = dir;
    this.ca = join(dir, 'ca.crt');
  }

  static async make(): Promise<TestAuthority> {
    const authority = new TestAuthority(temporaryDir());
    const { dir, ca } = authority;
    const key = join(dir, 'ca.key');
    await openssl(
      'req',
      '-x509',
      ...CURVE,
      '-noenc',
      '-days',
      '30',
      '-subj',
      '/CN=test-ca',
      '-keyout',
      key,
      '-out',
      ca,
    );
    return authority;
  }

  async issue(name: string, { days = 365, passphrase }: CertificateOptions = {}): Promise<CertificateFiles> {
    const at = (end: string): string => join(this.dir, `${name}.${end}`);
    const encryption = passphrase === undefined ? ['-noenc'] : ['-passout', `pass:${passphrase}`];
    const request = ['-subj', `/CN=${name}`, '-addext', NAMES, '-keyout', at('key'), '-out', at('csr')];
    await openssl('req', ...CURVE, ...encryption, ...request);
    const signing = [
      '-CA',
      this.ca,
      '-CAkey',
      join(this.dir, 'ca.key'),
      '-days',
      `${days}`,
      '-copy_extensions',
      'copy',
    ];
    await openssl('x509', '-req', '-in', at('csr'), ...signing, '-out', at('crt'));
    return { cert: at('crt'), key: at('key') };
  }

  close(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Returns TLS client options that trust `authority` and, if `files` is given, present that certificate. */
export function clientTlsOptions(authority: TestAuthority, files?: CertificateFiles) {
  const ca = readFileSync(authority.ca);
  return files === undefined ? { ca } : { ca, cert: readFileSync(files.cert), key: readFileSync(files.key) };
}

/** Overwrites a certificate and key in place, as in a certificate rotation. */
export function replaceFiles(from: CertificateFiles, to: CertificateFiles): void {
  copyFileSync(from.cert, to.cert);
  copyFileSync(from.key, to.key);
}

/** Returns the arguments that make a node serve TLS with this certificate. */
export function tlsArgs(port: number, authority: TestAuthority, { cert, key }: CertificateFiles): string[] {
  const files = ['--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', authority.ca];
  return ['--tls-port', `${port}`, ...files];
}

async function openssl(...args: readonly string[]): Promise<void> {
  const { code, errorOutput } = await runProgram('openssl', args);
  if (code !== 0) throw new Error(`openssl ${args.join(' ')} ended with ${code}: ${errorOutput}`);
}
