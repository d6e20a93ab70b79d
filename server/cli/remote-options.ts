/** Command-line options for the server at the other end of a migration: its URL, its password and its TLS files. */
import { isIP } from 'node:net';
import type { NodeAddress } from '../client/connection-options.js';
import { parseRedisUrl } from '../client/redis-url.js';
import { serverNameOf } from '../client/server-name.js';
import { readTlsFiles } from '../client/tls-files.js';

type Role = 'source' | 'target';
type FileOption<R extends Role> = `${R}-${'cacert' | 'cert' | 'key' | 'sni'}`;
type RemoteOptions<R extends Role> = Record<FileOption<R>, { readonly type: 'string' }> &
  Record<`${R}-insecure`, { readonly type: 'boolean' }>;

/** The options, usage text and parser for a source or target server. */
class RemoteServer<R extends Role> {
  /** Option definitions for `parseArgs`. */
  readonly options: RemoteOptions<R>;
  readonly usage: string;
  readonly #role: R;
  readonly #passwordVariable: string;

  constructor(role: R) {
    this.#role = role;
    // Avoid the CARTWHEEL_ prefix, because a node reads such variables as its options.
    this.#passwordVariable = `REDIS_${role.toUpperCase()}_PASSWORD`;
    this.options = {
      [`${role}-cacert`]: { type: 'string' },
      [`${role}-cert`]: { type: 'string' },
      [`${role}-key`]: { type: 'string' },
      [`${role}-sni`]: { type: 'string' },
      [`${role}-insecure`]: { type: 'boolean' },
    } as RemoteOptions<R>;
    this.usage = `The ${role}:
  ${this.#passwordVariable}  its password, in the environment; or in the address, with % written as %25
  rediss://  connects over TLS, with these options:
    --${role}-cacert F                  the CA that signed its certificate (default: the public CAs)
    --${role}-cert F --${role}-key F     the client certificate and its key
    --${role}-sni H                     the name in its certificate (default: the host in the address)
    --${role}-insecure                  accepts any certificate
`;
  }

  /**
   * Returns the address, or an error message.
   * @param values the result of `parseArgs` for `options`
   * @param warn receives non-fatal warnings about the address
   */
  read(
    text: string,
    values: Readonly<Record<string, unknown>>,
    environment: Readonly<Record<string, string | undefined>>,
    warn: (text: string) => void,
  ): NodeAddress | string {
    const url = parseRedisUrl(text);
    if (typeof url === 'string') return url;
    const { host, port, user = 'default', database } = url;
    if (database !== undefined) {
      const reason = 'the address names a database, but this command always covers all databases';
      if (database !== 0) return `${reason}: remove the number`;
      // Many applications have /0 in their Redis URL without meaning to select a database.
      warn(reason);
    }
    const password = url.password ?? (environment[this.#passwordVariable] || undefined);
    const credentials = password === undefined ? undefined : { user, password };
    if (!url.usesTls) {
      const given = Object.keys(this.options).find((name) => values[name] !== undefined);
      if (given !== undefined) return `--${given} needs an address that begins with rediss://`;
      return { host, port, credentials, tls: undefined };
    }
    const prefix = `${this.#role}-`;
    const [cacert, cert, key, name] = ['cacert', 'cert', 'key', 'sni'].map((end) => values[prefix + end]?.toString());
    // Without a name, the certificate is checked against the host.
    const sni = name ?? serverNameOf(host);
    if (sni !== undefined && isIP(sni) !== 0) return `--${prefix}sni: expected a host name, not an IP address`;
    const tls = readTlsFiles({ cacert, cert, key, sni, insecure: values[`${prefix}insecure`] === true }, prefix);
    return typeof tls === 'string' ? tls : { host, port, credentials, tls };
  }
}

/** The server that `follow` and `verify` read from. */
export const REMOTE_SOURCE: RemoteServer<'source'> = new RemoteServer('source');
/** The server that `follow --to` writes to. */
export const REMOTE_TARGET: RemoteServer<'target'> = new RemoteServer('target');
