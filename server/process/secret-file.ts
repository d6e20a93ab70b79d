/** The cluster secret and the link secret. Each is one line of a file, and a second line allows rotation. */
import type { Log } from '../../cluster/ports/log.js';
import { type Config, SECRET_LENGTH_MIN } from '../config/config.js';
import { filesOnDisk, isSpecialFile, readNamedFile } from '../config/config-files.js';
import { ConfigError } from '../config/config-lines.js';
import { decodeUtf8 } from '../config/text-lines.js';
import { fileStamp } from '../net/tls/tls-files.js';

const LINES_MAX = 2;
/** A generated secret may begin with `#` too, but has no spaces. */
const COMMENT = /^#(.*\s|\W*$)/;
const FORMAT = `one or two lines, each of at least ${SECRET_LENGTH_MIN} characters`;

type Kind = 'cluster' | 'link';
/** Returns the secrets that are valid now. */
export type Secrets = () => readonly string[];

/** Throws a `ConfigError` that contains nothing from the file. */
export function linkSecrets(path: string, log: Log): Secrets {
  return reloading('link', path, log, readText('link', path), (text) => checked('link', path, linesOf(text)));
}

/**
 * Releases before 1.1.0 use the whole text as one secret, even if it has several lines, as long Base64 does. The whole
 * text therefore stays valid. If its lines are not secrets, it may also be written as one line, so that it can be
 * rotated.
 */
export function clusterSecrets({ clusterSecret, clusterSecretFile: path }: Config, log: Log): Secrets {
  const lines = uncommented(clusterSecret);
  if (!areValid(lines)) log.warn({}, `the cluster secret does not have ${FORMAT}, so its whole text is one secret`);
  else if (lines.length > 1) log.warn({}, 'the cluster secret has two lines, and either one admits a node');
  const initial = [...new Set(areValid(lines) ? [...lines, clusterSecret] : formsOfWhole(clusterSecret))];
  if (path === '') return () => initial;
  return reloading('cluster', path, log, clusterSecret, (text) =>
    text === clusterSecret ? initial : [...new Set([...checked('cluster', path, uncommented(text)), text])],
  );
}

/**
 * A reload refuses a third line. The text before it stays valid, so that a restart does not isolate the node either.
 */
function formsOfWhole(text: string): string[] {
  const previous = text.replace(/\n[^\n]*$/, '').trim();
  const lines = uncommented(previous);
  return [text, linesOf(text).join(''), ...(lines.length === LINES_MAX && areValid(lines) ? [previous] : [])];
}

/** Rereads the file whenever it has changed. If it has become invalid, the previous secrets stay in use. */
function reloading(kind: Kind, path: string, log: Log, initial: string, parse: (text: string) => string[]): Secrets {
  let loaded = { text: initial, secrets: parse(initial) };
  let loadedStamp = '';
  return () => {
    const stamp = fileStamp(path);
    if (stamp === loadedStamp) return loaded.secrets;
    loadedStamp = stamp;
    if (isSpecialFile(path)) return loaded.secrets;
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

function checked(kind: Kind, path: string, lines: string[]): string[] {
  if (!areValid(lines)) throw new ConfigError(`${kind}-secret-file '${path}' must have ${FORMAT}`);
  return lines;
}

function linesOf(text: string): string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}

function uncommented(text: string): string[] {
  return linesOf(text).filter((line) => !COMMENT.test(line));
}

function areValid(lines: readonly string[]): boolean {
  return lines.length > 0 && lines.length <= LINES_MAX && lines.every(({ length }) => length >= SECRET_LENGTH_MIN);
}
