import { ALL_OPTIONS } from './config.js';
import { printSize } from './option-types.js';
import type { OptionRow } from './options.js';

function fallbackOf(row: OptionRow): string {
  if (row.fallbackSays !== undefined) return row.fallbackSays;
  const printed = row.type.print(row.fallback);
  if (typeof row.fallback === 'number' && row.fallback >= 1024 && row.type.bounds.endsWith('b')) {
    return printSize(row.fallback);
  }
  return printed === '' ? '""' : printed;
}

/** The headings of the tables, by the option that each table begins with. */
const HEADINGS: Readonly<Partial<Record<string, string>>> = {
  port: 'Addresses and ports',
  'tls-port': 'TLS',
  dir: 'Data folder and log',
  peers: 'The cluster',
  n: 'Replicas, quorums and keyspaces',
  databases: 'Data',
  maxclients: 'Connections of clients',
  'protocol-version-max': 'Between nodes',
  requirepass: 'Users',
  'slowlog-log-slower-than': 'Watching a node',
};

/** All options as Markdown tables: name, default, bounds, whether `CONFIG SET` changes it, and what it does. */
export function optionTable(): string {
  const lines = ALL_OPTIONS.flatMap((row) => {
    const heading = HEADINGS[row.name];
    const change = row.mutable === true ? 'yes' : '';
    const line = `| \`${row.name}\` | ${fallbackOf(row)} | ${row.type.bounds} | ${change} | ${row.doc} |`;
    return heading === undefined ? [line] : [...tableUnder(heading), line];
  });
  return [...lines, ''].join('\n');
}

function tableUnder(heading: string): readonly string[] {
  return [
    '',
    `### ${heading}`,
    '',
    '| option | default | values | `CONFIG SET` | what it does |',
    '|---|---|---|---|---|',
  ];
}

/** What `--help` prints. */
export function helpText(): string {
  const lines = ALL_OPTIONS.map(
    (row) => `  --${row.name}\n      ${row.doc}\n      ${row.type.bounds}; default: ${fallbackOf(row)}`,
  );
  return [
    'Usage: cartwheel [file] [--option value …]    runs a node',
    '       cartwheel status [--port P] [--watch]   tells how the cluster of a running node is (status --help)',
    '       cartwheel import FILE [--port P]        writes the keys of an RDB file of Redis into a running cluster',
    '       cartwheel export FILE [--port P]        writes all keys of a running cluster into an RDB file',
    '       cartwheel follow redis://H:P             copies a running Redis into a running cluster, and then what changes',
    '       cartwheel follow --to redis://H:P        copies a running cluster to a running Redis, and then what changes',
    '       cartwheel verify redis://H:P             compares a running Redis with a running cluster, and lists the differences',
    '       cartwheel backup FILE, restore FILE     export everything that can be stored, and import it',
    '',
    'Every option can stand in the file (`option value`, as in redis.conf), in the environment',
    '(CARTWHEEL_REQUEST_TIMEOUT_MS=500) and on the command line; the later wins. A redis.conf works unchanged: the log',
    'names those of its options that have no effect here.',
    '',
    ...lines,
    '',
  ].join('\n');
}
