/** Bad input, or a limit that was reached. The message is the whole error reply, as a binary string. */
export class SearchError extends Error {}
