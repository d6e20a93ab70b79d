/** What the programs that ask a running node have in common on the command line: where it is, and how to log in. */
import type { ConnectionOptions } from 'node:tls';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { nearestWord } from '../config/nearest-word.js';
import type { Credentials } from './ask-node.js';
import { readTlsFiles, type TlsWords } from './tls-files.js';

export type Environment = Readonly<Record<string, string | undefined>>;
type OptionTable = NonNullable<ParseArgsConfig['options']>;

/** A node to ask. */
export interface NodeAddress {
  readonly host: string;
  readonly port: number;
  readonly credentials: Credentials | undefined;
  /** Undefined: without TLS. */
  readonly tls: ConnectionOptions | undefined;
}

export const CONNECTION_USAGE = `  --port P   the port for clients of the node to ask (6379)
  --host H   its address (127.0.0.1)
  --user U   logs in as that user (default)
  --pass W   with that password; better not here, where others see it, but in the environment as REDISCLI_AUTH
  --tls      over TLS; with these, as redis-cli has them:
    --cacert F         the CA that has signed the certificates of the nodes
    --cert F --key F   the certificate to show them, and its key
    --sni H            the name of the host to ask for
    --insecure         takes any certificate
`;

const PASSWORD_HINT =
  'Give the password in the environment as REDISCLI_AUTH, or by --pass; the user by --user, if it is not default.';
const ADDRESS_HINT =
  'Give the password in the address: redis://:password@host:port, or redis://user:password@host:port, with % written as %25. ' +
  'Or set REDIS_SOURCE_PASSWORD (REDIS_TARGET_PASSWORD for follow --to).';
const REMOTE_TLS_HINT = '(--help lists the options for a CA, a client certificate and the name in the certificate)';
const NO_LOGIN = /NOAUTH|WRONGPASS|ERR invalid password/;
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

/** What `CONNECTION_OPTIONS` give. */
interface ConnectionWords extends TlsWords {
  readonly port: string;
  readonly host: string;
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly tls: boolean;
}

/** The node that is meant, or a text that says what is wrong. The password is in the same variable as for redis-cli. */
export function readNodeAddress(words: ConnectionWords, environment: Environment): NodeAddress | string {
  const port = Number(words.port);
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) return `--port: expected 1 to ${PORT_MAX}`;
  const { host, user, pass } = words;
  const password = pass ?? environment.REDISCLI_AUTH;
  if (password === undefined && user !== undefined) return '--user: expected a password, by --pass or REDISCLI_AUTH';
  const credentials = password === undefined ? undefined : { user: user ?? 'default', password };
  const tls = words.tls ? readTlsFiles(words) : undefined;
  if (typeof tls === 'string') return tls;
  // As with redis-cli, the certificate of a node need not name the host.
  return { host, port, credentials, tls: tls && { ...tls, checkServerIdentity: () => undefined } };
}

/** Parses options and up to `wordsMax` other words. Returns a text if something is wrong, and '' if the user asks for help. */
export function parseCommandLine<T extends OptionTable>(argv: readonly string[], options: T, wordsMax: number) {
  const wrong = unknownWord(argv, options, wordsMax);
  if (wrong !== undefined) return wrong;
  try {
    const parsed = parseArgs({ args: [...argv], options, allowPositionals: true });
    return 'help' in parsed.values && parsed.values.help === true ? '' : parsed;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** The error for the first argument that is no such option, and no word where up to `wordsMax` are allowed. */
export function unknownWord(argv: readonly string[], options: OptionTable, wordsMax: number): string | undefined {
  const { tokens } = parseArgs({ args: [...argv], options, strict: false, tokens: true });
  let words = 0;
  for (const token of tokens) {
    if (token.kind === 'positional' && ++words > wordsMax) {
      // The word may be a URL with a password, or the rest of one that the shell split at a space.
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

/** What has gone wrong at a server that is not named by these options, but by an address such as `redis://host`. */
export class ErrorAtAddress extends Error {
  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}

/** The text of an error. If a password is missing, or nobody listens at the port, it says how to name another one. */
export function messageOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const isAtAddress = error instanceof ErrorAtAddress;
  if (NO_LOGIN.test(message)) return `${message} ${isAtAddress ? ADDRESS_HINT : PASSWORD_HINT}`;
  if (isAtAddress && /certificate/i.test(message)) return `${message.trim()} ${REMOTE_TLS_HINT}`;
  return !isAtAddress && message.includes("can't be reached") ? `${message} (-p asks at another port)` : message;
}
