import type { ExecutionContext } from 'ava';

/** Captures stderr for the rest of the test. */
export function captureStderr(t: ExecutionContext): string[] {
  const stderr: string[] = [];
  const { write } = process.stderr;
  process.stderr.write = (text) => stderr.push(String(text)) > 0;
  t.teardown(() => {
    process.stderr.write = write;
  });
  return stderr;
}
