import { ALL_OPTIONS } from './config.js';
import { printSize } from './option-types.js';
import { OPTION_GROUPS, type OptionRow } from './options.js';

function formatDefault(row: OptionRow): string {
  if (row.defaultDoc !== undefined) return row.defaultDoc;
  const printed = row.type.print(row.defaultValue);
  if (typeof row.defaultValue === 'number' && row.defaultValue >= 1024 && row.type.bounds.endsWith('b')) {
    return printSize(row.defaultValue);
  }
  return printed === '' ? '""' : printed;
}

/** All options as Markdown tables: name, default, bounds, whether `CONFIG SET` changes it, and what it does. */
export function optionTable(): string {
  const groups: Readonly<Record<string, readonly OptionRow[]>> = OPTION_GROUPS;
  const lines = Object.entries(groups).flatMap(([heading, rows]) => [...tableHeader(heading), ...rows.map(tableRow)]);
  return [...lines, ''].join('\n');
}

function tableRow(row: OptionRow): string {
  const change = row.mutable === true ? 'yes' : '';
  return `| \`${row.name}\` | ${formatDefault(row)} | ${row.type.brief ?? row.type.bounds} | ${change} | ${row.doc} |`;
}

function tableHeader(heading: string): readonly string[] {
  return [
    '',
    `### ${heading}`,
    '',
    '| option | default | values | `CONFIG SET` | what it does |',
    '|---|---|---|---|---|',
  ];
}

const MARKDOWN_LINK = /\[([^\]]+)\]\(([^)]+)\)/g;

/** An option's entry in `--help`. The links of its description become lines that name the manual's pages. */
function helpEntry(row: OptionRow): string {
  const details = [
    row.doc.replace(MARKDOWN_LINK, '$1'),
    `${row.type.bounds}; default: ${formatDefault(row)}`,
    ...Array.from(row.doc.matchAll(MARKDOWN_LINK), ([, , page]) => `see server/docs/${page}`),
  ];
  return [`  --${row.name}`, ...details].join('\n      ');
}

/** Returns the output of `--help`. */
export function helpText(): string {
  return [
    'Usage: cartwheel [file] [--option value …] [-] run a node',
    '       cartwheel status [--port P] [--watch]   show cluster status (see status --help)',
    '       cartwheel import FILE [--port P]        load a Redis RDB file into a running cluster',
    '       cartwheel export FILE [--port P]        write all keys of a running cluster to an RDB file',
    '       cartwheel follow redis://H:P            replicate continuously from Redis to a cluster',
    '       cartwheel follow --to redis://H:P       replicate continuously from a cluster to Redis',
    '       cartwheel verify redis://H:P            list the differences between Redis and a cluster',
    '       cartwheel backup FILE, restore FILE     back up or restore all data',
    '       cartwheel link add|status|home|remove   replicate between clusters (see link --help)',
    '       cartwheel pod start, pod pre-stop       run a node in a pod of the Helm chart',
    '',
    'Options can be set in the file (`option value`, as in redis.conf), on standard input (-), in the environment',
    '(CARTWHEEL_REQUEST_TIMEOUT_MS=500) or on the command line, in increasing precedence. A redis.conf works unchanged;',
    'options that have no effect in Cartwheel are logged.',
    '',
    ...ALL_OPTIONS.map(helpEntry),
    '',
  ].join('\n');
}
