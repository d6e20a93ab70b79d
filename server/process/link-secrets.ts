/** The secrets in `link-secret-file`. */
import type { Log } from '../../cluster/ports/log.js';
import { filesOnDisk, readNamedFile } from '../config/config-files.js';
import { ConfigError } from '../config/config-lines.js';
import { fileStamp } from '../net/tls/tls-files.js';

const SECRET_LENGTH_MIN = 16;
const SECRETS_MAX = 2;

export class LinkSecrets {
  #stamp: string;
  #secrets: readonly string[];

  /** Throws a `ConfigError` that contains nothing from the file. */
  constructor(
    private readonly path: string,
    private readonly log: Log,
  ) {
    this.#stamp = fileStamp(path);
    this.#secrets = readSecrets(path);
  }

  /** Reloads the file if it has changed. If it has become invalid, the previous secrets stay in use. */
  current(): readonly string[] {
    const stamp = fileStamp(this.path);
    if (stamp === this.#stamp) return this.#secrets;
    this.#stamp = stamp;
    try {
      this.#secrets = readSecrets(this.path);
      this.log.info({ count: this.#secrets.length }, 'link secrets reloaded: they apply to new connections');
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.log.error({ reason: error.message }, 'link secret reload failed: keeping the previous secrets');
    }
    return this.#secrets;
  }
}

function readSecrets(path: string): string[] {
  const lines = readNamedFile(filesOnDisk, path, 'link-secret-file').split('\n');
  const secrets = lines.map((line) => line.trim()).filter((line) => line !== '');
  if (secrets.length > 0 && secrets.length <= SECRETS_MAX && secrets.every(({ length }) => length >= SECRET_LENGTH_MIN))
    return secrets;
  throw new ConfigError(
    `link-secret-file '${path}' must have one or two lines, each of at least ${SECRET_LENGTH_MIN} characters`,
  );
}
