/** Reads objects from the Kubernetes API, as the pod's service account. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { type Environment, messageOf } from '../../client/connection-options.js';
import { requiredVariable } from './pod.js';

const ATTEMPTS_MAX = 3;
const RETRY_MS = 1_000;
const REQUEST_TIMEOUT_MS = 10_000;

/** The API does not accept the service account, as after an uninstall. */
export class AccessDenied extends Error {}

/** Returns the object at `path`, or undefined if there is none. Rejects if several attempts fail. */
export async function readObject(environment: Environment, path: string): Promise<unknown> {
  const accountDir = requiredVariable(environment, 'POD_SERVICE_ACCOUNT_DIR');
  const options = {
    host: requiredVariable(environment, 'KUBERNETES_SERVICE_HOST'),
    port: requiredVariable(environment, 'KUBERNETES_SERVICE_PORT'),
    path,
    ca: readFileSync(join(accountDir, 'ca.crt')),
    headers: { authorization: `Bearer ${readFileSync(join(accountDir, 'token'), 'utf8').trim()}` },
    agent: false,
  };
  for (let attempt = 1; ; attempt++) {
    try {
      return await request(options);
    } catch (error) {
      const ErrorType = error instanceof AccessDenied ? AccessDenied : Error;
      if (attempt === ATTEMPTS_MAX)
        throw new ErrorType(`can't read ${path} from the Kubernetes API: ${messageOf(error)}`);
    }
    await pause(RETRY_MS);
  }
}

/** Returns a nested field of a JSON value, or undefined. */
export function fieldOf(object: unknown, ...names: readonly string[]): unknown {
  return names.reduce<unknown>(
    (value, name) => (value instanceof Object ? Reflect.get(value, name) : undefined),
    object,
  );
}

async function request(options: RequestOptions): Promise<unknown> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...options, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }, resolve).on('error', reject);
  });
  if (response.statusCode === 200) return json(response);
  response.destroy();
  if (response.statusCode === 404) return undefined;
  const ErrorType = response.statusCode === 401 || response.statusCode === 403 ? AccessDenied : Error;
  throw new ErrorType(`${response.statusCode} ${response.statusMessage}`);
}
