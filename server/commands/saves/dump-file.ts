/** The file `dir`/`dbfilename`, and the temporary and kept files beside it. */

import { randomBytes } from 'node:crypto';
import { open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { ClusterNode } from '../../../cluster/node.js';
import { syncDir } from '../../../cluster/storage/disk/node-sync.js';
import { ALL_OPTIONS, type Config } from '../../config/config.js';
import { propertyOf } from '../../config/options.js';
import { redisOption } from '../../config/redis-options.js';
import { decodeUtf8 } from '../../config/text-lines.js';
import { type Fill, fillFile } from '../../migration/import-export/new-file.js';
import { codeOf } from '../../net/listen-error.js';

/** The AUX field that follows the version in a saved dump: the id of the node, and the time. */
export const SAVED_BY_AUX = 'cartwheel-saved-by';
/** A length precedes the name and the value. */
const SAVED_BY = new RegExp(`^REDIS\\d{4}.{1,32}\xfa.${SAVED_BY_AUX}.{1,2}([0-9a-f]{40}) (\\d+)`, 's');
const HEAD_BYTES = 256;
const TEMPORARY = /^temp-[0-9a-f]{16}\.unfinished$/;
/** Memory nodes can share a directory. A save that has not written for this long has no process. */
const ABANDONED_MS = 10 * 60_000;

/** Throws if `dbfilename` is not a plain file name, or names a file of the configuration. */
export function dumpPathOf(config: Config): string {
  const name = decodeUtf8(config.foreign.dbfilename ?? redisOption('dbfilename')?.defaultValue ?? '');
  if (name !== basename(name)) throw new Error("dbfilename can't be a path, just a filename");
  const path = resolve(config.dir, name);
  const named = ALL_OPTIONS.filter(({ type }) => type.namesFile).map((row) =>
    Reflect.get(config, propertyOf(row.name)),
  );
  if ([config.configFile, config.clusterSecretFile, ...named].some((file) => resolve(config.dir, file) === path))
    throw new Error(`dbfilename must name a file of its own, not ${path}`);
  return path;
}

export function savedBy({ membership, replica, clock }: ClusterNode): string {
  return `${membership.self.id} ${Math.trunc(Math.max(clock.nowMs(), replica.bornMs))}`;
}

/**
 * Whether the file exists and may be the only copy of its data. It is not if a member of this cluster has saved it
 * since this node's data was created. Rejects if `path` is not a regular file.
 */
export async function isForeignDump(path: string, { membership, replica }: ClusterNode): Promise<boolean> {
  const stats = await stat(path).catch(ignoreMissing);
  if (stats === undefined) return false;
  if (!stats.isFile()) throw new Error(`${path} is not a regular file`);
  const [, writer, savedMs] = SAVED_BY.exec(await headOf(path).catch(() => '')) ?? [];
  return !(Number(savedMs) >= Math.trunc(replica.bornMs) && membership.nodes().some(({ id }) => id === writer));
}

async function headOf(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}

/**
 * Replaces `path` atomically and durably with what `fill` writes. `beforeRename` runs once that is on the disk. On a
 * failure the temporary file is removed.
 */
export async function replaceDump(
  path: string,
  fill: (sync: () => Promise<void>) => Fill<void>,
  beforeRename: () => Promise<void>,
): Promise<void> {
  const temporary = join(dirname(path), `temp-${randomBytes(8).toString('hex')}.unfinished`);
  const output = await open(temporary, 'wx');
  try {
    await fillFile(
      output,
      fill(() => output.datasync()),
    ).finally(() => output.close());
    await beforeRename();
    await rename(temporary, path);
    await syncDir(dirname(path));
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Renames the file to the first free name of the form `path.kept-N`, and returns that. */
export async function keepDump(path: string): Promise<string> {
  for (let number = 1; ; number++) {
    const kept = `${path}.kept-${number}`;
    try {
      // Claim the name first, because a rename would overwrite.
      await (await open(kept, 'wx')).close();
    } catch (error) {
      if (codeOf(error) === 'EEXIST') continue;
      throw error;
    }
    await rename(path, kept).catch(async (error: unknown) => {
      await rm(kept);
      throw error;
    });
    await syncDir(dirname(path));
    return kept;
  }
}

/** Removes the temporary files of saves that a crash has interrupted. This node must not be writing one. */
export async function removeLeftovers({ dir, storage }: Config): Promise<void> {
  for (const name of (await readdir(dir).catch(ignoreMissing)) ?? []) {
    if (!TEMPORARY.test(name)) continue;
    const stats = await stat(join(dir, name)).catch(ignoreMissing);
    if (storage !== 'memory' || (stats !== undefined && Date.now() - stats.mtimeMs > ABANDONED_MS))
      await rm(join(dir, name), { force: true });
  }
}

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
}
