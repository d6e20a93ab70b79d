/** What an operator should look at, as the first line of `cartwheel status` says it. What moves by itself is no fault. */
import type { ClusterStatus, NodeStatus } from './status-fields.js';

export const DISK_FULL = 'its disk is nearly full';
export const EXPIRED = 'its TLS certificate has expired';
export const NO_MAJORITY = 'it leads strict keys that have no majority';
export const TURNING = 'it waits for a change of the strict keyspaces';

const REMEDY_OF_TROUBLE: Readonly<Record<string, string>> = {
  [DISK_FULL]: 'It refuses writes that need more room. Free its disk, delete keys, or add a node.',
  [EXPIRED]: 'Replace its certificate files. It reads them without a restart.',
  [NO_MAJORITY]: 'Start the nodes that are down. If most have lost their data folders: `DYNAMO STRICT RESET`.',
  [TURNING]: '`DYNAMO STRICT` there says what for.',
};

type Facts = Omit<ClusterStatus, 'faults'>;
type Finding = readonly [fault: string, remedy: string];

/** One phrase each. Empty: all is well. */
export function faultsOf(status: Facts): string[] {
  return findingsOf(status).map(([fault]) => fault);
}

/** What to do about each fault. Commands stand between backticks. */
export function remediesOf(status: Facts): string[] {
  return findingsOf(status).map(([, remedy]) => remedy);
}

function findingsOf({ asked, askedState, state, nodes, differingKeyspaces, differingUsers }: Facts): Finding[] {
  const findings: Finding[] = [];
  if (state !== 'ok') {
    findings.push(['too few nodes to write', 'Start the nodes that are down, or mend the network between them.']);
  }
  if (askedState === 'gone' || askedState === 'forgotten') {
    findings.push([`${asked} is ${askedState}`, 'It is no member any more. Ask another node, and stop this one.']);
  }
  findings.push(...nodes.flatMap(findingsOfNode));
  for (const { name } of differingKeyspaces) {
    const remedy = 'Give all nodes the same keyspace options, and restart those that you have changed.';
    findings.push([`keyspace ${name} is not the same on all nodes`, remedy]);
  }
  for (const { name } of differingUsers) {
    const remedy = '`ACL SETUSER` or `ACL LOAD` at one node makes it the same on all.';
    findings.push([`user ${name} is not the same on all nodes`, remedy]);
  }
  return findings;
}

function findingsOfNode({ id, host, port, reachable, answered, clock, troubles }: NodeStatus): Finding[] {
  const address = `${host}:${port}`;
  if (!reachable) {
    const remedy = `Start it again: it gets what it has missed. If it is lost for good: \`CLUSTER FORGET ${id}\``;
    return [[`${address} is down`, remedy]];
  }
  if (!answered) return [[`${address} does not answer`, 'It may lack processor time or memory. Read its log.']];
  const findings = troubles.map((what): Finding => [`${address}: ${what}`, REMEDY_OF_TROUBLE[what] ?? '']);
  if (clock === null || clock === 'right') return findings;
  return [[`the clock of ${address} is ${clock}`, 'Mend the time service (NTP) of that machine.'], ...findings];
}
