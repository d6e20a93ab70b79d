/** Runs the table of examples in `conflicts.md` at two linked sites. */
import { readFileSync } from 'node:fs';
import type { Scenario } from '../fixtures/scenario.js';
import { caughtUp, FOREVER_MS, LOGGED, linkedSites, SINGLE, send } from '../sites/linked-sites.js';

const PAGE = new URL('../../../../server/docs/conflicts.md', import.meta.url);
/** How much of a TTL may pass while the sites reconnect. */
const ABOUT_S = 60;

export interface ExampleSetup {
  readonly smallElementsMax: number;
  /** How far the clock of site b is ahead. */
  readonly skewMs?: number;
}

export const EXAMPLES: readonly (readonly string[])[] = readFileSync(PAGE, 'utf8')
  .split('\n')
  .filter((line) => /^\| \d \|/.test(line))
  .map((line) => line.slice(2, -2).split(' | '));

/** Returns a line for each wrong result, which starts with the example's rule. */
export async function runExamples({ smallElementsMax, skewMs = 0 }: ExampleSetup): Promise<string[]> {
  const setup = { ...SINGLE, ...LOGGED, smallElementsMax };
  const [area, a, b] = await linkedSites([setup, setup]);
  b.node(1).skewMs = skewMs;
  const wrong: string[] = [];
  for (const [at, [rule, before, atA, atB, result]] of EXAMPLES.entries()) {
    const run = (site: Scenario, line: string): Promise<string> => send(site, line.replace(/ k\b/, ` key:${at}`));
    const play = async (site: Scenario, cell: string): Promise<void> => {
      for (const [, line, seconds] of cell.matchAll(/`(.*?)`|wait (\d+) s/g))
        await (line === undefined ? site.advance(1_000 * Number(seconds)) : run(site, line));
    };
    await play(a, before);
    await caughtUp(a, b);
    area.cut(a, b, FOREVER_MS);
    await play(a, atA);
    await a.advance(10 + Math.abs(skewMs));
    await play(b, atB);
    a.heal();
    await caughtUp(a, b);
    for (const [, line, about, expected] of result.matchAll(/`(.*?)` gives (about )?`(.*?)`/g)) {
      for (const site of [a, b]) {
        const reply = (await run(site, line)).replace(/^:/, '');
        const isRight = about ? Math.abs(Number(reply) - Number(expected)) < ABOUT_S : haveSameWords(reply, expected);
        if (!isRight) wrong.push(`${rule}: after ${before} | ${atA} | ${atB}, ${line} gives ${reply}`);
      }
    }
  }
  return wrong;
}

/** The order of a hash's fields is not specified. */
function haveSameWords(one: string, other: string): boolean {
  return `${one.split(' ').sort()}` === `${other.split(' ').sort()}`;
}
