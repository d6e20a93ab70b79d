import { parseArgs } from 'node:util';
import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type NodeAddress,
  readNodeAddress,
  unknownWord,
} from '../status/connection-options.js';

/** What `cartwheel import` and `cartwheel export` are told. */
export interface FileOptions {
  readonly file: string;
  /** Whether keys of the file take the place of those that are there. Only for `import`. */
  readonly replaces: boolean;
  /** Whether what stands before the damage is imported. Otherwise nothing is. Only for `import`. */
  readonly takesDamaged: boolean;
  /** Whether the file is only read, and no node is asked. Only for `import`. */
  readonly checksOnly: boolean;
  /** The Redis that shall load the file. Only for `export`. */
  readonly version: string;
  readonly address: NodeAddress;
}

export const IMPORT_USAGE = `Usage: cartwheel import FILE [--check] [--replace] [--damaged] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes the keys of an RDB file of Redis (up to 8.8) or Valkey (up to 9.1) into a running cluster.
  --check    only reads the file, asks no node, and says how much is in it; exit code 1 if it is damaged
  --replace  overwrites keys and libraries of functions that are there already; without it they stay, and a second run goes on
             where the first was stopped
  --damaged  also takes a damaged file, up to the damage; without it such a file changes nothing
${CONNECTION_USAGE}`;

export const EXPORT_USAGE = `Usage: cartwheel export FILE [--version 8] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes all keys of a running cluster into an RDB file, which redis-server 7.0 loads. FILE must not exist.
  --version 8  for Redis from 7.4 on: fields of hashes keep their times to live; arrays are in it, and need Redis 8.8
${CONNECTION_USAGE}`;

const EXPORT_OPTIONS = { ...CONNECTION_OPTIONS, version: { type: 'string', default: '7' } } as const;
const IMPORT_OPTIONS = {
  ...CONNECTION_OPTIONS,
  check: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
  damaged: { type: 'boolean', default: false },
} as const;

/** Returns a text if something is wrong, and '' if the user asks for help. */
export function readFileOptions(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  isImport: boolean,
): FileOptions | string {
  const options = isImport ? IMPORT_OPTIONS : EXPORT_OPTIONS;
  const wrong = unknownWord(argv, options, 1);
  if (wrong !== undefined) return wrong;
  try {
    const every = { ...EXPORT_OPTIONS, ...IMPORT_OPTIONS };
    const { values, positionals } = parseArgs({ args: [...argv], options: every, allowPositionals: true });
    if (values.help) return '';
    const [file] = positionals;
    const { version } = values;
    if (version !== '7' && version !== '8') return `--version: expected 7 or 8, not '${version}'`;
    if (file === undefined) return 'expected the name of a file';
    const address = readNodeAddress(values, environment);
    return typeof address === 'string'
      ? address
      : { file, checksOnly: values.check, replaces: values.replace, takesDamaged: values.damaged, version, address };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
