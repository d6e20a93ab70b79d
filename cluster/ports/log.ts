/** The structured fields that accompany a log message. */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * Builds the fields of an audit log line, written for each membership change and rejection. `who` is the affected
 * node's id ('unknown' if it has not identified itself), `from` is the source address, and `what` is one of a few fixed
 * event names.
 */
export function audit(who: string | undefined, from: string, what: string): LogFields {
  return { audit: true, who: who ?? 'unknown', from, what };
}

/** The operator's log. Never called for requests that succeed. */
export interface Log {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
}
