/** The message is the error reply. */
export class JsonError extends Error {}

/** Some commands treat a path that they cannot parse as one without matches. */
export class InvalidPath extends JsonError {}
