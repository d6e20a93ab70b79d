import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

/** Path of package.json. A relative path would differ between this module and the bundled program. */
export const PACKAGE_PATH = createRequire(import.meta.url).resolve('#package');

/** The version of this package, e.g. `1.0.0`. */
export function versionText(): string {
  const { version } = JSON.parse(readFileSync(PACKAGE_PATH, 'utf8')) as {
    version: string;
  };
  return version;
}
