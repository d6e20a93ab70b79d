/** The node's side of `start({ rdb })`. */
import { messageOf } from '../client/connection-options.js';
import { NodeClient } from '../client/node-client.js';
import { FileParser } from '../datatypes/rdb/file-parser.js';
import { KeyImport } from '../migration/import-export/import-keys.js';
import { fileInput } from '../migration/import-export/rdb-input.js';
import { readEntries } from '../migration/import-export/read-file.js';
import { streamPair } from '../net/connection/stream-pair.js';
import type { RunningServer } from '../process/run-server.js';

const NO_ADDRESSES = { remoteAddress: undefined, remotePort: undefined, localAddress: undefined, localPort: undefined };

/** Needs no password or certificate. Rejects if the file is damaged, or if any part of it cannot be stored. */
export async function loadRdb(server: RunningServer, path: string): Promise<void> {
  const [clientEnd, serverEnd] = streamPair();
  server.adoptTrusted(Object.assign(serverEnd, NO_ADDRESSES));
  const client = new NodeClient(clientEnd, 'the node');
  const [keys, parser] = [new KeyImport(client, true), new FileParser()];
  try {
    await readEntries(await fileInput(path), parser, (entry) => keys.take(entry));
    await keys.end();
    const [problem] = [...keys.examples, ...parser.moduleData];
    if (problem !== undefined) throw new Error(problem);
  } catch (error) {
    throw new Error(`${path} cannot be loaded: ${messageOf(error)}`);
  } finally {
    client.close();
  }
}
