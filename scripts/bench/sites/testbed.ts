/** Gives each measurement new sites, so that none inherits another's keys or backlog. */

import { scratchDir } from '../../harness/processes/launcher.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { RemoteSite, verifyProxied } from '../../harness/processes/remote-site.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { progress } from '../../harness/script.js';
import type { Options } from './plan.js';
import { type Load, offerLoad } from './set-load.js';

export const CATCH_UP_MS = 300_000;

export class Testbed {
  readonly #sites: RemoteSite[] = [];

  constructor(readonly options: Options) {}

  /**
   * Runs `work` with two sites that are not linked yet, checks that their link used the proxies, and stops all sites.
   */
  async withSites<T>(work: (writer: RemoteSite, reader: RemoteSite, dir: string) => Promise<T>): Promise<T> {
    const dir = scratchDir();
    try {
      const [writer, reader] = [await this.start(dir, 'writer'), await this.start(dir, 'reader')];
      const result = await work(writer, reader, dir);
      await verifyProxied([...writer.proxies, ...reader.proxies]);
      return result;
    } finally {
      await Promise.all(this.#sites.splice(0).map((site) => site.stop()));
      removeDir(dir);
    }
  }

  async start(dir: string, name: string): Promise<RemoteSite> {
    const { launch } = this.options;
    const site = await RemoteSite.start(dir, name, launch);
    this.#sites.push(site);
    for (const node of site.nodes) onExit(() => node.signal('SIGKILL'));
    // Profiles are named after the process id.
    if (launch.runtimeFlags?.length) progress(`${name}: pid ${site.nodes.map(({ pid }) => pid).join(', ')}`);
    return site;
  }

  async warmUp(site: RemoteSite, load: Load): Promise<void> {
    await offerLoad(site.ports, load, 2 * this.options.seconds);
  }
}

/** Waits until the other site has all earlier writes of `site`. */
export function drain(site: RemoteSite): Promise<void> {
  return waitUntil(
    'the link is drained',
    CATCH_UP_MS,
    async () => (await sendCommand(site.ports[0], 'DYNAMO', 'WAITSITES', '1', '10000')) === 1 || 'it has a backlog',
  );
}

export async function keyCount(site: RemoteSite): Promise<number> {
  return Number(await sendCommand(site.ports[0], 'DBSIZE'));
}

export function waitForKeys(site: RemoteSite, expected: number): Promise<void> {
  return waitUntil(`${site.name} has ${expected} keys`, CATCH_UP_MS, async () => {
    const count = await keyCount(site);
    return count === expected || `it has ${count}`;
  });
}
