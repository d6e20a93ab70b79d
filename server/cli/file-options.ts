import { parseArgs } from 'node:util';
import {
  CONNECTION_OPTIONS,
  CONNECTION_USAGE,
  type NodeAddress,
  readNodeAddress,
  unknownArgumentError,
} from '../client/connection-options.js';
import { RDB_VERSION } from '../datatypes/rdb/rdb-codec.js';

/** In place of a file name: standard input or standard output. */
export const STANDARD_STREAM = '-';

/** The options of `cartwheel import`, `restore`, `export` and `backup`. */
export interface FileOptions {
  /** The name under which the tool was started, for its messages. */
  readonly command: ImportCommand | ExportCommand;
  readonly file: string;
  /** Set for `backup --into`: `file` is a directory or an rclone remote, to which a dated backup is added. */
  readonly addsToStore: boolean;
  /** How many complete backups stay there. Undefined keeps all. */
  readonly keep: number | undefined;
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

/** `restore` is another name for `import`. */
export type ImportCommand = 'import' | 'restore';
export type ExportCommand = 'export' | 'backup';

export function importUsage(command: ImportCommand): string {
  return `Usage: cartwheel ${command} FILE [--check] [--replace] [--damaged] [--skip-modules] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes a backup, or an RDB file of Redis (up to 8.8) or Valkey (up to 9.1), into a running cluster.
If FILE is a pipe, or - for standard input, copies it to a temporary file in TMPDIR, and loads that.
Exits with 0 only if the cluster then has every key as the file has it. Run it again to resume an interrupted ${command}.
  --check    only reads the file, counts its keys and names what would be left behind; exit code 1 only if it is damaged
  --replace  overwrites existing keys, function libraries and search indexes; without it they stay, and those that differ are named
  --damaged  loads the readable part of a damaged file, whose values may be wrong; without it such a file changes nothing
  --skip-modules  exits with 0 although search indexes, module values or other data of modules are left behind
${COMMON_USAGE}`;
}

const OWN_USAGE: Readonly<Record<ExportCommand, string>> = {
  export: 'The default is --version 7.',
  backup: `Without --version, backup uses the oldest format that the keys need, and says which Redis loads the file.
  --into PLACE   instead of FILE: adds a dated backup to a directory or to an rclone remote (NAME:PATH), reads it back,
                 and updates the cluster's backup metrics
  --keep N       with --into: then deletes all but the newest N complete backups`,
};

export function exportUsage(command: ExportCommand): string {
  return `Usage: cartwheel ${command} FILE [--version 7|7.4|8] [--port P] [--host H] [--user U] [--pass W] [--tls …]
Writes all keys of a running cluster into an RDB file. FILE must not exist. Names what the file cannot hold, and then exits with 1.
If FILE is -, writes to standard output, which gets its final checksum only if nothing is missing.
  --version 7    for Redis 7.0 and Valkey
  --version 7.4  also keeps the TTLs of hash fields
  --version 8    keeps everything. Arrays, XNACK and IDMP state need Redis 8.8
${OWN_USAGE[command]}
${COMMON_USAGE}`;
}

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
const BACKUP_OPTIONS = { ...EXPORT_OPTIONS, into: { type: 'string' }, keep: { type: 'string' } } as const;
const IMPORT_OPTIONS = {
  ...COMMON_OPTIONS,
  check: { type: 'boolean', default: false },
  replace: { type: 'boolean', default: false },
  damaged: { type: 'boolean', default: false },
  'skip-modules': { type: 'boolean', default: false },
} as const;
const OPTIONS_OF = { import: IMPORT_OPTIONS, restore: IMPORT_OPTIONS, export: EXPORT_OPTIONS, backup: BACKUP_OPTIONS };

/** Returns an error message for invalid arguments, or '' for `--help`. */
export function readFileOptions(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  command: ImportCommand | ExportCommand,
): FileOptions | string {
  const usageError = unknownArgumentError(argv, OPTIONS_OF[command], 1);
  if (usageError !== undefined) return usageError;
  try {
    const every = { ...BACKUP_OPTIONS, ...IMPORT_OPTIONS };
    const { values, positionals } = parseArgs({ args: [...argv], options: every, allowPositionals: true });
    if (values.help) return '';
    const { into, keep } = values;
    const [file = into] = positionals;
    if (into !== undefined && positionals.length > 0) return 'expected either a file or --into';
    if (into === '' || into === STANDARD_STREAM) return '--into: expected a directory or an rclone remote';
    if (keep !== undefined && into === undefined) return '--keep needs --into';
    if (keep !== undefined && !/^[1-9]\d*$/.test(keep)) return '--keep: expected a number of backups, at least 1';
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
      command,
      file,
      addsToStore: into !== undefined,
      keep: keep === undefined ? undefined : Number(keep),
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
