/** Reads the systemd units in scripts/deploy. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const DEPLOY_DIR: string = fileURLToPath(new URL('../../../scripts/deploy/', import.meta.url));

/** Returns all values of a setting in a unit file. */
export function valuesOf(setting: string, file = 'cartwheel.service'): string[] {
  const unit = readFileSync(join(DEPLOY_DIR, file), 'utf8');
  return [...unit.matchAll(new RegExp(`^${setting}=(.*)$`, 'gm'))].map(([, value = '']) => value);
}
