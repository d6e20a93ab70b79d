/** The subcommands of `DYNAMO` that tell of the load and the keys of the whole cluster, as JSON. */
import { readablePatterns } from '../../acl/permission.js';
import type { HistoryChoice } from '../../monitoring/cluster/history.js';
import type { Insight } from '../../monitoring/cluster/insight.js';
import type { KeyQuestion } from '../../monitoring/cluster/key-question.js';
import { COUNT_DEFAULT, COUNT_MAX } from '../../monitoring/cluster/limits.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';
import { answerWithReport } from './report-reply.js';

function history(call: Call): void {
  answerWithReport(call, call.server.insight.history.report(choiceOf(call)));
}

/** The options of `DYNAMO HISTORY`. */
function choiceOf({ server, args }: Call): HistoryChoice {
  let choice: HistoryChoice = {};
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
function counted(report: (insight: Insight, question: KeyQuestion) => Promise<object>): Handler {
  return (call) => {
    const { server, connection, args, slot } = call;
    if (args.length > 3) fail(SYNTAX_ERROR);
    const count = args.length === 2 ? COUNT_DEFAULT : Number(parseInt64(args[2]));
    if (!(count >= 1 && count <= COUNT_MAX)) fail(`ERR count must be a number from 1 to ${COUNT_MAX}`);
    const { login } = connection;
    const patterns = login.isUnrestricted ? ['*'] : slot.command && readablePatterns(login.user, slot.command, args);
    answerWithReport(call, report(server.insight, { count, patterns: patterns ?? [] }));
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
const OF_KEYS = {
  ...COMMON,
  flags: ['readonly', 'noscript', 'skip_slowlog', 'no_multi'],
  categories: ['@read', '@slow'],
} as const satisfies Partial<CommandRow>;

export const insightSubcommands: readonly CommandRow[] = [
  {
    ...OF_KEYS,
    name: 'bigkeys',
    summary: 'Tells the keys of the whole cluster with most bytes and with most elements, as JSON',
    run: counted(({ bigKeys }, question) => bigKeys.report(question)),
  },
  {
    ...COMMON,
    name: 'history',
    // As `INFO`, which tells the same of one node.
    flags: ['noscript', 'skip_slowlog', 'no_multi', 'stale'],
    categories: ['@slow', '@dangerous'],
    summary: 'Tells throughput, latencies, memory, disk and events of the whole cluster in the last hour, as JSON',
    arguments: [
      { name: 'unix-time-milliseconds', type: 'unix-time', token: 'SINCE', flags: ['optional'] },
      { name: 'command-name', type: 'string', token: 'COMMAND', flags: ['optional'] },
      { name: 'node-id', type: 'string', token: 'NODE', flags: ['optional'] },
    ],
    run: history,
  },
  {
    ...OF_KEYS,
    name: 'hotkeys',
    summary: 'Tells the keys that clients of all nodes have used most in the last seconds, as JSON',
    run: counted(({ hotKeys }, question) => hotKeys.report(question)),
  },
  {
    ...OF_KEYS,
    name: 'queues',
    summary: 'Tells the longest lists and streams of the whole cluster, and the keys that clients wait for, as JSON',
    run: counted(({ bigKeys }, question) => bigKeys.queuesReport(question)),
  },
  {
    ...COMMON,
    name: 'slowlog',
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    categories: ['@admin', '@slow', '@dangerous'],
    summary: 'Tells the last requests that took long at any node, as JSON',
    run: counted(({ slowRequests }, { count }) => slowRequests.report(count)),
  },
];
