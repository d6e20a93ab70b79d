/** `cartwheel pod start`: runs a node with the options that differ between the pods of a StatefulSet. */

import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hasLeft } from '../../../cluster/membership/open-membership.js';
import { NodeTimers } from '../../../cluster/ports/node-timers.js';
import { openDirectoryStore } from '../../../cluster/storage/disk/node-directory-store.js';
import type { Environment } from '../../client/connection-options.js';
import type { Config } from '../../config/config.js';
import { filesOnDisk } from '../../config/config-files.js';
import { loadConfig } from '../../config/load-config.js';
import { STORE_DIR } from '../../process/open-store.js';
import { openProcessLog } from '../../process/process-log.js';
import { serve } from '../../process/serve.js';
import { readPod } from './pod.js';
import { readZone } from './zone.js';

export async function start(options: readonly string[], environment: Environment): Promise<void> {
  // A container's first process ignores signals that it does not handle.
  const exit = (): never => process.exit(0);
  process.on('SIGTERM', exit);
  const { founders, isFounder } = readPod(environment);
  const argv = [...options, isFounder ? '--peers' : '--seeds', ...founders];
  const config = loadConfig({ argv, environment, files: filesOnDisk });
  const zone = await readZone(environment, config.dir);
  if (!isFounder) await removeStoreIfLeft(config);
  const serving = serve(zone === undefined ? argv : [...argv, '--zone', zone]);
  process.off('SIGTERM', exit);
  await serving;
}

/** Scaling up reuses old volumes. A node that has left has handed over all its data, and rejoins with a new store. */
async function removeStoreIfLeft(config: Config): Promise<void> {
  const storeDir = join(config.dir, STORE_DIR);
  const discardedDir = `${storeDir}.left`;
  if (existsSync(storeDir)) {
    const log = openProcessLog(config);
    const store = await openDirectoryStore(storeDir, new NodeTimers(), log);
    if (await hasLeft(log, store, config.partitions).finally(() => store.close())) {
      log.info({}, 'the node of this volume has left its cluster: joining again with an empty store');
      // Rename first, so that a crash cannot leave half a store.
      renameSync(storeDir, discardedDir);
    }
  }
  rmSync(discardedDir, { recursive: true, force: true });
}
