// biome-ignore-all lint/suspicious/noEmptyInterface: these merge with the real declarations
// biome-ignore-all lint/suspicious/noExplicitAny: type parameters must match the real declarations
// biome-ignore-all lint/correctness/noUnusedVariables: type parameters must match the real declarations
/// <reference lib="esnext.disposable" />

// Empty fallbacks for globals that the built declarations use and that a project's `lib` and `types` may lack.
// Not published to JSR, which rejects global declarations and whose users already have these types.
interface AbortSignal {}
interface Headers {}
interface WritableStream<W = any> {}
interface ReadableStream<R = any> {}
