/**
 * Runs `cartwheel import`, `restore`, `export`, `backup`, `follow` and `verify` inside the test's process, against
 * in-memory servers.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { FaultyProxy } from '../../../../../scripts/harness/faulty-proxy.js';
import { runBackup } from '../../../../../server/cli/backup.js';
import { runExport } from '../../../../../server/cli/export.js';
import { runFollow } from '../../../../../server/cli/follow.js';
import { runImport, runRestore } from '../../../../../server/cli/import.js';
import { runVerify } from '../../../../../server/cli/verify.js';
import { NodeClient, type NodeReply } from '../../../../../server/client/node-client.js';
import { LiveServer } from '../../commands/live-server.js';

type Word = string | number | Buffer;

export const FAR_MS: number = 4_102_444_800_000;
const COMMANDS = {
  follow: runFollow,
  import: runImport,
  restore: runRestore,
  export: runExport,
  backup: runBackup,
  verify: runVerify,
};

export interface Run {
  readonly code: number;
  /** Standard output and standard error. */
  readonly text: string;
}

/** Captures the output of the process, so tests that use it must be serial. */
export async function cartwheel(command: keyof typeof COMMANDS, ...words: readonly Word[]): Promise<Run> {
  const { stdout, stderr } = process;
  const writes = [stdout.write, stderr.write];
  let text = '';
  stdout.write = stderr.write = (chunk: unknown): boolean => {
    text += chunk;
    return true;
  };
  try {
    const code = await COMMANDS[command](words.map(String));
    return { code, text };
  } finally {
    [stdout.write, stderr.write] = writes;
  }
}

export interface Fixture {
  readonly port: number;
  /** The path for an RDB file, in a fresh temporary directory. */
  readonly file: string;
  /** Sends a command and returns its reply with buffers converted to strings. Throws on an error reply. */
  ask(...words: readonly Word[]): Promise<unknown>;
  /**
   * Runs a command through a proxy that holds back the first request containing `marker` until `fault` has finished.
   */
  disturbed(
    marker: string,
    fault: (proxy: FaultyProxy) => unknown,
    ...command: Parameters<typeof cartwheel>
  ): Promise<Run>;
}

/** Starts a server with the given options, and creates a client and a temporary directory. */
export async function startFixture(t: ExecutionContext, settings: Record<string, unknown> = {}): Promise<Fixture> {
  const server = await LiveServer.start(settings);
  const { port } = server;
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials: undefined, tls: undefined });
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-files-'));
  t.teardown(async () => {
    client.close();
    await server.stop();
    rmSync(dir, { recursive: true });
  });
  return {
    port,
    file: join(dir, 'dump.rdb'),
    ask: async (...words) =>
      plain(await client.call(...words.map((word) => (Buffer.isBuffer(word) ? word : `${word}`)))),
    async disturbed(marker, fault, ...command) {
      const proxy = await FaultyProxy.start(port);
      let sent = '';
      let faulting: Promise<unknown> | undefined;
      proxy.onRequest = (chunk) => {
        sent = sent.slice(-marker.length) + chunk.toString('latin1');
        if (faulting !== undefined || !sent.includes(marker)) return;
        proxy.stall();
        faulting = Promise.resolve(fault(proxy)).then((staysStalled) => staysStalled === STALLED || proxy.resume());
      };
      try {
        const run = await cartwheel(...command, '-p', proxy.port);
        t.truthy(faulting, `no request contained ${marker}`);
        await faulting;
        return run;
      } finally {
        await proxy.close();
      }
    },
  };
}

/** A fault that returns this leaves the proxy stalled. */
export const STALLED: symbol = Symbol('stalled');

function plain(reply: NodeReply): unknown {
  if (reply instanceof Error) throw reply;
  if (Array.isArray(reply)) return reply.map(plain);
  return Buffer.isBuffer(reply) ? reply.toString('latin1') : reply;
}

/** Writes concurrent values, oldest first, given as `[value, expiryMs]`. An expiry of 0 means none. */
export async function addSiblings({ ask: call }: Fixture, key: string, ...siblings: [string, number][]): Promise<void> {
  const [token] = (await call('GET', key, 'CONTEXT')) as [string];
  for (const [value, expiryMs] of siblings) {
    await call('SET', key, value, 'CONTEXT', token, ...(expiryMs === 0 ? [] : ['PXAT', expiryMs]));
  }
}

export async function siblingsOf({ ask: call }: Fixture, key: string): Promise<string[]> {
  return ((await call('GET', key, 'CONTEXT')) as [string, string[]])[1];
}
