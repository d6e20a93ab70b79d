/** Runs Debian's Prometheus for a test, with the configuration in `scripts/deploy/monitoring/`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { temporaryDir } from '../processes.js';

/** All durations in the alert rules are divided by this factor. */
const SPEED = 6;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

export function monitoringFile(name: string): string {
  return fileURLToPath(new URL(`../../../../scripts/deploy/monitoring/${name}`, import.meta.url));
}

/** Fills in Grafana's variables. */
export function dashboardQuery(expr: string): string {
  return expr.replaceAll('$job', 'cartwheel').replaceAll('$instance', '.*').replaceAll('$__rate_interval', '1m');
}

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [atS: number, value: string];
}

export interface Alert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly state: 'pending' | 'firing';
}

export class Prometheus {
  private constructor(
    private readonly child: ChildProcess,
    private readonly address: string,
    private readonly dir: string,
  ) {}

  /**
   * Starts Prometheus with the sample configuration, changed to scrape `ports` every second and to use its
   * commented-out basic auth.
   */
  static async launch(ports: readonly number[], password: string): Promise<Prometheus> {
    const dir = temporaryDir();
    const config = readFileSync(monitoringFile('prometheus.yml'), 'utf8')
      .replaceAll('15s', '1s')
      .replace(/targets: .*/, `targets: ${JSON.stringify(ports.map((port) => `127.0.0.1:${port}`))}`)
      .replaceAll(/# (basic_auth:| {2}username:| {2}password_file:)/g, '$1')
      .replace(/password_file: .*/, `password: ${password}`);
    const rules = readFileSync(monitoringFile('alerts.yml'), 'utf8').replaceAll(
      /(?<=for: |\[)(\d+)([smhd])\b/g,
      (_, count: string, unit: string) => `${Math.round((Number(count) * (UNIT_MS[unit] ?? 0)) / SPEED)}ms`,
    );
    writeFileSync(join(dir, 'prometheus.yml'), config);
    writeFileSync(join(dir, 'alerts.yml'), rules);
    const address = `127.0.0.1:${await freePorts(1)}`;
    const args = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
    const child = spawn('prometheus', args, { cwd: dir, stdio: 'ignore' });
    await once(child, 'spawn');
    return new Prometheus(child, address, dir);
  }

  /** Rejects if the query is not valid. */
  async query(query: string): Promise<readonly Sample[]> {
    return (await this.#request<{ result: Sample[] }>(`query?${new URLSearchParams({ query })}`)).result;
  }

  async alerts(): Promise<readonly Alert[]> {
    return (await this.#request<{ alerts: Alert[] }>('alerts')).alerts;
  }

  async close(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
    removeDir(this.dir);
  }

  async #request<T>(path: string): Promise<T> {
    const response = await fetch(`http://${this.address}/api/v1/${path}`);
    if (!response.ok) throw new Error(`${decodeURIComponent(path)}: ${await response.text()}`);
    return ((await response.json()) as { data: T }).data;
  }
}
