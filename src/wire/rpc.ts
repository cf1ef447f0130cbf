import type { MessageType } from "./message.ts";

/** Describes a gRPC method. `gen/` contains a descriptor for each method in `proto/`. */
export interface RpcMethod<I = unknown, O = unknown> {
  /** Method name, such as `SendMessage`. */
  readonly name: string;
  /** Request path, as `/package.Service/Method`. */
  readonly path: string;
  readonly input: MessageType<I>;
  readonly output: MessageType<O>;
}

export function rpcMethod<I, O>(
  service: string,
  name: string,
  input: MessageType<I>,
  output: MessageType<O>,
): RpcMethod<I, O> {
  return { name, path: `/${service}/${name}`, input, output };
}

/** Makes a unary call to one broker. */
export type RpcInvoker = <I, O>(rpc: RpcMethod<I, O>, request: Partial<I>) => Promise<O>;
