/** Copies function libraries to the target. */
import type { NodeReply } from '../../client/node-client.js';
import { restoredLibraries } from '../../datatypes/rdb/library-payload.js';
import { parseLibraryShebang } from '../../scripting/shebang.js';
import type { CopyState } from './copy-state.js';
import { Refused } from './errors.js';
import type { RedisTarget } from './target.js';

/** The names of the libraries that any master has. */
export async function libraryNames(target: RedisTarget): Promise<readonly string[]> {
  const lists = (await target.callMasters('FUNCTION', 'LIST')) as readonly (readonly (readonly NodeReply[])[])[];
  return [...new Set(lists.flat().map(([, name]) => String(name)))];
}

/** Replaces all libraries of the target by those in `payload`, a reply to `FUNCTION DUMP`. */
export async function replaceLibraries(target: RedisTarget, payload: Buffer): Promise<void> {
  await target.callMasters('FUNCTION', 'RESTORE', payload, 'FLUSH');
}

/** As `replaceLibraries`, but keeps the libraries that the cluster never had. */
export async function mergeLibraries(target: RedisTarget, payload: Buffer, state: CopyState): Promise<void> {
  const names = namesIn(payload);
  // Deleted first, because a function may have moved to another library.
  for (const name of state.copiedLibraries.filter((copied) => !names.includes(copied))) {
    await target.callMasters('FUNCTION', 'DELETE', name).catch((error: unknown) => {
      if (!(error instanceof Refused && error.message.includes('Library not found'))) throw error;
    });
  }
  state.copiedLibraries = names;
  await target.callMasters('FUNCTION', 'RESTORE', payload, 'REPLACE');
}

function namesIn(payload: Buffer): readonly string[] {
  const codes = restoredLibraries(payload, Number.MAX_SAFE_INTEGER);
  if (typeof codes === 'string') throw new Refused(codes);
  return codes.map((code) => {
    const heading = parseLibraryShebang(code);
    if (typeof heading === 'string') throw new Refused(heading);
    return heading.name;
  });
}
