/** Command-line options shared by all tools that connect to a node: address, credentials and TLS. */
import type { ConnectionOptions } from 'node:tls';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { nearestWord } from '../config/nearest-word.js';
import { readTlsFiles, type TlsFlags } from './tls-files.js';

export type Environment = Readonly<Record<string, string | undefined>>;
type OptionTable = NonNullable<ParseArgsConfig['options']>;

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

/** Everything needed to connect to a node. */
export interface NodeAddress {
  readonly host: string;
  readonly port: number;
  readonly credentials: Credentials | undefined;
  /** Undefined for a plaintext connection. */
  readonly tls: ConnectionOptions | undefined;
}

export const CONNECTION_USAGE = `  --port P   the node's client port (6379)
  --host H   the node's address (127.0.0.1)
  --user U   the user to log in as (default)
  --pass W   the password; prefer the environment variable REDISCLI_AUTH, because other users can see the command line
  --tls      connects over TLS, with the same options as redis-cli:
    --cacert F         the CA that signed the nodes' certificates
    --cert F --key F   the client certificate and its key
    --sni H            the server name to request (default: the host's name)
    --insecure         accepts any certificate\n`;

const PASSWORD_HINT =
  'Give the password in the environment as REDISCLI_AUTH, or by --pass; the user by --user, if it is not default.';
const ADDRESS_HINT =
  'Give the password in the address: redis://:password@host:port, or redis://user:password@host:port, with % written as %25. ' +
  'Or set REDIS_SOURCE_PASSWORD (REDIS_TARGET_PASSWORD for follow --to).';
const REMOTE_TLS_HINT = '(--help lists the options for a CA, a client certificate and the name in the certificate)';
const AUTH_ERROR = /NOAUTH|WRONGPASS|ERR invalid password/;
const PORT_MAX = 65_535;

export const CONNECTION_OPTIONS = {
  port: { type: 'string', short: 'p', default: '6379' },
  host: { type: 'string', short: 'h', default: '127.0.0.1' },
  user: { type: 'string' },
  pass: { type: 'string' },
  tls: { type: 'boolean', default: false },
  cacert: { type: 'string' },
  cert: { type: 'string' },
  key: { type: 'string' },
  sni: { type: 'string' },
  insecure: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

/** The parsed values of `CONNECTION_OPTIONS`. */
interface ConnectionFlags extends TlsFlags {
  readonly port: string;
  readonly host: string;
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly tls: boolean;
}

/** Returns the node's address, or an error message. The password defaults to `REDISCLI_AUTH`, as in redis-cli. */
export function readNodeAddress(words: ConnectionFlags, environment: Environment): NodeAddress | string {
  const port = Number(words.port);
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) return `--port: expected 1 to ${PORT_MAX}`;
  const { host, user, pass } = words;
  const password = pass ?? environment.REDISCLI_AUTH;
  if (password === undefined && user !== undefined) return '--user: expected a password, by --pass or REDISCLI_AUTH';
  const credentials = password === undefined ? undefined : { user: user ?? 'default', password };
  const tls = words.tls ? readTlsFiles(words) : undefined;
  if (typeof tls === 'string') return tls;
  // Like redis-cli, skip host name verification of the node's certificate.
  return { host, port, credentials, tls: tls && { ...tls, checkServerIdentity: () => undefined } };
}

/**
 * Parses options and up to `positionalsMax` positional arguments. Returns an error message for invalid arguments, or ''
 * for `--help`.
 */
export function parseCommandLine<T extends OptionTable>(argv: readonly string[], options: T, positionalsMax: number) {
  const usageError = unknownArgumentError(argv, options, positionalsMax);
  if (usageError !== undefined) return usageError;
  try {
    const parsed = parseArgs({ args: [...argv], options, allowPositionals: true });
    return 'help' in parsed.values && parsed.values.help === true ? '' : parsed;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Returns an error message for the first unknown option or excess positional argument, if any. */
export function unknownArgumentError(
  argv: readonly string[],
  options: OptionTable,
  positionalsMax: number,
): string | undefined {
  const { tokens } = parseArgs({ args: [...argv], options, strict: false, tokens: true });
  let words = 0;
  for (const token of tokens) {
    if (token.kind === 'positional' && ++words > positionalsMax) {
      // Don't echo an argument that may be a URL with a password, or a part of one that the shell split at a space.
      const word = /@|:\/\//.test(token.value) || argv.some(hasSplitPassword) ? '' : ` '${token.value}'`;
      return `unexpected word${word}: options begin with --`;
    }
    if (token.kind !== 'option' || Object.hasOwn(options, token.name)) continue;
    const nearest = nearestWord(token.name, Object.keys(options));
    return `unknown option '${token.rawName}'${nearest === undefined ? '' : `; did you mean '--${nearest}'?`}`;
  }
  return undefined;
}

function hasSplitPassword(word: string, index: number, argv: readonly string[]): boolean {
  return word.includes('://') && argv.slice(index + 1).some((later) => later.includes('@'));
}

/**
 * Wraps an error from a server given by URL (`redis://host`) rather than by these options, so that it gets the right
 * hint.
 */
export class RemoteServerError extends Error {
  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

/** Returns an error's message, with a usage hint added for authentication, certificate and connection failures. */
export function messageOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const isRemote = error instanceof RemoteServerError;
  if (AUTH_ERROR.test(message)) return `${message} ${isRemote ? ADDRESS_HINT : PASSWORD_HINT}`;
  if (isRemote && /certificate/i.test(message)) return `${message.trim()} ${REMOTE_TLS_HINT}`;
  return !isRemote && message.includes("can't be reached") ? `${message} (use -p for another port)` : message;
}
