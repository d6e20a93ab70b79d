import type { DescribedCommand } from '../protocol/catalog/described-command.js';

interface Channels {
  readonly last: number;
  /** Patterns are not compared with patterns: a user may use those that a rule names. */
  readonly arePatterns: boolean;
}

/** Which arguments are channels, from the first one on. -1: all. Whoever may listen may also stop. */
const CHANNELS: ReadonlyMap<string, Channels> = new Map([
  ['subscribe', { last: -1, arePatterns: false }],
  ['ssubscribe', { last: -1, arePatterns: false }],
  ['psubscribe', { last: -1, arePatterns: true }],
  ['publish', { last: 1, arePatterns: false }],
  ['spublish', { last: 1, arePatterns: false }],
]);

/** The position of the first channel of a request that `allows` does not. Undefined: there is none. */
export function deniedChannel(
  { name, group }: DescribedCommand,
  args: readonly Buffer[],
  allows: (channel: string, isPattern: boolean) => boolean,
): number | undefined {
  const channels = group === 'pubsub' ? CHANNELS.get(name) : undefined;
  if (channels === undefined) return undefined;
  const last = channels.last < 0 ? args.length - 1 : channels.last;
  for (let at = 1; at <= last; at++) {
    if (!allows(args[at]?.toString('latin1') ?? '', channels.arePatterns)) return at;
  }
  return undefined;
}
