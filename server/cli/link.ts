/** `cartwheel link`: manages the links between sites through `DYNAMO LINK`. */
import { messageOf } from '../client/connection-options.js';
import { NodeClient, type NodeReply } from '../client/node-client.js';
import type { LinkReport } from '../commands/dynamo/dynamo-link.js';
import { countText } from '../monitoring/status/format.js';
import { printError } from '../process/print-error.js';
import { LINK_USAGE, type LinkOptions, readLinkOptions } from './link-options.js';
import { ageText, alignColumns, isHealthy, reportLines } from './link-screen.js';

const EXIT_UNHEALTHY = 2;
const STATUS_TIMEOUT_MS = 15_000;
/** Longer than the node takes to fail a change by itself. */
const CHANGE_TIMEOUT_MS = 180_000;

interface Outcome {
  readonly lines: readonly string[];
  readonly exitCode?: number;
}

/** Returns the exit code. */
export async function runLink(argv: readonly string[]): Promise<number> {
  const options = readLinkOptions(argv, process.env);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(LINK_USAGE);
    else printError('cartwheel link', `${options}\n\n${LINK_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  // Ignore a pipe that the reader closes early, as `| head` does.
  process.stdout.on('error', () => undefined);
  const { action, node } = options;
  try {
    const client = await NodeClient.open(node, undefined, action === 'status' ? STATUS_TIMEOUT_MS : CHANGE_TIMEOUT_MS);
    const run = { add, status, home, remove }[action];
    const { lines, exitCode = 0 } = await run(client, options).finally(() => client.close());
    process.stdout.write(`${lines.join('\n')}\n`);
    return exitCode;
  } catch (error) {
    printError(`cartwheel link ${action}`, messageOf(error));
    return 1;
  }
}

async function add(client: NodeClient, { operands, flags }: LinkOptions): Promise<Outcome> {
  const { name } = await fetchReport(client);
  const sites = (await send(client, 'ADD', ...operands, ...(flags.merge ? ['MERGE'] : []))) as [
    Buffer,
    number,
    number,
  ][];
  const rows = sites.map(([site, partitions, keys]) => [
    String(site),
    `${partitions} partitions, ${keys === 0 ? 'empty' : `${countText(keys)} ${keys === 1 ? 'key' : 'keys'}`}`,
  ]);
  return { lines: [...alignColumns(rows), `linked; send clients to ${name} once it is live`] };
}

async function status(client: NodeClient, { flags }: LinkOptions): Promise<Outcome> {
  const report = await fetchReport(client);
  const lines = flags.json ? [JSON.stringify(report, undefined, 2)] : reportLines(report);
  return { lines, exitCode: isHealthy(report) ? 0 : EXIT_UNHEALTHY };
}

async function home(client: NodeClient, { operands, flags }: LinkOptions): Promise<Outcome> {
  const [prefix, site] = operands;
  await send(client, flags.clear ? 'CLEARHOME' : 'HOME', ...operands, ...(flags.force ? ['FORCE'] : []));
  return { lines: [`${prefix || '""'} ${flags.clear ? 'has no home of its own' : `is written at site ${site}`}`] };
}

async function remove(client: NodeClient, { operands: [site], flags }: LinkOptions): Promise<Outcome> {
  const { homes, links } = await fetchReport(client);
  await send(client, 'REMOVE', site, ...(flags.lost ? ['LOST'] : []));
  const lagMs = links.find(({ name }) => name === site)?.lagInMs;
  const missing = lagMs === undefined ? 'unsent writes' : `writes of the last ${ageText(lagMs)}`;
  const lines = [flags.lost ? `removed; ${site}'s ${missing} may be missing` : `removed; ${site} runs on alone`];
  if (homes.some((each) => each.site === site))
    lines.push(`keys whose home is ${site} stay read-only until link home moves them`);
  return { lines };
}

async function fetchReport(client: NodeClient): Promise<LinkReport> {
  return JSON.parse(String(await send(client, 'STATUS')));
}

/** Rejects on an error reply. */
async function send(client: NodeClient, ...words: readonly string[]): Promise<NodeReply> {
  const reply = await client.call('DYNAMO', 'LINK', ...words);
  if (reply instanceof Error) throw new Error(reply.message.replace(/^ERR /, ''));
  return reply;
}
