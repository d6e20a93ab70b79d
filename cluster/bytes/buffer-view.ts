type ViewConstructor = new <M extends ArrayBufferLike>(memory: M, at: number, bytes: number) => Buffer<M>;

/**
 * HOT PATH. `new BufferView(memory, at, bytes)` does the same as `Buffer.from(memory, at, bytes)` in half the time. It
 * is the class from which Node itself makes Buffers.
 */
export const BufferView = (Buffer as unknown as { readonly [Symbol.species]: ViewConstructor })[Symbol.species];
