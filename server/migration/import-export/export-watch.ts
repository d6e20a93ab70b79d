/** Detects the conditions under which an export can miss keys without getting an error. */

import { DatabaseWatch } from './database-watch.js';
import type { CommandClient } from './export-keys.js';

export const ONLY_COPY_DAMAGED = 'the only copy of some partitions is damaged';

export class ExportWatch {
  private constructor(
    private readonly node: CommandClient,
    readonly databases: DatabaseWatch,
    /** The reply to `INFO sites`, or the error that prevents this check. */
    readonly sites: string | Error,
    private readonly readEpoch: string | undefined,
    private readonly wasCopying: boolean,
  ) {}

  static async begin(node: CommandClient): Promise<ExportWatch> {
    const databases = await DatabaseWatch.begin(node);
    const sites = await node.call('INFO', 'sites');
    const [readEpoch, copies] = [await readEpochOf(node), await isCopying(node)];
    return new ExportWatch(node, databases, sites instanceof Error ? sites : String(sites), readEpoch, copies);
  }

  /** Returns the reasons why the output `name`, read since `begin`, may be incomplete. */
  async doubts(name: string): Promise<string[]> {
    const change = await this.databases.change();
    const doubts: string[] = [];
    if (this.readEpoch === 'incomplete' || this.readEpoch !== (await readEpochOf(this.node)))
      doubts.push(`a node was down or catching up, so ${name} may lack keys of keyspaces with W = 1 or R + W <= N`);
    if (await isOnlyCopyDamaged(this.node)) doubts.push(`${ONLY_COPY_DAMAGED}, so ${name} may lack keys`);
    if (change !== undefined)
      doubts.push(`${change} during this run, so ${name} may lack keys or have them in another database`);
    if (this.wasCopying || (await isCopying(this.node)))
      doubts.push(`the cluster had not copied all keys of the server that it replicates, so ${name} may lack some`);
    for (const site of unseededIn(String(this.sites)))
      doubts.push(`this site may not have received all keys of site ${site} yet, so ${name} may lack some`);
    return doubts;
  }
}

/** Undefined for a node of release 1.1.0, or without the permission. */
async function readEpochOf(node: CommandClient): Promise<string | undefined> {
  return /^read_epoch:(\w+)/m.exec(String(await node.call('INFO', 'health')))?.[1];
}

/** Only the connected node scans a damaged partition. Other nodes refuse to. */
export async function isOnlyCopyDamaged(node: CommandClient): Promise<boolean> {
  return reportsDamagedOnlyCopy(String(await node.call('INFO', 'health')));
}

export function reportsDamagedOnlyCopy(health: string): boolean {
  return /^partitions_damaged_without_copy:[1-9]/m.test(health);
}

/** Whether the cluster replicates from Redis, and has no complete copy. The offset is 0 until it has one. */
async function isCopying(node: CommandClient): Promise<boolean> {
  const info = String(await node.call('INFO', 'replication'));
  const isDown = /^master_link_status:down/m.test(info);
  return isDown && /^(?:master_sync_in_progress:1|slave_repl_offset:0)\b/m.test(info);
}

/** The linked sites whose first copy to this site is not known to be complete. */
function unseededIn(info: string): string[] {
  return Array.from(info.matchAll(/^site_link\d+:name=([^,]+),.*lag_in_ms=unknown/gm), ([, name]) => name);
}
