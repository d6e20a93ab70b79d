/** Exports the whole cluster to this node's dump file. */

import { spareBytesOf } from '../../../cluster/storage/disk/node-disk-reserve.js';
import { spaceOf } from '../../../cluster/storage/disk/node-free-space.js';
import { makeDirectory } from '../../config/make-directory.js';
import { RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { KeyExport } from '../../migration/import-export/export-keys.js';
import { ExportWatch } from '../../migration/import-export/export-watch.js';
import type { Fill } from '../../migration/import-export/new-file.js';
import { reasonOf } from '../../migration/to-redis/errors.js';
import type { ConnectionContext } from '../../net/connection/connection.js';
import { detachedConnection } from '../../net/connection/listener.js';
import { InProcessClient } from '../replication/in-process-client.js';
import type { Server } from '../server.js';
import {
  dumpPathOf,
  isForeignDump,
  keepDump,
  removeLeftovers,
  replaceDump,
  SAVED_BY_AUX,
  savedBy,
} from './dump-file.js';

/** The file is synced and the free space is checked at this interval, so that the store's syncs never wait long. */
const STEP_BYTES = 4 * 1024 * 1024;
/** A dump leaves the store as much space as it takes itself, up to this, beyond the store's reserve. */
const HEADROOM_BYTES_MAX = 1024 * 1024 * 1024;

/** Removes the files of interrupted saves, and points out a dump that Redis would have loaded. Never rejects. */
export async function inspectDumpAtStart({ config, node, log }: Server): Promise<void> {
  try {
    await removeLeftovers(config);
    const file = dumpPathOf(config);
    if (await isForeignDump(file, node)) log.warn({ file }, "this dump is not loaded: 'cartwheel import' loads it");
  } catch (error) {
    log.warn({ reason: reasonOf(error) }, 'SAVE and BGSAVE will fail');
  }
}

/** Logs the outcome. If it rejects, the previous dump is unchanged. */
export async function saveDump(server: Server, context: ConnectionContext, signal: AbortSignal): Promise<void> {
  // A connection of its own lets the save outlive its client, whatever that client's permissions are.
  const connection = detachedConnection(context);
  connection.job = connection.job.withUser(server.access.users.unrestricted());
  const slot = connection.replies.open();
  signal.addEventListener('abort', () => connection.close('the save was cancelled'));
  try {
    await new Promise<void>((resolve) => connection.requests.runExclusive(slot, resolve));
    const mark = await server.unsaved.mark();
    await writeDump(server, new InProcessClient(server, connection), signal);
    server.unsaved.saved = mark;
  } catch (error) {
    if (!signal.aborted) server.log.error({ reason: reasonOf(error) }, 'a save has failed');
    throw signal.reason ?? error;
  } finally {
    slot.complete();
    connection.close('the save has ended');
  }
}

async function writeDump(server: Server, client: InProcessClient, signal: AbortSignal): Promise<void> {
  const { config, node, log } = server;
  await node.persist();
  const file = dumpPathOf(config);
  makeDirectory(config.dir, 'dir');
  await removeLeftovers(config);
  let keysWritten = 0;
  const fill =
    (sync: () => Promise<void>): Fill<void> =>
    async (write, overwriteStart, truncate) => {
      let [length, checkedLength] = [0, 0];
      const append = async (bytes: Buffer): Promise<void> => {
        signal.throwIfAborted();
        if (length + bytes.length > checkedLength) {
          await sync();
          await checkSpace(server, length);
          checkedLength = length + STEP_BYTES;
        }
        length += bytes.length;
        await client.yieldIfDue();
        await write(bytes);
      };
      const watch = await ExportWatch.begin(client);
      // The newest format can hold every key. The header then names the oldest version that suffices.
      const keys = new KeyExport(client, append, RDB_VERSION.redis88, undefined, overwriteStart);
      keys.aux = [[SAVED_BY_AUX, savedBy(node)]];
      keys.truncate = truncate;
      await keys.run(() => undefined);
      const doubts = await watch.doubts('the dump');
      if (doubts.length > 0) throw new Error(doubts.join('; '));
      keysWritten = keys.written;
    };
  await replaceDump(file, fill, async () => {
    signal.throwIfAborted();
    if (await isForeignDump(file, node))
      log.warn({ file: await keepDump(file) }, 'the previous dump may be the only copy of its data, and was renamed');
  });
  log.info({ file, keys: keysWritten }, 'DB saved on disk');
}

/** Throws unless a dump of `length` bytes may grow by another step. */
async function checkSpace({ node, config }: Server, length: number): Promise<void> {
  // A memory node leaves the same reserve to whatever else uses the disk.
  const spareBytes = await (node.replica.health.spareBytes() ?? spareBytesOf(spaceOf(config.dir)));
  if (spareBytes < STEP_BYTES + Math.min(length, HEADROOM_BYTES_MAX))
    throw new Error(`${config.dir} has too little free space for a dump`);
}
