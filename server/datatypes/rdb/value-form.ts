/** Redis and Valkey have gone apart: the same byte stands for one type of values in files of one, and for another in those of the other. */
export interface ValueForm {
  /** The byte that stands before the value, or before its key. */
  readonly type: number;
  /** That of the file or the payload. */
  readonly version: number;
}

/** Higher ones mean something else to Valkey than to Redis. */
export const SHARED_TYPES_MAX = 21;
const VALKEY_SINCE_VERSION = 80;

/** Whether Valkey has written this, from 9.0 on. Earlier ones write as Redis 7.2 does. */
export function isOfValkey({ version }: Pick<ValueForm, 'version'>): boolean {
  return version >= VALKEY_SINCE_VERSION;
}
