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

  /** What the system says against an address. `use`: what the port is for, if not for clients. */
  static of(error: unknown, host: string, port: number, use = ''): ListenError {
    const reason = REASONS[codeOf(error)] ?? String(error);
    return new ListenError(`cannot listen on ${endpointText(host, port)}${use}: ${reason}`, { cause: error });
  }
}

/** The code of an error of the system. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
