/** `cartwheel export`: writes all keys of a running cluster into an RDB file. */

import { open, rename, rm, stat } from 'node:fs/promises';
import { complain } from '../complain.js';
import { countText } from '../status/amounts.js';
import { messageOf } from '../status/connection-options.js';
import { KeyExport } from './export-keys.js';
import { EXPORT_USAGE, readFileOptions } from './file-options.js';
import { shownName } from './import-keys.js';
import { NodeClient } from './node-client.js';
import { ProgressLine } from './progress-line.js';

/** Returns the exit code: 0, or 1 if there is no file, or something is not in it. */
export async function runExport(argv: readonly string[]): Promise<number> {
  const options = readFileOptions(argv, process.env, false);
  if (typeof options === 'string') {
    if (options === '') process.stdout.write(EXPORT_USAGE);
    else complain('cartwheel export', `${options}\n\n${EXPORT_USAGE.trimEnd()}`);
    return options === '' ? 0 : 1;
  }
  const { file, address, version } = options;
  const unfinished = `${file}.unfinished`;
  const progress = new ProgressLine(process.stderr);
  let client: NodeClient | undefined;
  try {
    if (await exists(file)) throw new Error(`${file} exists already`);
    client = await NodeClient.open(address);
    const output = await open(unfinished, 'w');
    const keys = new KeyExport(client, (bytes) => output.appendFile(bytes), version === '8');
    try {
      await keys.run((done) => progress.show(done, `${countText(keys.written)} keys`));
      await output.sync();
    } finally {
      await output.close();
    }
    await rename(unfinished, file);
    progress.end();
    const hasAll = keys.arrays === 0 || version === '8';
    if (hasAll && keys.arrays > 0) {
      process.stdout.write(`arrays, for which Redis must be 8.8 or later: ${countText(keys.arrays)}\n`);
    }
    process.stdout.write(`keys written: ${countText(keys.written)}\n`);
    if (hasAll) return 0;
    const names = keys.arrayNames.map((name) => `  ${shownName(name)}\n`).join('');
    process.stdout.write(`arrays left out (--version 8 keeps them): ${countText(keys.arrays)}\n${names}`);
    return 1;
  } catch (error) {
    progress.end();
    await rm(unfinished, { force: true });
    complain('cartwheel export', messageOf(error));
    return 1;
  } finally {
    client?.close();
  }
}

async function exists(file: string): Promise<boolean> {
  return stat(file).then(
    () => true,
    () => false,
  );
}
