/** `HOTKEYS`, with the words of Redis 8.8. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { HotKeys, type HotKeysChoice } from '../../monitoring/node/hot-keys.js';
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

/** What a request asks for. */
function choiceOf(args: readonly Buffer[]): HotKeysChoice {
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
  const choice = choiceOf(args);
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

/** The fields in the order of Redis. Those of slots and of samples are there where some were chosen. */
function reportOf(hotKeys: HotKeys): Reply {
  const { choice, all, chosen, sampled } = hotKeys;
  const { metrics, slots, sample } = choice;
  const [byTime, byBytes] = [metrics.includes('us'), metrics.includes('bytes')];
  const areChosen = slots.length > 0;
  const areSampled = areChosen && sample > 1;
  const times: [string, number, boolean][] = [
    ['sampled-commands-selected-slots-us', sampled.us, areSampled],
    ['all-commands-selected-slots-us', chosen.us, areChosen],
    ['all-commands-all-slots-us', all.us, true],
    ['net-bytes-sampled-commands-selected-slots', sampled.bytes, areSampled],
    ['net-bytes-all-commands-selected-slots', chosen.bytes, areChosen],
    ['net-bytes-all-commands-all-slots', all.bytes, true],
    ['collection-start-time-unix-ms', hotKeys.startedMs, true],
    ['collection-duration-ms', hotKeys.durationMs, true],
    ['total-cpu-time-user-ms', all.us / 1000, byTime],
    ['total-cpu-time-sys-ms', 0, byTime],
    ['total-net-bytes', sampled.bytes, byBytes],
  ];
  const told = times.filter(([, , isTold]) => isTold);
  const hottest = (metric: 'us' | 'bytes'): Reply =>
    hotKeys.hottest(metric).flatMap(([key, sum]) => [binary(key), sum]);
  return {
    'tracking-active': hotKeys.isOn ? 1 : 0,
    'sample-ratio': sample,
    'selected-slots': rangesOf(slots),
    ...Object.fromEntries(told.map(([name, value]) => [name, Math.round(value)])),
    ...(byTime && { 'by-cpu-time-us': hottest('us') }),
    ...(byBytes && { 'by-net-bytes': hottest('bytes') }),
  };
}

/** `[first, last]` or `[only]` for each run of slots. */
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
  { name: 'start', summary: 'Begins to count how much time and traffic each key takes', run: start },
  { name: 'stop', summary: 'Ends the count, which GET still tells', run: stop },
  { name: 'get', summary: 'Tells the keys that take most', run: get },
  { name: 'reset', summary: 'Forgets what was counted', run: reset },
  HELP_ROW,
];

export const hotKeysCommands: readonly CommandRow[] = [
  {
    name: 'hotkeys',
    complexity: 'Depends on subcommand.',
    summary: 'About the keys that take most of the time and the traffic of this node',
    subcommands,
    run: runSubcommand,
  },
];
