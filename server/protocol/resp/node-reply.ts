/** A parsed RESP2 reply, with strings as buffers and an error reply as an `Error`. */
export type NodeReply = Buffer | number | null | Error | readonly NodeReply[];
