/** Runs the tutorial's `console` blocks against the cluster program of `npm start`, and compares their output. */

import { readFileSync, rmSync } from 'node:fs';
import test from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { basePort, type Launched, launchLine, launchLocalCluster } from './launch.js';
import { READY_MS, temporaryDir } from './processes.js';
import { outputPattern, PLACEHOLDER, parseSteps, terminalOutput } from './transcript.js';

test('every command in the tutorial prints the output that the page shows', async (t) => {
  const port = await basePort();
  const directory = temporaryDir();
  t.teardown(() => rmSync(directory, { recursive: true, maxRetries: 5 }));
  const page = readFileSync('server/docs/tutorial.md', 'utf8')
    .replace(/\b700[1-3]\b/g, (shown) => String(port + Number(shown) - 7001))
    .replaceAll(' data/', ` ${directory}/`);
  const [start, ...steps] = parseSteps(page);
  t.is(start?.command, 'npm start');
  t.is(steps.length + 1, page.split(/^\$ /m).length - 1, 'every command is in a console block');

  const cluster = launchLocalCluster(t, ['--base-port', port, '--dir', directory]);
  const welcome = outputPattern(start?.expected ?? '');
  await waitUntil('the cluster starts', READY_MS, () => welcome.test(cluster.printed()) || cluster.printed());
  const values = { ...welcome.exec(cluster.printed())?.groups };
  const background: Launched[] = [];

  for (const step of steps) {
    const command = step.command.replace(PLACEHOLDER, (_, name) => values[name] ?? t.fail(`<${name}> is undefined`));
    const pattern = outputPattern(step.expected);
    if (command.endsWith(' &')) {
      background.push(launchLine(t, command.slice(0, -2)));
    } else if (command.includes(' INFO ')) {
      // The page tells the reader to repeat INFO. Every other command runs exactly once.
      await waitUntil(command, READY_MS, async () => {
        const output = await terminalOutput(command);
        return pattern.test(output) || output;
      });
    } else {
      const output = await terminalOutput(command);
      t.regex(output, pattern, command);
      Object.assign(values, pattern.exec(output)?.groups);
    }
  }

  t.deepEqual(await Promise.all(background.map(({ ended }) => ended)), [0]);
  cluster.child.kill('SIGINT');
  t.is(await cluster.ended, 0, cluster.printed());
});
