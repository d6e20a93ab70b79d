/** Reads the systemd unit in scripts/deploy. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const DEPLOY_DIR: string = fileURLToPath(new URL('../../../scripts/deploy/', import.meta.url));
const unit = readFileSync(join(DEPLOY_DIR, 'cartwheel.service'), 'utf8');

/** Returns all values of a setting in the unit file. */
export function valuesOf(setting: string): string[] {
  return [...unit.matchAll(new RegExp(`^${setting}=(.*)$`, 'gm'))].map(([, value = '']) => value);
}
