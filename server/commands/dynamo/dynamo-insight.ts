/** `DYNAMO` subcommands that report cluster-wide load and key statistics as JSON. */
import { readablePatterns } from '../../acl/permission.js';
import type { ClusterReports } from '../../monitoring/cluster/cluster-reports.js';
import type { HistoryFilter } from '../../monitoring/cluster/history.js';
import type { KeyQuery } from '../../monitoring/cluster/key-query.js';
import { COUNT_DEFAULT, COUNT_MAX } from '../../monitoring/cluster/limits.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { replyWithReport } from './report-reply.js';

function history(call: Call): void {
  replyWithReport(call, call.server.insight.history.report(parseHistoryOptions(call)));
}

function parseHistoryOptions({ server, args }: Call): HistoryFilter {
  let choice: HistoryFilter = {};
  for (let at = 2; at < args.length; at += 2) {
    const word = keyword(args[at]);
    const value = args.at(at + 1);
    if (value === undefined) fail(SYNTAX_ERROR);
    if (word === 'SINCE') {
      const sinceMs = parseInt64(value);
      if (sinceMs === undefined || sinceMs < 0n) fail(NOT_AN_INTEGER);
      choice = { ...choice, sinceMs: Number(sinceMs) };
    } else if (word === 'COMMAND') {
      const name = value.toString('latin1').toLowerCase();
      const isKnown = [...server.commands.withSubcommands()].some(({ fullName }) => fullName === name);
      if (!isKnown) fail("ERR no such command: name it as in 'get' or 'config|set'");
      choice = { ...choice, command: name };
    } else if (word === 'NODE') {
      const { membership } = server.node;
      const node = [membership.self, ...membership.nodes()].find(({ id }) => id === value.toString('latin1'));
      if (node === undefined) fail('ERR no such node: name it by its id in CLUSTER NODES');
      choice = { ...choice, node: node.id };
    } else fail(SYNTAX_ERROR);
  }
  return choice;
}

/** The handler of a subcommand whose only argument is a count. */
function counted(report: (insight: ClusterReports, query: KeyQuery) => Promise<object>): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    if (args.length > 3) fail(SYNTAX_ERROR);
    const count = args.length === 2 ? COUNT_DEFAULT : Number(parseInt64(args[2]));
    if (!(count >= 1 && count <= COUNT_MAX)) fail(`ERR count must be a number from 1 to ${COUNT_MAX}`);
    const { login } = connection;
    const patterns = login.isUnrestricted ? ['*'] : slot.command && readablePatterns(login.user, slot.command, args);
    replyWithReport(call, report(server.insight, { count, patterns: patterns ?? [] }));
  };
}

const COMMON = {
  arity: -2,
  group: 'cluster',
  since: '0.1.0',
  complexity: 'O(N) where N is the number of nodes, all of which are asked',
  tips: ['nondeterministic_output'],
  arguments: [{ name: 'count', type: 'integer', flags: ['optional'] }],
} as const satisfies Partial<CommandRow>;

/** A user sees only keys that it may read. */
const KEY_REPORT = {
  ...COMMON,
  flags: ['readonly', 'noscript', 'skip_slowlog', 'no_multi'],
  categories: ['@read', '@slow'],
} as const satisfies Partial<CommandRow>;

export const insightSubcommands: readonly CommandRow[] = [
  {
    ...KEY_REPORT,
    name: 'bigkeys',
    summary: "Returns the cluster's largest keys by bytes and by elements, as JSON",
    run: counted(({ bigKeys }, query) => bigKeys.report(query)),
  },
  {
    ...COMMON,
    name: 'history',
    // Same ACL categories as `INFO`, which exposes the same data for one node.
    flags: ['noscript', 'skip_slowlog', 'no_multi', 'stale'],
    categories: ['@slow', '@dangerous'],
    summary: "Returns the cluster's throughput, latencies, memory, disk and events for the last hour, as JSON",
    arguments: [
      { name: 'unix-time-milliseconds', type: 'unix-time', token: 'SINCE', flags: ['optional'] },
      { name: 'command-name', type: 'string', token: 'COMMAND', flags: ['optional'] },
      { name: 'node-id', type: 'string', token: 'NODE', flags: ['optional'] },
    ],
    run: history,
  },
  {
    ...KEY_REPORT,
    name: 'hotkeys',
    summary: "Returns the cluster's most used keys of the last few seconds, as JSON",
    run: counted(({ hotKeys }, query) => hotKeys.report(query)),
  },
  {
    ...KEY_REPORT,
    name: 'queues',
    summary: "Returns the cluster's longest lists and streams, and the keys that clients are blocked on, as JSON",
    run: counted(({ bigKeys }, query) => bigKeys.queuesReport(query)),
  },
  {
    ...COMMON,
    name: 'slowlog',
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    categories: ['@admin', '@slow', '@dangerous'],
    summary: 'Returns recent slow requests from all nodes, as JSON',
    run: counted(({ slowRequests }, { count }) => slowRequests.report(count)),
  },
];
