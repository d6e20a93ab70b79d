/** Runs `cartwheel verify` in the test process, with helpers to set up the data to compare. */

import { verify } from '../../../server/cli/verify.js';
import { readVerifyOptions } from '../../../server/cli/verify-options.js';
import { NodeClient, type NodeReply } from '../../../server/client/node-client.js';
import type { Command } from './write-generator.js';

export interface VerifyResult {
  readonly isSame: boolean;
  /** The lines that name a key or library, sorted. */
  readonly findings: readonly string[];
  readonly output: string;
}

/** `source`: a port or a URL. Rejects if the comparison is incomplete. Rechecks do not wait, unless `flags` say so. */
export async function runVerify(source: number | string, port: number, ...flags: string[]): Promise<VerifyResult> {
  const url = typeof source === 'number' ? `redis://127.0.0.1:${source}` : source;
  const options = readVerifyOptions(
    [url, '-p', `${port}`, '--recheck-delay-ms=0', '--timeout-ms=240000', ...flags],
    {},
  );
  if (typeof options === 'string') throw new Error(options);
  let output = '';
  const write = (text: string): void => {
    output += text;
  };
  const isSame = await verify(options, { write }, { write: () => undefined });
  const findings = output.split('\n').filter((line) => /^(?:different|unverified): /.test(line));
  return { isSame, findings: findings.sort(), output };
}

/** Sends commands on a new connection, and rejects on an error reply. A string is split at its spaces. */
export async function send(port: number, ...commands: readonly (string | Command)[]): Promise<NodeReply[]> {
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
  try {
    const lines = commands.map((command) => (typeof command === 'string' ? command.split(' ') : command));
    const replies = await Promise.all(
      lines.map((line) => client.call(...line.map((word) => (typeof word === 'number' ? `${word}` : word)))),
    );
    const at = replies.findIndex((reply) => reply instanceof Error);
    if (at >= 0) throw new Error(`${lines[at].join(' ').slice(0, 200)}: ${replies[at]}`);
    return replies;
  } finally {
    client.close();
  }
}

/** Copies the keys of these databases with DUMP and RESTORE, independently of the commands that `verify` checks. */
export async function copyKeys(from: number, to: number, databases: readonly number[]): Promise<void> {
  for (const database of databases) {
    const select = `SELECT ${database}`;
    const [, keys] = (await send(from, select, 'KEYS *')) as [unknown, Buffer[]];
    const reads = keys.flatMap((key) => ['PEXPIRETIME', 'DUMP'].map((name) => [name, key]));
    const [, ...replies] = await send(from, select, ...reads);
    const restores = keys.map((key, at): Command => {
      const expiryMs = Math.max(0, Number(replies[2 * at]));
      return ['RESTORE', key, expiryMs, replies[2 * at + 1] as Buffer, 'ABSTTL'];
    });
    await send(to, select, ...restores);
  }
}
