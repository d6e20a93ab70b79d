/** `cartwheel pod pre-stop`: Kubernetes runs this hook before every SIGTERM, whatever the reason for the stop. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Environment } from '../../client/connection-options.js';
import { NodeClient, openSocket } from '../../client/node-client.js';
import { fieldOf, readObject } from './kubernetes-api.js';
import { readPod, requiredVariable } from './pod.js';

const POLL_MS = 2_000;

/**
 * If the pod is being scaled away, makes its node leave and waits for it to exit. The pod's grace period limits the
 * wait. Rejects, without starting a leave, if the API fails or the node refuses the login.
 */
export async function preStop(environment: Environment): Promise<void> {
  let isLeaving = false;
  const keepWaiting = (error: unknown): true => {
    if (!isLeaving) throw error;
    return true;
  };
  // Keep asking, because a leave cannot finish once the other pods are stopped too.
  while (await isScaledAway(environment).catch(keepWaiting)) {
    const outcome = await requestLeave(environment);
    if (outcome === 'unreachable' && isLeaving) return;
    isLeaving ||= outcome === 'accepted';
    await pause(POLL_MS);
  }
}

/** With fewer replicas than founders, the cluster is being stopped rather than shrunk. */
async function isScaledAway(environment: Environment): Promise<boolean> {
  const { statefulSet, ordinal, founders, isFounder } = readPod(environment);
  if (isFounder) return false;
  const namespace = requiredVariable(environment, 'POD_NAMESPACE');
  const object = await readObject(environment, `/apis/apps/v1/namespaces/${namespace}/statefulsets/${statefulSet}`);
  if (typeof fieldOf(object, 'metadata', 'deletionTimestamp') === 'string') return false;
  const replicas = fieldOf(object, 'spec', 'replicas');
  return typeof replicas === 'number' && replicas >= founders.length && ordinal >= replicas;
}

/** Safe to repeat. A node is unreachable while it starts, and refuses until it has joined. */
async function requestLeave(environment: Environment): Promise<'accepted' | 'refused' | 'unreachable'> {
  const host = requiredVariable(environment, 'POD_IP');
  const port = Number(requiredVariable(environment, 'CARTWHEEL_PORT'));
  const password = requiredVariable(environment, 'CARTWHEEL_REQUIREPASS');
  const client = new NodeClient(openSocket(host, port), `${host}:${port}`);
  const [, reply] = await Promise.all([client.call('AUTH', password), client.call('DYNAMO', 'LEAVE')]).catch(() => []);
  client.close();
  if (reply === undefined) return 'unreachable';
  if (!(reply instanceof Error)) return 'accepted';
  if (/^(?:NOAUTH|NOPERM)/.test(reply.message)) {
    throw new Error("the node stays a member: the Secret's password does not let the default user run DYNAMO LEAVE");
  }
  return 'refused';
}
