import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { ConfigError, splitWords } from './config-lines.js';
import { KEYSPACE_SETTINGS, KEYSPACE_SYNTAX } from './option-groups/replication.js';
import type { OptionType } from './option-types.js';
import type { OptionRow, OptionValues } from './options.js';
import { OPTION_ROWS } from './options.js';
import { decodeUtf8 } from './text-lines.js';

type Setting = (typeof KEYSPACE_SETTINGS)[number];

const SYNTAX_HINT = `expected ${KEYSPACE_SYNTAX}, as in 'cart: n=3 r=2 w=2'`;

/**
 * The default keyspace and one for each `keyspace` line; a later line for the same prefix replaces the earlier one.
 * Throws ConfigError.
 */
export function parseKeyspaces(options: OptionValues): readonly KeyspaceRow[] {
  const { n, r, w, sloppy, reconcile, durability, strict, readLeases } = options;
  const defaults = withZones(
    {
      prefix: '',
      n,
      r,
      w,
      sloppy,
      reconcile,
      durability,
      ...(strict && { strict }),
      ...(readLeases && { hasLeases: true }),
    },
    options.writeZones,
  );
  checkRow(defaults, 'the default keyspace');
  const rows = new Map([['', Object.freeze(defaults)]]);
  for (const line of options.keyspace.split('\n')) {
    if (line.trim() === '') continue;
    const row = parseKeyspace(line, defaults);
    rows.set(row.prefix, Object.freeze(row));
  }
  if (options.maxmemoryPolicy !== 'noeviction' && [...rows.values()].some((row) => row.strict)) {
    throw new ConfigError("strict keyspaces do not allow eviction, so 'maxmemory-policy' must be noeviction");
  }
  return Object.freeze([...rows.values()]);
}

function parseKeyspace(line: string, defaults: KeyspaceRow): KeyspaceRow {
  const shown = decodeUtf8(line).trim();
  const source = `keyspace ${shown}`;
  const [prefix, ...words] = splitWords(line, source);
  if (prefix === undefined || prefix === '' || KEYSPACE_SETTINGS.some((name) => prefix.startsWith(`${name}=`))) {
    throw new ConfigError(`bad value '${shown}' for option 'keyspace': the key prefix is missing; ${SYNTAX_HINT}`);
  }
  if (words.length === 0) {
    throw new ConfigError(`bad value '${shown}' for option 'keyspace': it sets nothing; ${SYNTAX_HINT}`);
  }
  const given: Partial<Record<Setting, unknown>> = {};
  for (const word of words) {
    const [, name = word, value = ''] = /^([^=]*)=(.*)$/s.exec(word) ?? [];
    const setting = KEYSPACE_SETTINGS.find((known) => known === name);
    if (setting === undefined) {
      throw new ConfigError(
        `unknown setting '${decodeUtf8(name)}' in '${source}': expected ${KEYSPACE_SETTINGS.join('=, ')}=`,
      );
    }
    if (setting in given) throw new ConfigError(`setting '${name}' is given twice in '${source}'`);
    given[setting] = parseSetting(setting, value, source);
  }
  // Safe cast: each setting was parsed with the type of the option of the same name.
  const {
    'write-zones': writeZones,
    'read-leases': hasLeases,
    link,
    ...others
  } = given as Partial<KeyspaceRow & { 'write-zones': number; 'read-leases': boolean; link: boolean }>;
  const row = { ...defaults, ...others, prefix, ...(link === false && { isLocal: true }) };
  if (hasLeases !== undefined) Object.assign(row, { hasLeases });
  // Cap inherited quorums at n, so that a line can lower n without also setting r and w.
  if (given.r === undefined) Object.assign(row, { r: Math.min(row.r, row.n) });
  if (given.w === undefined) Object.assign(row, { w: Math.min(row.w, row.n) });
  const complete = withZones(row, writeZones ?? Math.min(defaults.writeZones ?? 1, row.w));
  checkRow(complete, `'${source}'`);
  return complete;
}

function withZones({ writeZones: _, ...row }: KeyspaceRow, writeZones: number): KeyspaceRow {
  return writeZones > 1 ? { ...row, writeZones } : row;
}

function parseSetting(setting: Setting, value: string, source: string): unknown {
  // `link` has no option of its own, and takes yes or no as `sloppy` does.
  const row = OPTION_ROWS.find((known) => known.name === (setting === 'link' ? 'sloppy' : setting)) as
    | OptionRow
    | undefined;
  const type: OptionType<unknown> | undefined = row?.type;
  if (type === undefined) throw new Error(`no option is named ${setting}`);
  const parsed = type.parse(value);
  if (parsed.ok) return parsed.value;
  throw new ConfigError(`bad value '${decodeUtf8(value)}' for '${setting}' in '${source}': expected ${type.bounds}`);
}

function checkRow(row: KeyspaceRow, of: string): void {
  if (row.strict === true && row.reconcile === 'siblings') {
    throw new ConfigError(`a strict key has one value, so ${of} can not have both strict=yes and reconcile=siblings`);
  }
  if ((row.writeZones ?? 1) > row.w)
    throw new ConfigError(`write-zones = ${row.writeZones} of ${of} must not be more than w = ${row.w}`);
  for (const name of ['r', 'w'] as const) {
    if (row[name] > row.n) throw new ConfigError(`${name} = ${row[name]} of ${of} must not be more than n = ${row.n}`);
  }
}
