// Replaces @danube-messaging/client/avro in runtimes that forbid code generation. Like avsc, it calls `new Function`.

/** Throws the runtime's code generation error. */
export function avro(): never {
  new Function("return 1")();
  throw new Error("this runtime allows code generation; test it with avsc instead of this stub");
}
