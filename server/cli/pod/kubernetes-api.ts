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

/** The kubelet does not renew the token of a terminating pod (kubernetes#116481), so a long wait can outlast it. */
export class TokenExpired extends Error {}

/** Returns the object at `path`, or undefined if there is none. Rejects if several attempts fail. */
export async function readObject(environment: Environment, path: string): Promise<unknown> {
  const accountDir = requiredVariable(environment, 'POD_SERVICE_ACCOUNT_DIR');
  const token = readFileSync(join(accountDir, 'token'), 'utf8').trim();
  const options = {
    host: requiredVariable(environment, 'KUBERNETES_SERVICE_HOST'),
    port: requiredVariable(environment, 'KUBERNETES_SERVICE_PORT'),
    path,
    ca: readFileSync(join(accountDir, 'ca.crt')),
    headers: { authorization: `Bearer ${token}` },
    agent: false,
  };
  for (let attempt = 1; ; attempt++) {
    try {
      return await request(options);
    } catch (error) {
      if (error instanceof AccessDenied && hasExpired(token))
        throw new TokenExpired("can't read from the Kubernetes API: the token of the pod has expired");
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

/** RFC 7519 §4.1.4. A token that is not a JWT, or has no `exp`, does not expire. */
function hasExpired(token: string): boolean {
  try {
    const expiryS = fieldOf(JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString()), 'exp');
    return typeof expiryS === 'number' && expiryS * 1000 <= Date.now();
  } catch {
    return false;
  }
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
