/** Classifies client errors, and defines which kinds are acceptable during faults. */

export interface ErrorKind {
  readonly name: string;
  /** Matches the error message. */
  readonly pattern: RegExp;
  /** Why the error is acceptable, or undefined if it is a violation. */
  readonly allowed: string | undefined;
}

const ERROR_KINDS: readonly ErrorKind[] = [
  {
    name: 'not connected',
    pattern: /isn't writeable|max retries|Connection is closed|aborted due to connection close|ECONN|EPIPE/i,
    allowed: 'the node of this client was killed or stopped',
  },
  { name: 'no answer', pattern: /Command timed out/, allowed: 'the node of this client was frozen' },
  {
    name: 'NOREPLICAS',
    pattern: /^NOREPLICAS/,
    allowed: 'fewer than W nodes could be reached',
  },
  { name: 'INDOUBT', pattern: /^INDOUBT/, allowed: 'a node went down in the middle of a write' },
  { name: 'CLUSTERDOWN', pattern: /^CLUSTERDOWN/, allowed: 'fewer than R nodes could be reached' },
  { name: 'IOERR', pattern: /^IOERR/, allowed: 'the store of the node was made to fail, or the node was stopping' },
  { name: 'TRYAGAIN', pattern: /^TRYAGAIN/, allowed: 'a queue of the node was full' },
  { name: 'other', pattern: /^/, allowed: undefined },
];

export function errorKind(message: string): ErrorKind {
  const kind = ERROR_KINDS.find(({ pattern }) => pattern.test(message));
  if (kind === undefined) throw new Error('the last error kind must match every message');
  return kind;
}

/** Whether the reply says that the write has not taken effect, and never will. */
export function saysNothingWritten(message: string): boolean {
  return /nothing was written$/.test(message) || /isn't writeable/.test(message);
}
