/** `HOTKEYS`, with the syntax and messages of Redis 8.8. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { HotKeys, type HotKeysOptions } from '../../monitoring/node/hot-keys.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { binary, OK, type Reply, respond } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';

const METRICS: ReadonlyMap<string, 'us' | 'bytes'> = new Map([
  ['CPU', 'us'],
  ['NET', 'bytes'],
]);
const IN_PROGRESS = 'ERR hotkey tracking session already in progress';
const COUNT_DEFAULT = 10;
const COUNT_MAX = 64;
const DURATION_MAX = 1_000_000;

/** Parses the arguments of `HOTKEYS START`. */
function parseOptions(args: readonly Buffer[]): HotKeysOptions {
  const number = (at: number): number => Number(parseInt64(args[at] ?? Buffer.alloc(0)) ?? Number.NaN);
  if (keyword(args[2]) !== 'METRICS' || args.length === 3) fail('ERR METRICS parameter is required');
  const metricCount = number(3);
  if (!(metricCount > 0 && metricCount <= METRICS.size)) fail('ERR METRICS count must be > 0 and <= 2');
  const words = args.slice(4, 4 + metricCount).map(keyword);
  const metrics = words.flatMap((word) => METRICS.get(word) ?? []);
  if (words.length > 0 && metrics.length === 0) fail('ERR METRICS no valid metrics passed. Supported: CPU|NET');
  if (metrics.length !== metricCount) fail('ERR METRICS count does not match number of metric types provided');
  if (new Set(metrics).size < metricCount) fail(`ERR METRICS ${words[0]} defined more than once!`);
  const given = { count: COUNT_DEFAULT, sample: 1, durationS: 0, slots: [] as number[] };
  for (let at = 4 + metricCount; at < args.length; at += 2) {
    const value = number(at + 1);
    switch (args[at + 1] && keyword(args[at])) {
      case 'COUNT':
        if (!(value >= 1 && value <= COUNT_MAX)) fail(`ERR COUNT must be between 1 and ${COUNT_MAX}`);
        given.count = value;
        break;
      case 'SAMPLE':
        if (!(value >= 1)) fail('ERR SAMPLE ratio must be positive');
        given.sample = value;
        break;
      case 'DURATION':
        if (!(value >= 1 && value <= DURATION_MAX)) fail(`ERR DURATION must be between 1 and ${DURATION_MAX}`);
        given.durationS = value;
        break;
      case 'SLOTS': {
        const slots = Array.from({ length: Math.min(Math.max(value, 0), args.length) }, (_, index) => at + 2 + index);
        if (!(value >= 1) || args.length < at + 2 + value) fail('ERR not enough slot numbers provided');
        given.slots = slots.map(number).sort((a, b) => a - b);
        if (!given.slots.every((slot) => slot >= 0 && slot < SLOT_COUNT)) fail('ERR Invalid or out of range slot');
        if (new Set(given.slots).size < value) fail('ERR duplicate slot number');
        at += value;
        break;
      }
      default:
        fail(SYNTAX_ERROR);
    }
  }
  return { metrics, ...given };
}

function start({ server, args, slot }: Call) {
  if (server.hotKeys?.isOn) fail(IN_PROGRESS);
  const choice = parseOptions(args);
  server.hotKeys = new HotKeys(choice, server.clock, server.times);
  respond(slot, OK);
}

function stop({ server, slot }: Call) {
  if (!server.hotKeys?.isOn) return respond(slot, undefined);
  server.hotKeys.stop();
  respond(slot, OK);
}

function reset({ server, slot }: Call) {
  if (server.hotKeys?.isOn) fail('ERR hotkey tracking session in progress, stop tracking first');
  server.hotKeys = undefined;
  respond(slot, OK);
}

function get({ server, slot }: Call) {
  respond(slot, server.hotKeys && [reportOf(server.hotKeys)]);
}

/**
 * Builds the `HOTKEYS GET` reply in Redis's field order. The slot and sample fields appear only if those options were
 * given.
 */
function reportOf(hotKeys: HotKeys): Reply {
  const { options, all, selected, sampled } = hotKeys;
  const { metrics, slots, sample } = options;
  const [byTime, byBytes] = [metrics.includes('us'), metrics.includes('bytes')];
  const hasSlotFilter = slots.length > 0;
  const areSampled = hasSlotFilter && sample > 1;
  const times: [string, number, boolean][] = [
    ['sampled-commands-selected-slots-us', sampled.us, areSampled],
    ['all-commands-selected-slots-us', selected.us, hasSlotFilter],
    ['all-commands-all-slots-us', all.us, true],
    ['net-bytes-sampled-commands-selected-slots', sampled.bytes, areSampled],
    ['net-bytes-all-commands-selected-slots', selected.bytes, hasSlotFilter],
    ['net-bytes-all-commands-all-slots', all.bytes, true],
    ['collection-start-time-unix-ms', hotKeys.startedMs, true],
    ['collection-duration-ms', hotKeys.durationMs, true],
    ['total-cpu-time-user-ms', all.us / 1000, byTime],
    ['total-cpu-time-sys-ms', 0, byTime],
    ['total-net-bytes', sampled.bytes, byBytes],
  ];
  const included = times.filter(([, , isIncluded]) => isIncluded);
  const hottest = (metric: 'us' | 'bytes'): Reply =>
    hotKeys.hottest(metric).flatMap(([key, sum]) => [binary(key), sum]);
  return {
    'tracking-active': hotKeys.isOn ? 1 : 0,
    'sample-ratio': sample,
    'selected-slots': rangesOf(slots),
    ...Object.fromEntries(included.map(([name, value]) => [name, Math.round(value)])),
    ...(byTime && { 'by-cpu-time-us': hottest('us') }),
    ...(byBytes && { 'by-net-bytes': hottest('bytes') }),
  };
}

/** Returns `[first, last]` for each range of consecutive slots, or `[slot]` for a single one. */
function rangesOf(slots: readonly number[]): Reply {
  const ranges: [number, number][] = slots.length === 0 ? [[0, SLOT_COUNT - 1]] : [];
  for (const slot of slots) {
    const last = ranges.at(-1);
    if (last !== undefined && last[1] === slot - 1) last[1] = slot;
    else ranges.push([slot, slot]);
  }
  return ranges.map((range) => [...new Set(range)]);
}

const subcommands: readonly CommandRow[] = [
  { name: 'start', summary: 'Starts tracking the time and network traffic of each key', run: start },
  { name: 'stop', summary: 'Stops tracking; GET still returns the results', run: stop },
  { name: 'get', summary: 'Returns the hottest keys', run: get },
  { name: 'reset', summary: 'Discards the results', run: reset },
  HELP_ROW,
];

export const hotKeysCommands: readonly CommandRow[] = [
  {
    name: 'hotkeys',
    complexity: 'See each subcommand',
    summary: 'Finds the keys that use the most time and network traffic on this node',
    subcommands,
    run: runSubcommand,
  },
];
