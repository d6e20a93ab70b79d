/** The programs that `ensureDeployTools` in scripts/setup/test-tools.mjs provides. */
import assert from 'node:assert';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { runProgram, temporaryDir } from '../processes.js';

export const HELMS = ['HELM_3', 'HELM_4'] as const;

export type Helm = (typeof HELMS)[number];
export type Tool = Helm | 'DOCKER_COMPOSE' | 'ETCD' | 'KUBE_APISERVER' | 'KUBE_CONTROLLER_MANAGER' | 'KUBECTL';

export function pathOf(tool: Tool): string {
  return process.env[tool] ?? assert.fail(`${tool} is not set: use npm run test:system`);
}

/** Returns the tool's output, or rejects with its error message. It gets no access to the user's clusters or engines. */
export async function runTool(tool: Tool, args: readonly string[], input = ''): Promise<string> {
  const home = temporaryDir();
  const variables = [`HOME=${home}`, `DOCKER_HOST=unix://${home}/none`];
  const { code, output, errorOutput } = await runProgram('env', ['-i', ...variables, pathOf(tool), ...args], input);
  removeDir(home);
  if (code !== 0) throw new Error(output + errorOutput);
  return output;
}
