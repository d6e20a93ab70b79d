/** Reads the `console` blocks of the manual, which show commands and their output. */
import { runProgram } from './processes.js';

export const PLACEHOLDER = /<(\w+)>/g;

export function parseSteps(page: string): { command: string; expected: string }[] {
  return [...page.matchAll(/^```console\n(.*?)^```$/gms)]
    .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
    .map((step) => {
      const [command = '', ...output] = step.split('\n');
      return { command, expected: output.join('\n') };
    });
}

/** Output must match exactly, except that `<name>` captures a value and a line with only `…` skips lines. */
export function outputPattern(expected: string): RegExp {
  const source = expected
    .replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
    .replace(PLACEHOLDER, '(?<$1>[\\w-]+)')
    .replace(/^…\n/gm, '(?:.*\\n)*');
  return new RegExp(`^${source}$`);
}

/** Returns what a terminal would show: redis-cli formats its replies unless they go into a pipe. */
export async function terminalOutput(command: string): Promise<string> {
  const line = command.includes('|') ? command : command.replace(/^redis-cli/, '$& --no-raw');
  const { output, errorOutput } = await runProgram('sh', ['-c', line]);
  return (output + errorOutput).replaceAll('\r', '');
}
