/** A pod's place in its StatefulSet, from the variables that the Helm chart sets. */
import type { Environment } from '../../client/connection-options.js';

export interface Pod {
  readonly statefulSet: string;
  readonly ordinal: number;
  /** The addresses of the first pods, which found the cluster and are never scaled away. */
  readonly founders: readonly string[];
  readonly isFounder: boolean;
}

/** Throws if a variable is missing or malformed. */
export function readPod(environment: Environment): Pod {
  const name = requiredVariable(environment, 'POD_NAME');
  const [, statefulSet, digits] = /^(.+)-(\d+)$/.exec(name) ?? [];
  if (statefulSet === undefined) throw new Error(`POD_NAME '${name}' does not end in a StatefulSet ordinal`);
  const founders = requiredVariable(environment, 'POD_FOUNDERS').split(' ');
  const ordinal = Number(digits);
  return { statefulSet, ordinal, founders, isFounder: ordinal < founders.length };
}

export function requiredVariable(environment: Environment, name: string): string {
  const value = environment[name];
  if (value === undefined || value === '')
    throw new Error(`${name} is not set: this command needs a pod of the Helm chart`);
  return value;
}
