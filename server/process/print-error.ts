import { stripVTControlCharacters } from 'node:util';

/**
 * Prints an error to stderr. The text may quote arbitrary input, so escape sequences and control characters are
 * sanitized.
 */
export function printError(program: string, text: string): void {
  process.stderr.write(`${program}: ${stripVTControlCharacters(text).replace(/[^\P{Cc}\n\t]/gu, '?')}\n`);
}
