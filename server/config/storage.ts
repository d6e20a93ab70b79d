/** What `storage memory` means for the other options. */
import type { Config } from './config.js';

/** The directory in which the node may keep files of its own. A memory node has none. */
export function dataDirOf({ storage, dir }: Config): string | undefined {
  return storage === 'memory' ? undefined : dir;
}

/** Returns the reason if an option promises durability that the engine cannot give. */
export function storageError(config: Config): string | undefined {
  const option = config.storage === 'memory' ? durableOption(config) : undefined;
  return option && `${option} needs a disk, but 'storage memory' loses its data when the node stops`;
}

function durableOption({ foreign, keyspaces, linkSecretFile }: Config): string | undefined {
  if (foreign.appendonly === 'yes') return "'appendonly yes'";
  if (foreign.save) return `'save ${foreign.save}'`;
  if (linkSecretFile !== '') return "a link between sites ('link-secret-file')";
  for (const { prefix, strict, durability } of keyspaces) {
    const where = prefix === '' ? '' : ` in keyspace '${prefix}'`;
    if (strict) return `'strict yes'${where}`;
    if (durability.startsWith('fsync')) return `'durability ${durability}'${where}`;
  }
  return undefined;
}
