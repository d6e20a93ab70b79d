/** RDB files and DUMP payloads from Redis 8.8 and Valkey 9.1 load with the same contents as on the original server. */

import { readFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { NodeClient } from '../../server/client/node-client.js';
import { FileParser, UnreadableFile } from '../../server/datatypes/rdb/file-parser.js';
import { appendFooter, stripFooter } from '../../server/datatypes/rdb/payload.js';
import { RDB_VERSION } from '../../server/datatypes/rdb/rdb-codec.js';
import { KeyExport } from '../../server/migration/import-export/export-keys.js';
import { KeyImport } from '../../server/migration/import-export/import-keys.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { restored } from '../unit/server/datatypes/rdb/words.js';
import { RawConnection } from './raw-connection.js';
import { MODELS, type ModelName } from './reference.js';
import { pipelineOf } from './request.js';
import { queriesFor, readSaved, type Saved, savedPath } from './saved/saved-values.js';

const CHECKSUM_BYTES = 8;
const VALUE_BYTES_MAX = 1024 * 1024;

const live = await LiveServer.start({ loginDelayMaxMs: 0, storage: 'memory' });
test.after.always(() => live.stop());

for (const model of MODELS) {
  const saved = readSaved(model);
  const file = readFileSync(savedPath(model, 'rdb'));

  test.serial(`an RDB file from ${model} ${saved.version} is imported intact`, async (t) => {
    const client = await flushAndConnect();
    t.teardown(() => client.close());
    const keys = await importFile(client, file);
    t.is(keys.counts.refused + keys.counts.librariesRefused, 0);
    const { written, libraries, ofModules } = keys.counts;
    const foreign = model === 'redis' ? 1 : 0;
    t.deepEqual([libraries, ofModules], [1, foreign]);
    // One key is in another database.
    t.is(written, Object.keys(saved.dumps).length + 1 - foreign);
    if (foreign > 0)
      t.regex(keys.examples.join(), /"vectors": its type is vectorset, a module type: vector sets are not/);
    t.is(String(await client.call('GET', 'elsewhere')), '3');
    await assertRecordedReplies(t, model, saved);
  });

  test.serial(`data from ${model} ${saved.version} survives an export in Redis 8 format and a reimport`, async (t) => {
    const client = await flushAndConnect();
    t.teardown(() => client.close());
    const { written } = (await importFile(client, file)).counts;
    const pieces: Buffer[] = [];
    const keys = new KeyExport(client, async (bytes) => void pieces.push(bytes), RDB_VERSION.redis88);
    await keys.run(() => undefined);
    t.is(keys.written, written);
    const second = await flushAndConnect();
    t.teardown(() => second.close());
    t.is((await importFile(second, Buffer.concat(pieces))).counts.written, written);
    await assertRecordedReplies(t, model, saved);
  });

  test.serial(`DUMP payloads from ${model} ${saved.version} are restored intact`, async (t) => {
    const client = await flushAndConnect();
    t.teardown(() => client.close());
    for (const [key, payload] of Object.entries(saved.dumps)) {
      const reply = String(await client.call('RESTORE', key, '0', Buffer.from(payload, 'base64')));
      if (key === 'vectors') t.regex(reply, /^ReplyError: ERR Bad data format: this is the value of a module/);
      else t.is(reply, 'OK', key);
    }
    t.is(String(await client.call('FUNCTION', 'RESTORE', Buffer.from(saved.libraries, 'base64'))), 'OK');
    // A DUMP payload does not include the key's TTL.
    await client.call('PEXPIREAT', 'expires', '4102444800000');
    await assertRecordedReplies(t, model, saved);
  });

  test(`corrupt RDB files and payloads from ${model} cause no unexpected exception`, async (t) => {
    // Strip the checksum, so that the corrupt bytes reach the parser.
    const body = file.subarray(0, -CHECKSUM_BYTES);
    const change = fc.tuple(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }), fc.nat(255));
    const damaged = (bytes: Buffer, changes: readonly (readonly [part: number, byte: number])[]): Buffer => {
      const copy = Buffer.from(bytes);
      for (const [part, byte] of changes) copy[Math.floor(part * copy.length)] = byte;
      return copy;
    };
    const payloads = Object.values(saved.dumps).flatMap((dump) => stripFooter(Buffer.from(dump, 'base64')) ?? []);
    await fc.assert(
      fc.property(fc.array(change, { minLength: 1, maxLength: 4 }), (changes) => {
        for (const { bytes, version } of payloads) {
          t.notThrows(() => restored(appendFooter([damaged(bytes, changes)], version), VALUE_BYTES_MAX));
        }
        const parser = new FileParser();
        try {
          for (const entry of parser.push(Buffer.concat([damaged(body, changes), Buffer.alloc(CHECKSUM_BYTES)]))) {
            if (entry.kind !== 'key') continue;
            const { type, version, value } = entry;
            t.notThrows(() => restored(appendFooter([Buffer.of(type), value], version), VALUE_BYTES_MAX));
          }
          parser.end();
        } catch (error) {
          t.true(error instanceof UnreadableFile, `${error}`);
        }
      }),
      { numRuns: 300 },
    );
  });
}

async function flushAndConnect(): Promise<NodeClient> {
  const client = await NodeClient.open({ host: '127.0.0.1', port: live.port, credentials: undefined, tls: undefined });
  for (const command of [['FLUSHALL'], ['FUNCTION', 'FLUSH']]) await client.call(...command);
  return client;
}

async function importFile(client: NodeClient, file: Buffer): Promise<KeyImport> {
  const keys = new KeyImport(client, false);
  const parser = new FileParser();
  for (const entry of [...parser.push(file), ...parser.flush()]) await keys.take(entry);
  parser.end();
  await keys.end();
  return keys;
}

async function assertRecordedReplies(t: ExecutionContext, model: ModelName, { answers }: Saved): Promise<void> {
  const connection = await RawConnection.open(live.port);
  t.teardown(() => connection.close());
  for (const query of queriesFor(model)) {
    t.is((await connection.exchange(pipelineOf([query]))).bytes, answers[query], query);
  }
}
