/** Bad input, or a limit that was reached. The message is the whole error reply, as a binary string. */
export class SearchError extends Error {}

const QUOTED_BYTES_MAX = 128;

/** Shortens input for a message. */
export function excerpt(text: string): string {
  return text.slice(0, QUOTED_BYTES_MAX);
}

/** For a feature of RediSearch that Cartwheel lacks. */
export function unsupported(feature: string, advice?: string): SearchError {
  return new SearchError(`ERR ${feature} is not supported${advice === undefined ? '' : `: ${advice}`}`);
}

export function overLimit(subject: string, limit: number, unit: string): SearchError {
  return new SearchError(`ERR ${subject} is limited to ${limit} ${unit}`);
}

/** The index was dropped, replaced or given another database while a command used it. */
export class IndexChanged extends SearchError {
  constructor() {
    super('TRYAGAIN the index or its database has changed during the command');
  }
}
