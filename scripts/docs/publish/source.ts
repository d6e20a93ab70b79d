/** Identifies the code that is measured. */
import { execFileSync } from 'node:child_process';

/** Publishing changes only pages and charts, so they do not count as code. */
const CODE = ['--', '.', ':!*.md', ':!*.svg'];
const COMMIT_CHARS = 8;

export interface Source {
  /** The last commit that changed code. */
  readonly commit: string;
  readonly isDirty: boolean;
}

export function sourceOf(root: string): Source {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
  return {
    commit: git('log', '-1', '--format=%H', ...CODE).slice(0, COMMIT_CHARS),
    isDirty: git('status', '--porcelain', ...CODE) !== '',
  };
}
