/** Key specs of the scripting commands, whose keys follow `numkeys`. */
const FIRST_KEY = 3;

export const SCRIPT_KEYS = {
  first: FIRST_KEY,
  last: -1,
  step: 1,
  countAt: 2,
  flags: ['RW', 'access', 'update'],
} as const;
export const READ_KEYS = { ...SCRIPT_KEYS, flags: ['RO', 'access'] } as const;
export const KEY_USAGE_NOTE = 'We cannot tell how the keys will be used so we assume the worst';
