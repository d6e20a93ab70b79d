/**
 * The keyspaces as a text for other nodes, and the differences between two such texts.
 *
 * ```
 *   "" n=3 r=2 w=2 sloppy=yes reconcile=newest durability=log            one line each, in order of the prefix,
 *   "cart:" n=3 r=2 w=2 sloppy=yes reconcile=siblings durability=log     which is quoted as in JSON
 * ```
 *
 * A later version may append settings to a line. To a node that does not know them, the lines differ, which is correct.
 */

import { type KeyspaceRow, Keyspaces, type Quorums } from './keyspaces.js';

/** The settings that the text omits, so that earlier releases produce the same text. */
const OMITTED_DEFAULTS = [
  ['strict=', 'no'],
  ['write-zones=', '1'],
  ['link=', 'yes'],
];
const LINE = /^("(?:[^"\\]|\\.)*") (.*)$/;
const QUORUMS = /^n=(\d+) r=(\d+) w=(\d+) /;

/** Serializes all settings of all keyspaces. */
export function keyspaceText(rows: readonly KeyspaceRow[]): string {
  return rows
    .map(
      ({ prefix, n, r, w, sloppy, reconcile, durability, strict, writeZones, isLocal }) =>
        `${JSON.stringify(prefix)} n=${n} r=${r} w=${w} sloppy=${sloppy ? 'yes' : 'no'} reconcile=${reconcile} durability=${durability}${strict ? ' strict=yes' : ''}${writeZones ? ` write-zones=${writeZones}` : ''}${isLocal ? ' link=no' : ''}`,
    )
    .sort()
    .join('\n');
}

/**
 * Describes how the keyspaces of two nodes differ, in printable ASCII: `"cart:" has n=3 here and n=1 there`. Empty if
 * they are equal. `here` comes from `keyspaceText`; `there` may be anything.
 */
export function keyspaceDifference(here: string, there: string): string {
  const ours = settingsByPrefix(here);
  const theirs = settingsByPrefix(there);
  const differences: string[] = [];
  for (const prefix of new Set([...ours.keys(), ...theirs.keys()])) {
    const own = ours.get(prefix);
    const other = theirs.get(prefix);
    if (own === undefined) differences.push(`${prefix} is there only`);
    else if (other === undefined) differences.push(`${prefix} is here only`);
    else if (own !== other)
      differences.push(`${prefix} has ${settingsNotIn(own, other)} here and ${settingsNotIn(other, own)} there`);
  }
  if (differences.length === 0 && here !== there) differences.push('rows that can not be read');
  return differences.join('; ').replace(/[^\x20-\x7e]/g, '?');
}

/** The N of each keyspace in a text, which may be anything. */
export function replicationFactorsIn(text: string): number[] {
  return [...settingsByPrefix(text).values()].map((settings) => Number(/^n=(\d+)/.exec(settings)?.[1]));
}

/** The keyspaces in a text, which may be anything. Undefined if it lacks the default keyspace. */
export function keyspacesIn(text: string): Keyspaces<Quorums> | undefined {
  const rows = [...settingsByPrefix(text)].flatMap(([quoted, settings]): Quorums[] => {
    const [prefix, quorums] = [unquoted(quoted), QUORUMS.exec(settings)];
    if (prefix === undefined || quorums === null) return [];
    const [n, r, w] = quorums.slice(1).map(Number);
    return [{ prefix, n, r, w, sloppy: settings.includes(' sloppy=yes'), strict: settings.includes(' strict=yes') }];
  });
  return rows.some(({ prefix }) => prefix === '') ? new Keyspaces<Quorums>(rows) : undefined;
}

function unquoted(quoted: string): string | undefined {
  try {
    return JSON.parse(quoted);
  } catch {
    return undefined;
  }
}

/** The lowest `write-zones` among the keyspaces with W > 1 in a text, which may be anything. */
export function writeZonesIn(text: string): number {
  const rows = [...settingsByPrefix(text).values()].filter((settings) => !settings.includes(' w=1 '));
  return Math.min(...rows.map((settings) => Number(/ write-zones=(\d+)/.exec(settings)?.[1] ?? 1)));
}

function settingsByPrefix(text: string): Map<string, string> {
  const settings = new Map<string, string>();
  for (const line of text.split('\n')) {
    const [, prefix, row] = LINE.exec(line) ?? [];
    if (prefix !== undefined && row !== undefined) settings.set(prefix, row);
  }
  return settings;
}

/** The settings of one row that another row does not have. */
function settingsNotIn(row: string, other: string): string {
  const known = new Set(other.split(' '));
  const settings = row.split(' ').filter((setting) => !known.has(setting));
  const omitted = OMITTED_DEFAULTS.filter(([name]) => other.includes(name) && !row.includes(name));
  return [...settings, ...omitted.map((setting) => setting.join(''))].join(' ') || 'fewer settings';
}
