/** A test certificate authority, with its files in a temporary directory. */
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { generate } from 'selfsigned';
import { temporaryDir } from './processes.js';

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 30;
/** The tags of `GeneralName` in RFC 5280. */
const DNS_NAME = 2;
const IP_ADDRESS = 7;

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

  /** Creates an authority with a name of its own, or with that of `namesake`. */
  static async make(namesake?: TestAuthority): Promise<TestAuthority> {
    const authority = new TestAuthority(temporaryDir());
    await authority.#write('ca', basename((namesake ?? authority).dir), AUTHORITY_DAYS, {
      extensions: [{ name: 'basicConstraints', cA: true, critical: true }],
    });
    return authority;
  }

  /** Issues a certificate for 127.0.0.1 and localhost. */
  issue(name: string, { days = 365, passphrase }: CertificateOptions = {}): Promise<CertificateFiles> {
    return this.#write(name, name, days, {
      ca: { cert: readFileSync(this.ca, 'utf8'), key: readFileSync(join(this.dir, 'ca.key'), 'utf8') },
      extensions: [
        {
          name: 'subjectAltName',
          altNames: [
            { type: IP_ADDRESS, ip: '127.0.0.1' },
            { type: DNS_NAME, value: 'localhost' },
          ],
        },
      ],
      ...(passphrase === undefined ? {} : { passphrase }),
    });
  }

  async #write(
    name: string,
    commonName: string,
    days: number,
    options: Parameters<typeof generate>[1],
  ): Promise<CertificateFiles> {
    const pems = await generate([{ name: 'commonName', value: commonName }], {
      keyType: 'ec',
      algorithm: 'sha256',
      notBeforeDate: new Date(Date.now() + (Math.min(days, 0) - 1) * DAY_MS),
      notAfterDate: new Date(Date.now() + days * DAY_MS),
      ...options,
    });
    const files = { cert: join(this.dir, `${name}.crt`), key: join(this.dir, `${name}.key`) };
    writeFileSync(files.cert, `${pems.cert}\n`);
    writeFileSync(files.key, pems.private, { mode: 0o600 });
    return files;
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
