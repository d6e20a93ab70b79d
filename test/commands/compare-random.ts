/**
 * Runs random sequences of commands on both servers. A sequence that fails is shrunk, and reported with the command
 * that replays it.
 */
import fc from 'fast-check';
import { SEED } from '../run-mode.js';
import type { Comparison } from './comparison.js';
import { commandLines, pipelines } from './random-commands.js';
import { pipelineOf } from './request.js';

/** To replay a failure, set these to the seed and path that fast-check printed. */
const { COMMANDS_SEED, COMMANDS_PATH } = process.env;

export interface RandomRuns {
  readonly resp: 2 | 3;
  readonly runs: number;
  /** Defaults to the seed of the test run. */
  readonly seed?: number;
  /** The fast-check path, which selects one of the sequences generated from the seed. */
  readonly path?: string;
}

/** Sends one command at a time, to find the first wrong reply. Rejects with the shortest sequence that differs. */
export function compareOneByOne(comparison: Comparison, options: RandomRuns): Promise<void> {
  return check(commandLines, options, (lines) => comparison.differences(lines, options.resp, true));
}

/** Sends all commands of a sequence in one write. */
export function comparePipelines(comparison: Comparison, options: RandomRuns): Promise<void> {
  return check(pipelines, options, (lines) =>
    comparison.differences([{ raw: pipelineOf(lines).toString('latin1') }], options.resp, true),
  );
}

async function check(
  sequences: fc.Arbitrary<string[]>,
  { runs, seed, path }: RandomRuns,
  differences: (lines: string[]) => Promise<string[]>,
): Promise<void> {
  const property = fc.asyncProperty(sequences, async (lines) => {
    const found = await differences(lines);
    if (found.length > 0) throw new Error(found.join('\n\n'));
  });
  const [chosenSeed, chosenPath] = [COMMANDS_SEED ?? seed ?? SEED, COMMANDS_PATH ?? path];
  const result = await fc.check(property, {
    numRuns: runs,
    ...(chosenSeed !== undefined && { seed: Number(chosenSeed) }),
    ...(chosenPath !== undefined && { path: chosenPath }),
  });
  if (!result.failed) return;
  const { errorInstance } = result;
  const why = errorInstance instanceof Error ? errorInstance.message : String(errorInstance);
  throw new Error(`${why}\n${replay(result.seed, result.counterexamplePath ?? '')}`);
}

function replay(seed: number, path: string): string {
  return `To replay: COMMANDS_SEED=${seed} COMMANDS_PATH=${path}, with the same test or 'npm run compare'`;
}
