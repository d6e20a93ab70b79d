import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

/** Launches headless Chromium from the PATH. DNS resolution is disabled, so that it only talks to this machine. */
export function openBrowser(): Promise<Browser> {
  const paths = (process.env.PATH ?? '').split(delimiter).map((dir) => join(dir, 'chromium'));
  const executablePath = paths.find((path) => existsSync(path));
  if (executablePath === undefined) throw new Error('chromium is not on the PATH (Debian: apt-get install chromium)');
  // Tests use *.test host names to simulate third-party sites.
  const resolverRules = '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
  return chromium.launch({
    executablePath,
    args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', resolverRules],
  });
}
