/** `cartwheel pod pre-stop`: Kubernetes runs this hook before every SIGTERM, whatever the reason for the stop. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Environment, messageOf } from '../../client/connection-options.js';
import { Denial } from './denial.js';
import { AccessDenied, TokenExpired } from './kubernetes-api.js';
import { Leave } from './leave.js';
import { readReadiness, sendDynamo } from './local-node.js';
import { readPod } from './pod.js';
import { readPods, readStatefulSet } from './stateful-set.js';
import { StopGate, type Workload } from './stop-gate.js';

const POLL_MS = 2_000;
/** Deletion times are whole seconds. After this long, no further pod can get ahead of this one in the queue. */
const TIMESTAMP_STEP_MS = 1_000;

/**
 * If the pod is being scaled away, makes its node leave and waits for it to exit. Otherwise, waits until the cluster
 * can do without the node, and tells `report` why. Rejects if the node must stop without that; Kubernetes then records
 * an event.
 */
export async function preStop(environment: Environment, report: (line: string) => void): Promise<void> {
  const { ordinal } = readPod(environment);
  const gate = new StopGate(ordinal, Date.now());
  const leave = new Leave(environment);
  const denial = new Denial();
  let reported: string | undefined;
  await pause(TIMESTAMP_STEP_MS);
  // Keep asking the API, because neither wait can end once the other pods are stopped too.
  for (; ; await pause(POLL_MS)) {
    const plan = await readPlan(environment, ordinal);
    if (plan === 'stop all') return;
    if (denial.meansUninstall(plan instanceof AccessDenied, Date.now())) throw plan;
    if (plan === 'leave' || (leave.hasBegun && plan instanceof Error)) {
      if (await leave.isOver()) return;
      continue;
    }
    const [readiness, canStop] = await Promise.all([readReadiness(environment), sendDynamo(environment, 'CANSTOP')]);
    const workload = plan instanceof Error ? undefined : plan;
    const isTokenExpired = plan instanceof TokenExpired;
    const decision = gate.decide({ nowMs: Date.now(), workload, isTokenExpired, readiness, canStop });
    if (decision.action === 'abort') throw new Error(`the node stops, although ${decision.reason}`);
    if (decision.action === 'stop') {
      if (plan instanceof Error && !isTokenExpired) throw plan;
      return;
    }
    if (decision.reason !== reported) report(`waiting: ${decision.reason}`);
    reported = decision.reason;
  }
}

/** Returns the workload if the pod is to be restarted, or the error if the API fails. */
async function readPlan(environment: Environment, ordinal: number): Promise<'stop all' | 'leave' | Workload | Error> {
  try {
    const set = await readStatefulSet(environment);
    if (set === undefined) return 'stop all';
    return ordinal >= set.replicas ? 'leave' : { ...set, pods: await readPods(environment) };
  } catch (error) {
    return error instanceof Error ? error : new Error(messageOf(error));
  }
}
