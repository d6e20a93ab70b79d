/** Finds the first reply or keyspace event of a sequence that differs between Redis and our server. */
import { eventDifferences } from '../allowed-event-differences.js';
import { repliesIn } from '../reply-tree.js';
import { areEquivalent, itemsOf } from './equivalence.js';
import type { Outcome } from './play.js';
import { type Command, lineOf, requestsOf, type Sequence, type Step } from './sequences.js';

const RETURNS_MAPS = /^(?:XINFO|XREAD|XREADGROUP|ARINFO|LCS|COMMAND)$/;

export interface Mismatch {
  /** The name of the command whose reply differs, or another kind of mismatch, such as `events`. */
  readonly subject: string;
  /** The index of the pipeline. */
  readonly pipeline: number;
  readonly redis: string;
  readonly ours: string;
}

export function firstMismatch(
  sequence: Sequence,
  redis: Outcome,
  ours: Outcome,
  isCluster: boolean,
): Mismatch | undefined {
  const context = { history: [] as string[], elapsedMs: ours.startedMs - redis.startedMs };
  for (const [pipeline, { steps }] of sequence.pipelines.entries()) {
    const [theirs, own] = [redis.pipelines[pipeline], ours.pipelines[pipeline]];
    if (steps[0].mode === 'session') {
      if (sessionText(steps[0], theirs.replies) === sessionText(steps[0], own.replies)) continue;
      return { subject: 'session', pipeline, redis: theirs.replies, ours: own.replies };
    }
    if (![theirs, own].every(({ replies }) => isWellFormed(replies)))
      return { subject: 'malformed reply', pipeline, redis: theirs.replies, ours: own.replies };
    const ownReplies = repliesByCommand(steps, own.replies);
    for (const [at, [command, reply]] of repliesByCommand(steps, theirs.replies).entries()) {
      const [line, ownReply = ''] = [lineOf(command), ownReplies[at]?.[1]];
      context.history.push(line);
      if (!areEquivalent(line, reply, ownReply, context))
        return { subject: command[0], pipeline, redis: reply, ours: ownReply };
    }
    if (eventText(steps, theirs.events, isCluster) !== eventText(steps, own.events, isCluster))
      return { subject: 'events', pipeline, redis: theirs.events.join(', '), ours: own.events.join(', ') };
  }
  return undefined;
}

function isWellFormed(bytes: string): boolean {
  try {
    return repliesIn(bytes).length > 0;
  } catch {
    return false;
  }
}

/** Pairs each reply with its command, including the replies inside that of `EXEC`. */
function repliesByCommand(steps: readonly Step[], bytes: string): [Command, string][] {
  const replies = repliesIn(bytes);
  const pairs = steps.flatMap((step): [Command, string][] => {
    if (step.script?.[0].includes('setresp') && RETURNS_MAPS.test(step.commands[0][0]))
      return [[step.commands[0], withSortedMaps(replies.shift() ?? '')]];
    if (step.mode !== 'multi') return [[step.commands[0], replies.shift() ?? '']];
    const before = requestsOf(step)
      .slice(0, -1)
      .map((command): [Command, string] => [command, replies.shift() ?? '']);
    const queued = before.filter(([, reply]) => reply === '+QUEUED\r\n');
    const { header, items } = itemsOf(replies.shift() ?? '');
    return [
      ...before,
      [['EXEC'], header],
      ...queued.map(([command], at): [Command, string] => [command, items[at] ?? '']),
    ];
  });
  return [...pairs, [['(end)'], replies.join('')]];
}

/** A Lua table does not keep the order of a map or set. In RESP2, a map is a list with a string at every even index. */
function withSortedMaps(reply: string): string {
  const { header, items } = itemsOf(reply);
  const inner = items.map(withSortedMaps);
  if (inner.every((item) => item.startsWith('+') || /^[*%]\d+\r\n\$12\r\nbegin_search/.test(item)))
    return header + inner.sort().join('');
  const isMap = inner.length % 2 === 0 && inner.every((item, at) => at % 2 === 1 || item.startsWith('$'));
  return (
    header + (isMap ? inner.flatMap((item, at) => (at % 2 === 0 ? [item + inner[at + 1]] : [])).sort() : inner).join('')
  );
}

/** Redis unsubscribes from all channels in hash table order. */
function sessionText({ commands }: Step, received: string): string {
  // On a cluster, `CLIENT TRACKING … BCAST` may also report a write that has just been acknowledged.
  const replies = repliesIn(received)
    .filter((reply) => !reply.startsWith('>2\r\n$10\r\ninvalidate'))
    .join('');
  const isUnordered = commands.some((command) => command.length === 1 && command[0].endsWith('UNSUBSCRIBE'));
  return isUnordered ? replies.split('\r\n').sort().join() : replies;
}

/**
 * Commands on different keys run concurrently in a pipeline or a cluster, so there only each key's events are ordered.
 */
function eventText(steps: readonly Step[], events: readonly string[], isCluster: boolean): string {
  const lines = steps.flatMap(({ commands }) => commands.map(lineOf));
  const normalized = eventDifferences
    .filter(({ when }) => lines.some((line) => when.test(line)))
    .reduce((rest, { normalize }) => normalize(rest), events);
  if (steps.length === 1 && !isCluster) return normalized.join('\n');
  const sortKey = (event: string): string =>
    event.startsWith('__keyspace@') ? event.slice(0, event.lastIndexOf(' ')) : event;
  return normalized.toSorted((a, b) => Number(sortKey(a) > sortKey(b)) - Number(sortKey(a) < sortKey(b))).join('\n');
}
