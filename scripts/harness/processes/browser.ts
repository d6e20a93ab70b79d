import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

/** Starts the Chromium that is on the PATH, without a window. It finds no host by its name, so it talks only to this machine. */
export function openBrowser(): Promise<Browser> {
  const paths = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, 'chromium'));
  const executablePath = paths.find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error('chromium is not on the PATH (Debian: apt-get install chromium)');
  // Names that end in .test stand for other sites, in tests.
  const names = '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', names] });
}
