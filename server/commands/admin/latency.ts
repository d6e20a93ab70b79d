import { COMMAND_PREFIX } from '../../monitoring/node/latency-registry.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { binary, respond, verbatim } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { latencyDoctor, latencyGraph } from './latency-report.js';

function histogram(call: Call) {
  const { server, args, slot } = call;
  const wanted =
    args.length > 2 ? findCommands(args.slice(2), server.commands.findFull.bind(server.commands)) : undefined;
  const commands = [...(wanted ?? server.commands.withSubcommands())];
  const rows = commands.flatMap((command) => {
    const buckets = server.latency.find(COMMAND_PREFIX + command.fullName)?.cumulativeCounts() ?? [];
    if (buckets.length === 0) return [];
    const counts = new Map(buckets.map(({ upToUs, count }) => [upToUs, count]));
    return [[binary(command.fullName), { calls: buckets.at(-1)?.count ?? 0, histogram_usec: counts }] as const];
  });
  respond(slot, new Map(rows));
}

/** Looks up commands by name, skipping unknown ones. As in Redis, a container command includes its subcommands. */
function findCommands(names: readonly Buffer[], find: (name: string) => Command | undefined): Command[] {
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
  respond(slot, verbatim(latencyDoctor(server.spikes.all(), server.spikes.isEnabled)));
}

function reset(call: Call) {
  const { server, args, slot } = call;
  const { spikes } = server;
  const events = args.length === 2 ? spikes.all().map(({ event }) => event) : args.slice(2).map(latin1);
  respond(slot, events.filter((event) => spikes.reset(event)).length);
}

function latin1(bytes: Buffer): string {
  return bytes.toString('latin1');
}

const MS_PER_S = 1000;

const subcommands: readonly CommandRow[] = [
  {
    name: 'histogram',
    complexity: 'O(N) where N is the number of commands with latencies',
    summary: 'Returns cumulative latency histograms of commands, in power-of-two buckets',
    run: histogram,
  },
  { name: 'latest', summary: 'Returns the latest and the highest latency spike of each event', run: latest },
  {
    name: 'history',
    summary: 'Returns the latency spikes of an event, at most one per second',
    run: history,
  },
  { name: 'graph', summary: 'Draws a graph of the latency spikes of an event', run: graph },
  { name: 'doctor', summary: 'Explains recent latency spikes, with advice', run: doctor },
  { name: 'reset', summary: 'Discards recorded latency spikes', run: reset },
  HELP_ROW,
];

export const latencyCommands: readonly CommandRow[] = [
  {
    name: 'latency',
    complexity: 'See each subcommand',
    summary: 'Reports command latencies and latency spikes',
    subcommands,
    run: runSubcommand,
  },
];
