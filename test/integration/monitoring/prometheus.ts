/** Debian's Prometheus with the files of `scripts/deploy/monitoring/`, for a test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { temporaryFolder } from '../processes.js';

/** The rules wait a sixth of their times. */
const SPEED = 6;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

export function monitoringFile(name: string): string {
  return fileURLToPath(new URL(`../../../../scripts/deploy/monitoring/${name}`, import.meta.url));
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
    private readonly folder: string,
  ) {}

  /** The sample configuration with these ports, a scrape each second, and the login that it has in a comment. */
  static async launch(ports: readonly number[], password: string): Promise<Prometheus> {
    const folder = temporaryFolder();
    const config = readFileSync(monitoringFile('prometheus.yml'), 'utf8')
      .replaceAll('15s', '1s')
      .replace(/targets: .*/, `targets: ${JSON.stringify(ports.map((port) => `127.0.0.1:${port}`))}`)
      .replaceAll(/# (basic_auth:| {2}username:| {2}password_file:)/g, '$1')
      .replace(/password_file: .*/, `password: ${password}`);
    const rules = readFileSync(monitoringFile('alerts.yml'), 'utf8').replaceAll(
      /(?<=for: |\[)(\d+)([smhd])\b/g,
      (_, count: string, unit: string) => `${Math.round((Number(count) * (UNIT_MS[unit] ?? 0)) / SPEED)}ms`,
    );
    writeFileSync(join(folder, 'prometheus.yml'), config);
    writeFileSync(join(folder, 'alerts.yml'), rules);
    const address = `127.0.0.1:${await freePorts(1)}`;
    const args = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
    const child = spawn('prometheus', args, { cwd: folder, stdio: 'ignore' });
    await once(child, 'spawn');
    return new Prometheus(child, address, folder);
  }

  /** Rejects if the query is not valid. */
  async query(query: string): Promise<readonly Sample[]> {
    return (await this.#ask<{ result: Sample[] }>(`query?${new URLSearchParams({ query })}`)).result;
  }

  async alerts(): Promise<readonly Alert[]> {
    return (await this.#ask<{ alerts: Alert[] }>('alerts')).alerts;
  }

  async close(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
    removeDir(this.folder);
  }

  async #ask<T>(path: string): Promise<T> {
    const response = await fetch(`http://${this.address}/api/v1/${path}`);
    if (!response.ok) throw new Error(`${decodeURIComponent(path)}: ${await response.text()}`);
    return ((await response.json()) as { data: T }).data;
  }
}
