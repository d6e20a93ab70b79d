import { COMMAND_PREFIX } from '../../monitoring/node/latency-book.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, respond, verbatim } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { latencyDoctor, latencyGraph } from './latency-report.js';

function histogram(call: Call) {
  const { server, args, slot } = call;
  const wanted = args.length > 2 ? named(args.slice(2), server.commands.findFull.bind(server.commands)) : undefined;
  const commands = [...(wanted ?? server.commands.withSubcommands())];
  const rows = commands.flatMap((command) => {
    const buckets = server.latency.known(COMMAND_PREFIX + command.fullName)?.cumulativeCounts() ?? [];
    if (buckets.length === 0) return [];
    const counts = new Map(buckets.map(({ upToUs, count }) => [upToUs, count]));
    return [[binary(command.fullName), { calls: buckets.at(-1)?.count ?? 0, histogram_usec: counts }] as const];
  });
  respond(slot, new Map(rows));
}

/** The commands with these names. A container stands for its subcommands, as in Redis. Unknown names are left out. */
function named(names: readonly Buffer[], find: (name: string) => Command | undefined): Command[] {
  return names.flatMap((name) => {
    const command = find(name.toString('latin1'));
    if (command === undefined) return [];
    return command.subcommands === undefined ? [command] : [command, ...command.subcommands.all];
  });
}

function latest({ server, slot }: Call) {
  const rows = server.spikes.all().map(({ event, spikes, maxMs }) => {
    const last = spikes.at(-1);
    return [event, last?.atS ?? 0, last?.ms ?? 0, maxMs];
  });
  respond(slot, rows);
}

function history({ server, args, slot }: Call) {
  const spikes = server.spikes.series(latin1(args[2]))?.spikes.map(({ atS, ms }) => [atS, ms]);
  respond(slot, spikes ?? []);
}

function graph({ server, args, slot }: Call) {
  const event = latin1(args[2]);
  const series = server.spikes.series(event);
  if (series === undefined) fail(`ERR No samples available for event '${event}'`, 'latin1');
  respond(slot, verbatim(latencyGraph(series, Math.trunc(server.clock.nowMs() / MS_PER_S))));
}

function doctor({ server, slot }: Call) {
  respond(slot, verbatim(latencyDoctor(server.spikes.all(), server.spikes.isWatching)));
}

function reset(call: Call) {
  const { server, args, slot } = call;
  const { spikes } = server;
  const events = args.length === 2 ? spikes.all().map(({ event }) => event) : args.slice(2).map(latin1);
  respond(slot, events.filter((event) => spikes.forget(event)).length);
}

function latin1(bytes: Buffer): string {
  return bytes.toString('latin1');
}

const MS_PER_S = 1000;

const subcommands: readonly CommandRow[] = [
  {
    name: 'histogram',
    complexity: 'O(N) where N is the number of commands with latencies',
    summary: 'Tells how many calls took how long, in powers of two',
    run: histogram,
  },
  { name: 'latest', summary: 'Tells the last time that each event took long, and the longest', run: latest },
  {
    name: 'history',
    summary: 'Tells when an event took long, and how long, a line a second at the most',
    run: history,
  },
  { name: 'graph', summary: 'Draws when an event took long, and how long', run: graph },
  { name: 'doctor', summary: 'Tells people which events took long, and what may help', run: doctor },
  { name: 'reset', summary: 'Forgets what was noted of events', run: reset },
  HELP_ROW,
];

export const latencyCommands: readonly CommandRow[] = [
  {
    name: 'latency',
    complexity: 'Depends on subcommand.',
    summary: 'About how long commands take',
    subcommands,
    run: runSubcommand,
  },
];
