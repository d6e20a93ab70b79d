import type { DescribedCommand } from '../protocol/catalog/described-command.js';

interface Channels {
  readonly last: number;
  /** Whether the arguments are patterns. A pattern is allowed only if a rule contains it literally. */
  readonly arePatterns: boolean;
}

/** Arguments 1 to `last` of these commands are channels; -1 means all arguments. Unsubscribing is never restricted. */
const CHANNELS: ReadonlyMap<string, Channels> = new Map([
  ['subscribe', { last: -1, arePatterns: false }],
  ['ssubscribe', { last: -1, arePatterns: false }],
  ['psubscribe', { last: -1, arePatterns: true }],
  ['publish', { last: 1, arePatterns: false }],
  ['spublish', { last: 1, arePatterns: false }],
]);

/** Returns the argument index of the first channel that `allows` rejects, or undefined if all are allowed. */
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
