import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RawConnection } from '../../../test/commands/raw-connection.js';
import type { ModelName } from '../../../test/commands/reference.js';
import { pipelineOf } from '../../../test/commands/request.js';
import { queriesFor, type Saved, SETUP_COMMANDS, savedPath } from '../../../test/commands/saved/saved-values.js';
import { sendCommand } from '../../harness/processes/send-command.js';

const BULK = /^\$\d+\r\n(.*)\r\n$/s;

/**
 * Fills a server with every data type it supports, then records its RDB file, `DUMP` payloads and replies as fixtures.
 */
export async function recordSavedFile(model: ModelName, port: number, version: string): Promise<void> {
  const connection = await RawConnection.open(port);
  const replyTo = async (...lines: string[]): Promise<string> => (await connection.exchange(pipelineOf(lines))).bytes;
  const dumped = async (line: string): Promise<string> => {
    const [, payload] = BULK.exec(await replyTo(line)) ?? [];
    if (payload === undefined) throw new Error(`${line}: the server has dumped nothing`);
    return Buffer.from(payload, 'latin1').toString('base64');
  };
  try {
    await replyTo('FLUSHALL', 'FUNCTION FLUSH', ...SETUP_COMMANDS, 'SAVE', 'SELECT 0');
    const [, dir] = (await sendCommand(port, 'CONFIG', 'GET', 'dir')) as string[];
    copyFileSync(join(dir, 'dump.rdb'), savedPath(model, 'rdb'));
    const dumps: Record<string, string> = {};
    for (const key of ((await sendCommand(port, 'KEYS', '*')) as string[]).sort())
      dumps[key] = await dumped(`DUMP ${key}`);
    const libraries = await dumped('FUNCTION DUMP');
    const answers: Record<string, string> = {};
    for (const query of queriesFor(model)) answers[query] = await replyTo(query);
    const saved: Saved = { version, answers, dumps, libraries };
    writeFileSync(savedPath(model, 'json'), `${JSON.stringify(saved, null, 2)}\n`);
  } finally {
    connection.close();
  }
}
