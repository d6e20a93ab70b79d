import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { keyUsage, stringUsage } from '../../datatypes/redis-memory.js';
import { integerOf, keyword } from '../arguments/words.js';
import { always, type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { describeHandler } from '../keys/object.js';
import { collectionUsage, encodingOf } from '../keys/object-encoding.js';
import { double, OK, respond, verbatim } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';

/** `MEMORY DOCTOR` makes no diagnosis for a smaller dataset. */
const DOCTOR_BYTES_MIN = 5 * 1024 * 1024;
/** Redis's `MEMORY DOCTOR` replies for when there is nothing to report. */
const NEARLY_EMPTY =
  "Hi Sam, this instance is empty or is using very little memory, my issues detector can't be used in these conditions. Please, leave for your mission on Earth and fill it with some data. The new Sam and I will be back to our programming as soon as I finished rebooting.\n";
const NOTHING_FOUND =
  "Hi Sam, I can't find any memory issue in your instance. I can only account for what occurs on this base.\n";
const PERCENT = 100;
/** The `MEMORY STATS` fields that are ratios, and so are sent as doubles. */
const DOUBLE_FIELDS = /ratio$|percentage$|^fragmentation$/;
const HIGH_SHARE = 0.9;
const HIGH_RSS_RATIO = 3;

const usageOfKey = describeHandler(({ server, args }, shown) => {
  const { value, isCollection } = shown;
  const encoding = encodingOf(args[2], shown, server.config.foreign);
  if (!isCollection) return stringUsage(args[2].length, value.length, encoding);
  return keyUsage(args[2].length) + collectionUsage(shown, encoding);
});

function usage(call: Call) {
  checkSamples(call.args);
  usageOfKey(call);
}

/** Validates `SAMPLES` but ignores its value. The sample size is fixed in `server/datatypes/sample.ts`. */
function checkSamples(args: readonly Buffer[]): void {
  for (let at = 3; at < args.length; at += 2) {
    const count = args[at + 1];
    if (keyword(args[at]) !== 'SAMPLES' || count === undefined) fail(SYNTAX_ERROR);
    const samples = integerOf(count);
    if (samples < 0n) fail(SYNTAX_ERROR);
  }
}

/** `MEMORY STATS`, with the same fields and order as Redis. */
function stats({ server, slot }: Call) {
  const { used, peak, process: inUse, allocated, resident } = server.memory.measure();
  const { entries: keys, bytes: cachedBytes } = server.node.replica.stats();
  const fields: Readonly<Record<string, number>> = {
    'peak.allocated': peak,
    'total.allocated': used,
    'startup.allocated': 0,
    'replication.backlog': 0,
    'clients.slaves': 0,
    'clients.normal': server.clientSurvey.totals().bufferedBytes,
    'cluster.links': 0,
    'aof.buffer': 0,
    'lua.caches': 0,
    'functions.caches': 0,
    'overhead.total': 0,
    'keys.count': keys,
    'keys.bytes-per-key': keys === 0 ? 0 : Math.trunc(cachedBytes / keys),
    'dataset.bytes': used,
    'dataset.percentage': PERCENT,
    'peak.percentage': (PERCENT * used) / peak,
    'allocator.allocated': inUse,
    'allocator.active': allocated,
    'allocator.resident': resident,
    'allocator-fragmentation.ratio': allocated / inUse,
    'allocator-fragmentation.bytes': allocated - inUse,
    'allocator-rss.ratio': resident / allocated,
    'allocator-rss.bytes': resident - allocated,
    'rss-overhead.ratio': 1,
    'rss-overhead.bytes': 0,
    fragmentation: resident / inUse,
    'fragmentation.bytes': resident - inUse,
  };
  const rows = Object.entries(fields);
  respond(slot, new Map(rows.map(([name, value]) => [name, DOUBLE_FIELDS.test(name) ? double(value) : value])));
}

function doctor({ server, slot }: Call) {
  respond(slot, verbatim(findings(server)));
}

/** Returns the `MEMORY DOCTOR` report. */
function findings(server: Server): string {
  const { used, resident, process: inUse } = server.memory.measure();
  if (used < DOCTOR_BYTES_MIN) return NEARLY_EMPTY;
  const { replica } = server.node;
  const found: string[] = [];
  if (replica.stats().dirtyBytes > replica.memoryBytesMax * HIGH_SHARE) {
    found.push(
      'Writes arrive faster than the disk can store them and will soon be rejected. Use a faster disk or reduce the write rate.',
    );
  }
  if (resident > inUse * HIGH_RSS_RATIO) {
    found.push('The process holds far more memory than it uses: the store and the allocator keep it for later.');
  }
  if (server.clients.totals.queuedBytes > replica.memoryBytesMax) {
    found.push('Clients do not read their replies: CLIENT LIST shows them by omem.');
  }
  if (found.length === 0) return NOTHING_FOUND;
  return `${found.map((text) => `- ${text}`).join('\n')}\n`;
}

/** `MEMORY PURGE` is a no-op: the garbage collector runs as needed, and there is nothing to release on demand. */
const purge = always(OK);

function mallocStats({ slot }: Call) {
  const heap = Object.entries(getHeapStatistics()).map(([name, value]) => `${name}: ${value}`);
  const spaces = getHeapSpaceStatistics().map(
    (space) => `${space.space_name}: used ${space.space_used_size}, size ${space.space_size}`,
  );
  respond(slot, verbatim(`___ V8 ___\n${[...heap, ...spaces].join('\n')}\n`));
}

const subcommands: readonly CommandRow[] = [
  { name: 'usage', summary: 'Returns how many bytes Redis would need for a key and its value', run: usage },
  { name: 'stats', summary: 'Returns the memory usage of this node in detail', run: stats },
  { name: 'doctor', summary: 'Reports possible memory problems of this node', run: doctor },
  { name: 'purge', summary: 'Has no effect: memory is released automatically', run: purge },
  { name: 'malloc-stats', summary: 'Returns V8 heap statistics', run: mallocStats },
  HELP_ROW,
];

export const memoryCommands: readonly CommandRow[] = [
  {
    name: 'memory',
    complexity: 'See each subcommand',
    summary: 'Reports the memory usage of this node',
    subcommands,
    run: runSubcommand,
  },
];
