const INVALID_NAME = 'ERR Client names cannot contain spaces, newlines or special characters.';
/** Bounds the memory used by `CLIENT LIST` and the length of client descriptions in logs. Redis has no such limit. */
const NAME_BYTES_MAX = 4096;

/** Whether `text` is safe to print as a `CLIENT LIST` field: only the characters `!` to `~`, or empty. */
export function isPrintableWord(text: string): boolean {
  return text.length <= NAME_BYTES_MAX && /^[!-~]*$/.test(text);
}

/** Returns an error if `name` is not a valid client name. */
export function clientNameError(name: string): string | undefined {
  if (name.length > NAME_BYTES_MAX) return `ERR Client names are at most ${NAME_BYTES_MAX} bytes long.`;
  return isPrintableWord(name) ? undefined : INVALID_NAME;
}
