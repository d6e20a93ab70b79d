/** Runs real nodes from the rendered Compose file. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, temporaryDir } from '../processes.js';
import { ContainerHost, settled, type Variables } from './containers.js';
import { DEPLOY_DIR } from './render.js';
import { runTool } from './tools.js';

interface Service {
  build: { context: string; dockerfile: string };
  environment: Variables;
  healthcheck: { test: string[] };
  volumes: [{ source: string }];
}

function renderCompose(envText: string): Promise<string> {
  const dir = temporaryDir();
  const envFile = join(dir, '.env');
  writeFileSync(envFile, envText);
  const args = ['-f', join(DEPLOY_DIR, 'compose.yaml'), '--env-file', envFile, 'config', '--format', 'json'];
  return runTool('DOCKER_COMPOSE', args).finally(() => removeDir(dir));
}

test('the Compose file has no default secrets', async (t) => {
  await t.throwsAsync(renderCompose('PASSWORD=sesame'), { message: /CLUSTER_SECRET.*set it in .env/ });
  await t.throwsAsync(renderCompose('CLUSTER_SECRET=sesame'), { message: /PASSWORD.*set it in .env/ });
});

test('the Compose services form a cluster, and are healthy only with a quorum', async (t) => {
  const rendered = await renderCompose('PASSWORD=sesame\nCLUSTER_SECRET=a-secret-of-this-test');
  // Other programs on this machine may be using the standard ports.
  const standard = ['6379', '16379', '8080'];
  const free = await freePorts(standard.length);
  const moved = rendered.replace(/\b\d+\b/g, (digits) => `${free[standard.indexOf(digits)] ?? digits}`);
  const services: Record<string, Service> = JSON.parse(moved).services;
  const host = new ContainerHost(t);
  const nodes = Object.entries(services).map(([name, { build, environment, healthcheck, volumes }]) => {
    t.true(existsSync(join(build.context, build.dockerfile)));
    const container = host.run(volumes[0].source, host.newAddress(), [], environment);
    const reports = (code: number): Promise<void> =>
      waitUntil(`the health check exits with ${code}`, READY_MS, async () => {
        return (await container.exec(healthcheck.test.slice(1)).exitCode) === code || name;
      });
    return { name, container, reports };
  });
  host.publish(Object.fromEntries(nodes.map(({ name, container }) => [name, container.ip])));
  await settled(nodes.map(({ container }) => container));
  for (const { container, reports } of nodes) {
    await reports(0);
    await container.call('INCR', 'count');
  }
  t.is(await nodes[0]?.container.call('GET', 'count'), '3');
  for (const { container } of nodes.slice(1)) t.is(await container.stop(), 0);
  await nodes[0]?.reports(1);
});
