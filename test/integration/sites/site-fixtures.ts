/** Starts sites of real processes, and runs the `cartwheel` tool on them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { NodeProcess } from '../../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { LinkReport } from '../../../server/commands/dynamo/dynamo-link.js';
import { LONG_TIMEOUTS, type ProgramResult, READY_MS, runProgram, temporaryDir } from '../processes.js';

export const SECRET = 'the secret of these sites';

export interface Site {
  readonly node: NodeProcess;
  readonly port: number;
  readonly linkPort: number;
  readonly dir: string;
  readonly secretFile: string;
}

/** Starts a single node without peer options. */
export async function startSite(
  t: ExecutionContext,
  name: string,
  more: readonly string[] = [],
  program = NODE_PROGRAM,
): Promise<Site> {
  const [port, linkPort] = await freePorts(2);
  const dir = temporaryDir();
  const secretFile = join(dir, 'secret');
  writeFileSync(secretFile, SECRET);
  const link = ['--site-name', name, '--link-port', `${linkPort}`, '--link-secret-file', secretFile];
  const args = ['--dir', dir, '--partitions', '16', ...LONG_TIMEOUTS, ...link, ...more];
  const node = new NodeProcess({ port, program, args, environment: {}, logPath: join(dir, 'log') });
  t.teardown(() => node.kill().then(() => removeDir(dir)));
  await launchNode(node);
  return { node, port, linkPort, dir, secretFile };
}

export function launchNode(node: NodeProcess): Promise<void> {
  void node.launch();
  return node.ready(0, READY_MS);
}

export function cartwheel({ port }: Pick<Site, 'port'>, ...args: readonly string[]): Promise<ProgramResult> {
  return runProgram(process.execPath, [NODE_PROGRAM, ...args, '-p', port]);
}

export function addLink({ port }: Pick<Site, 'port'>, linkPort: number): Promise<unknown> {
  return sendCommand(port, 'DYNAMO', 'LINK', 'ADD', `127.0.0.1:${linkPort}`);
}

/** Waits until the site's only link matches, in the form `state reason`. */
export function untilLink({ port }: Pick<Site, 'port'>, pattern: RegExp): Promise<void> {
  return waitUntil(`the link at ${port} is ${pattern}`, READY_MS, async () => {
    const { links }: LinkReport = JSON.parse(String(await sendCommand(port, 'DYNAMO', 'LINK', 'STATUS')));
    return pattern.test(`${links[0].state} ${links[0].reason}`) || JSON.stringify(links);
  });
}

export function untilLogged({ node }: Site, pattern: RegExp): Promise<void> {
  return waitUntil(`the log has ${pattern}`, READY_MS, () => pattern.test(node.logTail(1000)) || node.logTail());
}
