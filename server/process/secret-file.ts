/** The cluster secret and the link secret. Each is one line of a file, and a second line allows rotation. */
import type { Log } from '../../cluster/ports/log.js';
import { type Config, SECRET_LENGTH_MIN } from '../config/config.js';
import { filesOnDisk, readNamedFile } from '../config/config-files.js';
import { ConfigError } from '../config/config-lines.js';
import { decodeUtf8 } from '../config/text-lines.js';
import { fileStamp } from '../net/tls/tls-files.js';

const LINES_MAX = 2;
const FORMAT = `one or two lines, each of at least ${SECRET_LENGTH_MIN} characters`;

type Kind = 'cluster' | 'link';
/** Returns the secrets that are valid now. */
export type Secrets = () => readonly string[];

/** Throws a `ConfigError` that contains nothing from the file. */
export function linkSecrets(path: string, log: Log): Secrets {
  return reloading('link', path, log, readText('link', path), (text) => linesIn('link', path, text));
}

/**
 * Releases before 1.1.0 use the whole text as one secret, even if it has several lines, as long Base64 does. The whole
 * text therefore stays valid. If its lines are not secrets, it may also be written as one line, so that it can be rotated.
 */
export function clusterSecrets({ clusterSecret, clusterSecretFile: path }: Config, log: Log): Secrets {
  const lines = linesOf(clusterSecret);
  if (!areValid(lines)) log.warn({}, `the cluster secret does not have ${FORMAT}, so its whole text is one secret`);
  const initial = [...new Set(areValid(lines) ? [...lines, clusterSecret] : [clusterSecret, lines.join('')])];
  if (path === '') return () => initial;
  return reloading('cluster', path, log, clusterSecret, (text) =>
    text === clusterSecret ? initial : [...new Set([...linesIn('cluster', path, text), text])],
  );
}

/** Rereads the file whenever it has changed. If it has become invalid, the previous secrets stay in use. */
function reloading(kind: Kind, path: string, log: Log, initial: string, parse: (text: string) => string[]): Secrets {
  let loaded = { text: initial, secrets: parse(initial) };
  let loadedStamp = '';
  return () => {
    const stamp = fileStamp(path);
    if (stamp === loadedStamp) return loaded.secrets;
    loadedStamp = stamp;
    try {
      const text = readText(kind, path);
      if (text === loaded.text) return loaded.secrets;
      loaded = { text, secrets: parse(text) };
      log.info({ count: linesOf(text).length }, `${kind} secrets reloaded: they apply to new connections`);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      log.error({ reason: error.message }, `${kind} secret reload failed: keeping the previous secrets`);
    }
    return loaded.secrets;
  };
}

/** The two handshakes were released with different character encodings. */
function readText(kind: Kind, path: string): string {
  const bytes = readNamedFile(filesOnDisk, path, `${kind}-secret-file`);
  return (kind === 'cluster' ? decodeUtf8(bytes) : bytes).trim();
}

function linesIn(kind: Kind, path: string, text: string): string[] {
  const lines = linesOf(text);
  if (!areValid(lines)) throw new ConfigError(`${kind}-secret-file '${path}' must have ${FORMAT}`);
  return lines;
}

function linesOf(text: string): string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}

function areValid(lines: readonly string[]): boolean {
  return lines.length > 0 && lines.length <= LINES_MAX && lines.every(({ length }) => length >= SECRET_LENGTH_MIN);
}
