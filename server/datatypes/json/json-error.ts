/** The message is the error reply. */
export class JsonError extends Error {}
