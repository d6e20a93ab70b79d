/**
 * Parses `redis://user:password@host:port`. No error text repeats any part of the URL, because it may hold a password.
 */

const DEFAULT_PORT = 6379;
const EXPECTED = 'expected an address such as redis://10.0.0.5:6379';
/** The credentials end at the last `@`. A standard URL parser ends them at the first `/`, `?` or `#` of a password. */
const PARTS = /^(rediss?):\/\/(?:(.*)@)?([^/?#]*)([^?#]*)(.*)$/is;
/** Matches credentials that could also be read as a host followed by a path or query containing the last `@`. */
const AMBIGUOUS = [/^[^:]*[/?#]/, /(?:^|@)(?:[^:@/?#]+|\[[^\]]*\]):\d+[/?#]/, /\?[\w-]+=/];

export interface RedisUrl {
  readonly host: string;
  readonly port: number;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** The scheme is `rediss`. */
  readonly usesTls: boolean;
  /** The database number from the URL's path. */
  readonly database: number | undefined;
}

/**
 * Returns the parts of the URL, or an error message. User and password are percent-decoded if they are valid
 * percent-encoding, and used literally otherwise.
 */
export function parseRedisUrl(text: string): RedisUrl | string {
  const [, scheme, login = '', hostAndPort, path, query] = PARTS.exec(text.trim()) ?? [];
  if (scheme === undefined) return EXPECTED;
  if (AMBIGUOUS.some((pattern) => pattern.test(login))) {
    return 'the address is ambiguous: in a user or password, write / as %2F, ? as %3F and # as %23';
  }
  const url = URL.canParse(`redis://${hostAndPort}`) ? new URL(`redis://${hostAndPort}`) : undefined;
  if (url === undefined || url.hostname === '' || url.port === '0') return EXPECTED;
  if (query !== '') return 'the address must not have a query (?…) or fragment (#…): use the options in --help';
  if (!/^(?:\/\d*)?$/.test(path)) return 'the address must end after the host and port';
  const [user, ...password] = login.split(':');
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? DEFAULT_PORT : Number(url.port),
    user: decoded(user) || undefined,
    password: decoded(password.join(':')) || undefined,
    usesTls: scheme.toLowerCase() === 'rediss',
    database: path.length > 1 ? Number(path.slice(1)) : undefined,
  };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // Not percent-encoding, so each % is a literal one.
    return text;
  }
}
