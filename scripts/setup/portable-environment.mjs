/**
 * The environment of `npm test`. It hides the machine's other programs, so that a test that needs one fails everywhere.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findProgram } from './test-tools.mjs';

/** Programs that every Unix has. Tests may use only the flags that the GNU and BSD versions share. */
const BASIC_PROGRAMS = ['cat', 'df', 'env', 'gzip', 'sh', 'sleep', 'tar', 'true'];
/** Used where they exist: `setpriv` ends the nodes of a killed test, and nodes ask `stat` for the disk's block size. */
const OPTIONAL_PROGRAMS = ['setpriv', 'stat'];

/**
 * Returns the variables to set for the tests. Their `PATH` is a directory of links that lasts as long as this process.
 */
export function portableEnvironment() {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-path-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  symlinkSync(process.execPath, join(dir, 'node'));
  for (const name of [...BASIC_PROGRAMS, ...OPTIONAL_PROGRAMS]) {
    const path = findProgram(name);
    if (path !== undefined) symlinkSync(path, join(dir, name));
  }
  return { PATH: dir, TEST_MODE: 'portable' };
}
