/** A disk of a few MiB, which a test can fill. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';

/** Gives its folder; it goes with the test. Only root may mount it, as it does in CI. */
export function smallDisk(t: ExecutionContext, mebibytes: number): string {
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-disk-'));
  execFileSync('/bin/mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'cartwheel', folder]);
  t.teardown(() => {
    execFileSync('/bin/umount', [folder]);
    rmSync(folder, { recursive: true });
  });
  return folder;
}
