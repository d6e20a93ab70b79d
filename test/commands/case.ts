/**
 * One step of a case: a command line (see `request.ts`), or
 * - `raw`: raw bytes, one per character, holding any number of requests;
 * - `last`: a command line (`rawLast`: raw bytes) after which the server closes the connection;
 * - `until`: a command that is repeated until it returns `reply`, e.g. to wait for an expiry.
 */
export type Step =
  | string
  | { readonly raw: string }
  | { readonly rawLast: string }
  | { readonly last: string }
  | { readonly until: string; readonly reply: string };

/** The steps run on one new connection. None of the keys in `CASE_KEYS` exists at the start. */
export type Case = readonly Step[];

export interface CaseFamily {
  readonly name: string;
  readonly cases: readonly Case[];
}

/** All keys that the cases use in database 0, quoted as in a command line. */
export const CASE_KEYS: readonly string[] = ['k', 'k2', 'k3', '{t}a', '{t}b', '""', '"\\x00\\xff\\r\\n"'];

/** Numeric arguments: valid, malformed, and near the 64-bit limits. */
export const NUMBERS: readonly string[] = [
  '0',
  '1',
  '-1',
  '+1',
  '01',
  '-0',
  '-01',
  '" 1"',
  '"1 "',
  '1.0',
  '1e3',
  '""',
  'abc',
  '0x10',
  '"\\x00"',
  '"1\\x00"',
  '2147483648',
  '4102444800',
  '4102444800000',
  '9223372036854775',
  '9223372036854776',
  '-9223372036854775',
  '-9223372036854776',
  '9223372036854775807',
  '9223372036854775808',
  '-9223372036854775808',
  '-9223372036854775809',
  '99999999999999999999',
  '999999999999999999999999999',
  '9007199254740991',
  '9007199254740992',
  '9007199254740993',
];

/**
 * Returns numeric arguments for an expiry option or command, except those that would expire the key in the middle of a
 * case, or between recording and replay (2^31 seconds is in 2038).
 */
export function numbersFor(expiry: string): readonly string[] {
  const unstable = expiry.endsWith('AT') ? '2147483648' : '1';
  return NUMBERS.filter((number) => number !== unstable);
}
