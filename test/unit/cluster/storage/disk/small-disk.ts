/** A disk of a few MiB, which a test can fill. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';

/** Mounts a tmpfs until the test ends and returns its path. Requires root, as in CI. */
export function smallDisk(t: ExecutionContext, mebibytes: number): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-disk-'));
  execFileSync('/bin/mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'cartwheel', dir]);
  t.teardown(() => {
    execFileSync('/bin/umount', [dir]);
    rmSync(dir, { recursive: true });
  });
  return dir;
}
