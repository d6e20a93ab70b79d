/** Parses the shebang line of scripts and libraries: `#!lua flags=no-writes`, `#!lua name=mylib`. */
import { splitInline } from '../protocol/resp/inline-command.js';
import type { Script } from './script-host.js';

const HASH = 35;
const EXCLAMATION_MARK = 33;
const NEWLINE = 10;
const SHEBANG_BYTES = 2;
const NAME = /^[a-z0-9_]+$/i;
const FLAGS: readonly string[] = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'];

/** A script with its shebang removed. The newline is kept, so that line numbers don't change. */
interface ScriptShebang {
  readonly script: Script;
  /** Undefined if the script has no shebang. */
  readonly flags: readonly string[] | undefined;
}

interface LibraryShebang {
  readonly name: string;
  readonly text: Buffer;
}

/** Returns an error message if the shebang is invalid. */
export function parseScriptShebang(script: Script): ScriptShebang | string {
  const { text } = script;
  if (!hasShebang(text)) return { script, flags: undefined };
  const end = text.indexOf(NEWLINE);
  if (end < 0) return 'ERR Invalid script shebang';
  const [engineName, ...options] = text.toString('latin1', SHEBANG_BYTES, end).trim().split(/\s+/);
  if (engineName !== 'lua') return `ERR Unexpected engine in script shebang: #!${engineName}`;
  const flags: string[] = [];
  for (const option of options) {
    if (!option.startsWith('flags=')) return `ERR Unknown lua shebang option: ${option}`;
    for (const flag of option.slice('flags='.length).split(',')) {
      if (!FLAGS.includes(flag)) return `ERR Unexpected flag in script shebang: ${flag}`;
      flags.push(flag);
    }
  }
  return { script: { ...script, text: text.subarray(end) }, flags };
}

/** Returns an error message if the shebang is missing or invalid. */
export function parseLibraryShebang(code: Buffer): LibraryShebang | string {
  if (!hasShebang(code)) return 'ERR Missing library metadata';
  const end = code.indexOf(NEWLINE);
  const words = end < 0 ? undefined : splitInline(code, 0, end);
  if (words === undefined) return 'ERR Invalid library metadata';
  const [engineName = '', ...options] = words.map((word) => word.toString('latin1'));
  let name: string | undefined;
  for (const option of options) {
    if (!/^name=/i.test(option)) return `ERR Invalid metadata value given: ${option}`;
    if (name !== undefined) return 'ERR Invalid metadata value, name argument was given multiple times';
    name = option.slice('name='.length);
  }
  if (name === undefined) return 'ERR Library name was not given';
  if (!NAME.test(name)) {
    return 'ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long';
  }
  const engine = engineName.slice(SHEBANG_BYTES);
  if (engine.toLowerCase() !== 'lua') return `ERR Engine '${engine}' not found`;
  return { name, text: code.subarray(end) };
}

function hasShebang(text: Buffer): boolean {
  return text[0] === HASH && text[1] === EXCLAMATION_MARK;
}
