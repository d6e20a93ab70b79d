/**
 * Records the replies of Redis and Valkey to the cases in test/commands/recorded, which cover commands that Debian's
 * redis-server lacks.
 *
 * ```
 * npm run record -- --redis PATH --valkey PATH        paths of redis-server and valkey-server
 * npm run record -- --redis PATH --only field-expiry  one file, one server
 * npm run record -- --redis PATH --only saved         test/commands/saved: an RDB file with every data type
 * ```
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import type { Case } from '../../../test/commands/case.js';
import { sendStep, textOf } from '../../../test/commands/comparison.js';
import { RawConnection } from '../../../test/commands/raw-connection.js';
import { RECORDED } from '../../../test/commands/recorded/families.js';
import { MODELS, type ModelName } from '../../../test/commands/recorded/recorded-family.js';
import { pathOf, type Recording, recordedStep, textOfRecording } from '../../../test/commands/recorded/recording.js';
import { RedisProcess } from '../../../test/commands/redis-process.js';
import { pipelineOf } from '../../../test/commands/request.js';
import { infoField } from '../../harness/processes/send-command.js';
import { recordSavedFile } from './saved-file.js';

async function repliesTo(steps: Case, port: number, resp: 2 | 3): Promise<string[]> {
  const connection = await RawConnection.open(port);
  try {
    await connection.exchange(pipelineOf(['FLUSHALL', `HELLO ${resp}`]));
    const replies: string[] = [];
    for (const step of steps) {
      const { bytes, end } = await sendStep(connection, step);
      if (end !== 'open') throw new Error(`${textOf(step)}: the connection must stay open`);
      replies.push(bytes);
    }
    return replies;
  } finally {
    connection.close();
  }
}

async function record(file: string, model: ModelName, port: number, version: string): Promise<void> {
  const families: Record<string, Recording['families'][string]> = {};
  for (const { name, like, cases } of RECORDED[file] ?? []) {
    if (!like.includes(model)) continue;
    const recorded: ReturnType<typeof recordedStep>[][] = [];
    for (const steps of cases) {
      const [resp2, resp3] = [await repliesTo(steps, port, 2), await repliesTo(steps, port, 3)];
      recorded.push(steps.map((step, at) => recordedStep(textOf(step), resp2[at] ?? '', resp3[at] ?? '')));
    }
    families[name] = recorded;
  }
  if (Object.keys(families).length === 0) return;
  const path = pathOf(file, model);
  writeFileSync(path, textOfRecording({ version, families }));
  console.log(`Wrote ${path}.`);
}

const { values } = parseArgs({
  options: { redis: { type: 'string' }, valkey: { type: 'string' }, only: { type: 'string' } },
});
for (const model of MODELS) {
  const program = values[model];
  if (program === undefined) continue;
  const server = await RedisProcess.start([], program);
  try {
    const version = await infoField(server.port, 'server', `${model}_version`);
    const isWanted = (file: string): boolean => values.only === undefined || values.only === file;
    for (const file of Object.keys(RECORDED)) if (isWanted(file)) await record(file, model, server.port, version);
    if (isWanted('saved')) await recordSavedFile(model, server.port, version);
  } finally {
    await server.stop();
  }
}
