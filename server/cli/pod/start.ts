/** `cartwheel pod start`: runs a node with the options that differ between the pods of a StatefulSet. */

import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberState } from '../../../cluster/membership/membership.js';
import { storedState } from '../../../cluster/membership/open-membership.js';
import { NodeTimers } from '../../../cluster/ports/node-timers.js';
import type { Environment } from '../../client/connection-options.js';
import type { Config } from '../../config/config.js';
import { filesOnDisk } from '../../config/config-files.js';
import { loadConfig } from '../../config/load-config.js';
import { dataDirOf } from '../../config/storage.js';
import { openDiskStore, STORE_DIR } from '../../process/open-store.js';
import { openProcessLog } from '../../process/process-log.js';
import { serve } from '../../process/serve.js';
import { cacheOptions } from './cache-size.js';
import { readPod } from './pod.js';
import { runningSeeds } from './running-seeds.js';
import { readZone } from './zone.js';

const FORGOTTEN =
  "the cluster has removed this volume's node, so its data is outdated: to join again, delete the pod and its PersistentVolumeClaim";

export async function start(options: readonly string[], environment: Environment): Promise<void> {
  // A container's first process ignores signals that it does not handle.
  const exit = (): never => process.exit(0);
  process.on('SIGTERM', exit);
  const { founders, isFounder } = readPod(environment);
  const usual = [isFounder ? '--peers' : '--seeds', ...founders];
  const config = loadConfig({ argv: [...options, ...usual], environment, files: filesOnDisk });
  const zone = await readZone(environment, dataDirOf(config));
  const isNew = config.storage === 'memory' || (await prepareStore(config)) === 'empty';
  // The other founders may be down or empty too, while later pods still run the cluster.
  const seeds = isFounder && isNew ? await runningSeeds(environment) : [];
  const cluster = seeds.length === 0 ? usual : ['--seeds', ...seeds, ...founders];
  // Read at each start, because a pod can move to another machine with its volume.
  const machine = config.machine || environment.POD_NODE_NAME;
  const argv = [
    ...options,
    ...cluster,
    ...cacheOptions(config, environment),
    ...(machine ? ['--machine', machine] : []),
  ];
  const serving = serve(zone === undefined ? argv : [...argv, '--zone', zone]);
  process.off('SIGTERM', exit);
  await serving;
}

/** Scaling up reuses old volumes. A node that has left has handed over all its data, and rejoins with a new store. */
async function prepareStore(config: Config): Promise<'empty' | 'used'> {
  const storeDir = join(config.dir, STORE_DIR);
  const discardedDir = `${storeDir}.left`;
  let state: MemberState | undefined;
  if (existsSync(storeDir)) {
    const log = openProcessLog(config);
    const store = await openDiskStore(config, new NodeTimers(), log);
    state = await storedState(log, store, config.partitions).finally(() => store.close());
    if (state === 'forgotten') throw new Error(FORGOTTEN);
    if (state === 'gone') {
      log.info({}, 'the node of this volume has left its cluster: joining again with an empty store');
      // Rename first, so that a crash cannot leave half a store.
      renameSync(storeDir, discardedDir);
    }
  }
  rmSync(discardedDir, { recursive: true, force: true });
  return state === undefined || state === 'gone' ? 'empty' : 'used';
}
