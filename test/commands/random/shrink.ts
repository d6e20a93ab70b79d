/** Reduces a sequence with a mismatch to a short example. */
import type { Mismatch } from './mismatch.js';
import { lineOf, requestsOf, type Sequence, type Step } from './sequences.js';

const REPLY_SHOWN_MAX = 500;

export interface Example {
  readonly sequence: Sequence;
  readonly mismatch: Mismatch;
}

/**
 * Removes ever smaller runs of commands, and then the transactions and scripts around them, while the mismatch stays.
 */
export async function shrink(
  example: Example,
  check: (sequence: Sequence) => Promise<Mismatch | undefined>,
): Promise<Example> {
  let best = truncated(example);
  const attempt = async (change: (step: Step) => Step[]): Promise<void> => {
    const pipelines = best.sequence.pipelines
      .map(({ node, steps }) => ({ node, steps: steps.flatMap(change).filter(({ commands }) => commands.length > 0) }))
      .filter(({ steps }) => steps.length > 0);
    const sequence = { ...best.sequence, pipelines };
    const mismatch = await check(sequence);
    if (mismatch?.subject === best.mismatch.subject) best = truncated({ sequence, mismatch });
  };
  for (const size of [32, 8, 3, 1]) {
    const commands = best.sequence.pipelines.flatMap(({ steps }) => steps.flatMap((step) => step.commands));
    while (commands.length > 0) {
      const removed = commands.splice(-size);
      await attempt((step) => [{ ...step, commands: step.commands.filter((command) => !removed.includes(command)) }]);
    }
  }
  await attempt((step) =>
    step.mode === 'session' ? [step] : step.commands.map((command) => ({ mode: 'direct', commands: [command] })),
  );
  return best;
}

function truncated({ sequence, mismatch }: Example): Example {
  return { sequence: { ...sequence, pipelines: sequence.pipelines.slice(0, mismatch.pipeline + 1) }, mismatch };
}

/** Shows one pipeline per line, followed by the part of the replies that differs. */
export function describe(example: Example, nodeCount: number): string {
  const { sequence, mismatch } = truncated(example);
  const { subject, redis, ours } = mismatch;
  const commonLength = [...redis, ''].findIndex((char, at) => char !== ours[at]);
  const from = Math.max(0, commonLength - REPLY_SHOWN_MAX / 2);
  const shown = (reply: string): string =>
    `${from > 0 ? '…' : ''}${JSON.stringify(reply.slice(from, from + REPLY_SHOWN_MAX))}`;
  return [
    `${subject} (RESP${sequence.resp})`,
    ...sequence.pipelines.map(
      ({ node, steps }) => `  node ${node % nodeCount}> ${steps.flatMap(requestsOf).map(lineOf).join(' ; ')}`,
    ),
    `  Redis: ${shown(redis)}`,
    `  ours:  ${shown(ours)}`,
  ].join('\n');
}
