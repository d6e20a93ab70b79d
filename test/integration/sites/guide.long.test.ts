/** Runs the `console` blocks of the guide to sites, and compares their output. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { type Launched, launchLine } from '../launch.js';
import { READY_MS, temporaryDir } from '../processes.js';
import { outputPattern, parseSteps, terminalOutput } from '../transcript.js';

const SHOWN_PORTS = ['7201', '7202', '7401', '7402'];

/** The widths of the status columns depend on their values. */
function squeezed(text: string): string {
  return text.replace(/ +/g, ' ');
}

test('the guide adds a site, loses it and brings it back', async (t) => {
  const ports = await freePorts(SHOWN_PORTS.length);
  const directory = temporaryDir();
  t.teardown(() => removeDir(directory));
  const page = readFileSync('server/docs/sites.md', 'utf8')
    .replace(/\b7[24]0[12]\b/g, (shown) => `${ports[SHOWN_PORTS.indexOf(shown)]}`)
    .replaceAll(' data/', ` ${directory}/`)
    .replaceAll('npx cartwheel', `'${process.execPath}' '${NODE_PROGRAM}'`);
  const nodes: Launched[] = [];
  for (const { command, expected } of parseSteps(page)) {
    const pattern = outputPattern(squeezed(expected));
    if (command.endsWith(' &')) {
      nodes.push(launchLine(t, command.slice(0, -2)));
    } else if (/PING|link status/.test(command)) {
      await waitUntil(command, READY_MS, async () => {
        const output = await terminalOutput(command);
        return pattern.test(squeezed(output)) || output;
      });
    } else {
      t.regex(squeezed(await terminalOutput(command)), pattern, command);
    }
  }
  t.deepEqual(await Promise.all(nodes.map(({ ended }) => ended)), [0, 0, 0]);
});
