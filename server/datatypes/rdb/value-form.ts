/**
 * Identifies an RDB value's encoding. The version is needed because Redis and Valkey use some type bytes for different
 * types.
 */
export interface ValueForm {
  /** The RDB type byte. */
  readonly type: number;
  /** The RDB version of the file or payload. */
  readonly version: number;
}

/** The highest type byte that means the same in Redis and Valkey. */
export const SHARED_TYPES_MAX = 21;
const VALKEY_SINCE_VERSION = 80;

/** Whether the data was written by Valkey 9.0 or later. Earlier releases use the format of Redis 7.2. */
export function isValkey({ version }: Pick<ValueForm, 'version'>): boolean {
  return version >= VALKEY_SINCE_VERSION;
}
