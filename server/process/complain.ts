import { stripVTControlCharacters } from 'node:util';

/** Tells people on standard error what is wrong. What it quotes may hold anything, so escape sequences and other controls are left out. */
export function complain(program: string, text: string): void {
  process.stderr.write(`${program}: ${stripVTControlCharacters(text).replace(/[^\P{Cc}\n\t]/gu, '?')}\n`);
}
