import { parseArgs } from 'node:util';
import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type NodeAddress,
  readNodeAddress,
  unknownArgumentError,
} from '../client/connection-options.js';
import { RDB_VERSION } from '../datatypes/rdb/versioned-payload.js';

/** The options of `cartwheel import`, `export` and `backup`. */
export interface FileOptions {
  readonly file: string;
  /** Import: overwrite existing keys. */
  readonly replaces: boolean;
  /** Import: write the readable part of a damaged file, instead of nothing. */
  readonly allowsDamaged: boolean;
  /** Import: succeed although data of modules is left behind. */
  readonly skipsModules: boolean;
  /** Import: only read the file, without contacting a node. */
  readonly checksOnly: boolean;
  /** Export: the newest RDB version that the target server can load. */
  readonly version: number;
  /** Set for a backup without `--version`: use the oldest RDB version that can represent all keys. */
  readonly fitsVersion: boolean;
  /** List every differing key instead of truncating the list. */
  readonly listsAll: boolean;
  /** How long the node may be silent while requests are in flight. */
  readonly timeoutMs: number;
  readonly address: NodeAddress;
}

const COMMON_USAGE = `  --list-all   names every key that differs, not only the first 100
  --timeout S  fails if the node does not reply for S seconds (60)
${CONNECTION_USAGE}`;

export const IMPORT_USAGE: string = `Usage: cartwheel import FILE [--check] [--replace] [--damaged] [--skip-modules] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes a backup, or an RDB file of Redis (up to 8.8) or Valkey (up to 9.1), into a running cluster. Also called cartwheel restore.
Exits with 0 only if the cluster then has every key as the file has it. Run it again to resume an interrupted import.
  --check    only reads the file, counts its keys and names what an import would leave behind; exit code 1 only if it is damaged
  --replace  overwrites existing keys and function libraries; without it they stay, and those that differ are named
  --damaged  imports the readable part of a damaged file, whose values may be wrong; without it such a file changes nothing
  --skip-modules  exits with 0 although search indexes, module values or other data of modules are left behind
${COMMON_USAGE}`;

export const EXPORT_USAGE: string = `Usage: cartwheel export FILE [--version 7|7.4|8] [--port P] [--host H] [--user U] [--pass W] [--tls …]
       cartwheel backup FILE [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes all keys of a running cluster into an RDB file. FILE must not exist. Names what the file can not carry, and then exits with 1.
  --version 7    for Redis 7.0 and Valkey; the default of export
  --version 7.4  also keeps the TTLs of hash fields
  --version 8    keeps everything. Arrays, XNACK and IDMP state need Redis 8.8
Without --version, backup uses the oldest format that the keys need, and says which Redis loads the file.
${COMMON_USAGE}`;

const VERSIONS: ReadonlyMap<string, number> = new Map([
  ['7', RDB_VERSION.redis70],
  ['7.4', RDB_VERSION.redis74],
  ['8', RDB_VERSION.redis88],
]);
const TIMEOUT_S_MAX = 86_400;

const COMMON_OPTIONS = {
  ...CONNECTION_OPTIONS,
  'list-all': { type: 'boolean', default: false },
  timeout: { type: 'string', default: '60' },
} as const;
const EXPORT_OPTIONS = { ...COMMON_OPTIONS, version: { type: 'string' } } as const;
const IMPORT_OPTIONS = {
  ...COMMON_OPTIONS,
  check: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
  damaged: { type: 'boolean', default: false },
  'skip-modules': { type: 'boolean', default: false },
} as const;

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readFileOptions(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  command: 'import' | 'export' | 'backup',
): FileOptions | string {
  const usageError = unknownArgumentError(argv, command === 'import' ? IMPORT_OPTIONS : EXPORT_OPTIONS, 1);
  if (usageError !== undefined) return usageError;
  try {
    const every = { ...EXPORT_OPTIONS, ...IMPORT_OPTIONS };
    const { values, positionals } = parseArgs({ args: [...argv], options: every, allowPositionals: true });
    if (values.help) return '';
    const [file] = positionals;
    const version = VERSIONS.get(values.version ?? (command === 'backup' ? '8' : '7'));
    if (version === undefined) return `--version: expected 7, 7.4 or 8, not '${values.version}'`;
    const timeoutS = Number(values.timeout);
    if (!(timeoutS > 0 && timeoutS <= TIMEOUT_S_MAX)) return `--timeout: expected seconds, up to ${TIMEOUT_S_MAX}`;
    if (file === undefined) return 'expected the name of a file';
    const address = readNodeAddress(values, environment);
    if (typeof address === 'string') return address;
    const { check: checksOnly, replace: replaces, damaged: allowsDamaged, 'list-all': listsAll } = values;
    const fitsVersion = command === 'backup' && values.version === undefined;
    return {
      file,
      checksOnly,
      replaces,
      allowsDamaged,
      skipsModules: values['skip-modules'],
      version,
      fitsVersion,
      listsAll,
      timeoutMs: timeoutS * 1000,
      address,
    };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
