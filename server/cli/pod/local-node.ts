/** The preStop hook's requests to the node in its own container. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Credentials, Environment } from '../../client/connection-options.js';
import { NodeClient, openSocket } from '../../client/node-client.js';
import { requiredVariable } from './pod.js';

const TIMEOUT_MS = 10_000;

/**
 * `denied` means that no login may run the command, and `silent` that the node has not replied in time.
 * `reason` is the node's error reply.
 */
export type Outcome = 'accepted' | 'unreachable' | 'silent' | 'denied' | { readonly reason: string };

export async function sendDynamo(environment: Environment, subcommand: 'LEAVE' | 'CANSTOP'): Promise<Outcome> {
  const host = requiredVariable(environment, 'POD_IP');
  const port = Number(requiredVariable(environment, 'CARTWHEEL_PORT'));
  for (const { user, password } of loginsOf(environment)) {
    let isSilent = false;
    const socket = openSocket(host, port).setTimeout(TIMEOUT_MS, () => {
      isSilent = true;
      socket.destroy();
    });
    const client = new NodeClient(socket, `${host}:${port}`);
    const replies = [client.call('AUTH', user, password), client.call('DYNAMO', subcommand)];
    const [, reply] = await Promise.all(replies).catch(() => []);
    client.close();
    if (reply === undefined) return isSilent ? 'silent' : 'unreachable';
    if (!(reply instanceof Error)) return 'accepted';
    if (!/^(?:NOAUTH|NOPERM)/.test(reply.message)) return { reason: reply.message };
  }
  return 'denied';
}

/** Returns the text of `/readyz`, or undefined if the node does not respond. */
export function readReadiness(environment: Environment): Promise<string | undefined> {
  const ip = requiredVariable(environment, 'POD_IP');
  const port = requiredVariable(environment, 'CARTWHEEL_CONSOLE_PORT');
  return fetch(`http://${ip.includes(':') ? `[${ip}]` : ip}:${port}/readyz`, {
    signal: AbortSignal.timeout(TIMEOUT_MS),
  })
    .then((response) => response.text())
    .catch(() => undefined);
}

/** During a change of the password, the node may expect the Secret's current one, or the one that it started with. */
function loginsOf(environment: Environment): Credentials[] {
  const read = (key: string): string | undefined => {
    const dir = environment.POD_SECRET_DIR;
    return dir !== undefined && existsSync(join(dir, key)) ? readFileSync(join(dir, key), 'utf8') : undefined;
  };
  const user = read('hook-user');
  const atStart = requiredVariable(environment, 'CARTWHEEL_REQUIREPASS');
  return [
    ...(user === undefined ? [] : [{ user: user.trim(), password: read('hook-password')?.trim() ?? '' }]),
    ...[...new Set([read('password') ?? atStart, atStart])].map((password) => ({ user: 'default', password })),
  ];
}
