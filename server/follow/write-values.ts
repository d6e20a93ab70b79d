/** Writes values that were read from the source in the place of what is here. */
import { isPassing, patiently } from '../dump-files/patience.js';
import { foreignKind } from '../rdb/foreign-values.js';
import { unsealed } from '../rdb/payload.js';
import type { Target } from './target.js';
import type { ReadValue } from './value-reader.js';

const NOTHING = Buffer.alloc(0);

/** False: it is not known what was written, because a node has died. It may select another database on the connection for commands. */
export function writeValues(target: Target, values: readonly ReadValue[]): Promise<boolean> {
  return target.alone(() => write(target, values)).catch(() => false);
}

async function write(target: Target, values: readonly ReadValue[]): Promise<boolean> {
  const keys = await target.keys();
  // The file of another master may have an older value under way.
  await keys.end();
  const gone = new Map<number, Buffer[]>();
  for (const { key, payload, expiryMs } of values) {
    const isThere = payload !== undefined && (expiryMs === 0 || expiryMs > Date.now());
    const { bytes, version } = (isThere && unsealed(payload)) || { bytes: NOTHING, version: 0 };
    // There are no values of modules here.
    if (bytes.length === 0 || foreignKind({ type: bytes[0], version }) !== undefined) {
      gone.set(key.db, [...(gone.get(key.db) ?? []), key.name]);
    } else {
      await keys.take({ kind: 'key', ...key, type: bytes[0], value: bytes.subarray(1), version, expiryMs });
    }
  }
  await keys.end();
  const client = await target.client();
  for (const [db, names] of gone) {
    const reply = await patiently(
      async () => (await Promise.all([client.ask('SELECT', `${db}`), client.ask('DEL', ...names)]))[1],
    );
    if (reply instanceof Error && isPassing(reply)) return false;
  }
  return true;
}
