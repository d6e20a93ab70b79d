/** Declares the WebAssembly APIs used here, which Node provides but its type definitions omit. */
declare namespace WebAssembly {
  type ImportValue = (...args: number[]) => number | undefined;
  type ModuleImports = Record<string, ImportValue>;

  class RuntimeError extends Error {}

  class Module {
    constructor(bytes: Uint8Array);
    static imports(module: Module): { readonly module: string; readonly name: string }[];
  }

  class Instance {
    constructor(module: Module, imports: Readonly<Record<string, ModuleImports>>);
    readonly exports: Readonly<Record<string, unknown>>;
  }

  interface Memory {
    readonly buffer: ArrayBuffer;
    grow(pages: number): number;
  }

  interface Table {
    grow(delta: number): number;
    get(index: number): (...args: number[]) => unknown;
    set(index: number, value: unknown): void;
  }
}
