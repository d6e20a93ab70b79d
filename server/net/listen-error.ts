import { endpointText } from './endpoint.js';

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the address is in use',
  EADDRNOTAVAIL: 'this machine has no such address',
  EACCES: 'permission denied',
  ENOTFOUND: 'the name is unknown',
};

/** The node can't listen on an address. `message` names it and says why. */
export class ListenError extends Error {
  override readonly name = 'ListenError';

  static ofPath(error: unknown, path: string): ListenError {
    const reason = REASONS[codeOf(error)] ?? String(error);
    return new ListenError(`cannot listen on the Unix socket ${path}: ${reason}`, { cause: error });
  }

  /** Wraps a system error. `purpose` describes the port in the message, unless it is the client port. */
  static of(error: unknown, host: string, port: number, purpose = ''): ListenError {
    const reason = REASONS[codeOf(error)] ?? String(error);
    return new ListenError(`cannot listen on ${endpointText(host, port)}${purpose}: ${reason}`, { cause: error });
  }
}

/** Returns the `code` of a system error, or '' if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
