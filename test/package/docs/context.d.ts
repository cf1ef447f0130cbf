// Globals that code snippets in the docs assume. docs.test.ts compiles each block together with this file.
/// <reference lib="esnext.temporal" />

/** The client from the README's first example. */
declare const danube: import("@danube-messaging/client").Danube;
/** Used in docs/administration.md. */
declare const admin: import("@danube-messaging/client/admin").Admin;
declare const producer: import("@danube-messaging/client").Producer;
/** The `send` of a producer whose schema accepts any value. */
declare const send: import("@danube-messaging/client").Producer<unknown>["send"];
/** The subscription in docs/consuming.md. */
declare const orders: import("@danube-messaging/client").Subscription;
declare function handle(message: import("@danube-messaging/client").Message): Promise<void>;
declare function insert(rows: readonly { id: string; order: unknown }[]): Promise<void>;
declare function isDatabaseDown(error: unknown): boolean;
declare function isRejectedRow(error: unknown): boolean;
/** The handler of server-sent events in docs/consuming.md. */
declare function chatEvents(request: Pick<Request, "method" | "signal">): Promise<Response>;
declare const brokers: string[];
declare const token: string;

interface Order {
  id: string;
  total: number;
}
declare const order: Order;
/** A JSON Schema. */
declare const orderSchema: object;

/** The package that docs/telemetry.md passes to openTelemetry(). */
declare const api: typeof import("@opentelemetry/api");

declare module "cloudflare:workers" {
  export const env: {
    DANUBE_URL: string;
    OWNERS: { get(key: string): Promise<string | null>; put(key: string, value: string): Promise<void> };
    PRICES: { getByName(name: string): { priceOf(sku: string): Promise<string> } };
  };
  export class DurableObject {
    protected readonly ctx: { id: { toString(): string }; abort(reason?: string): void };
  }
  export function waitUntil(promise: Promise<unknown>): void;
}

/** The parts of the Deno and Bun APIs that docs/functions.md uses. */
type FetchHandler = (request: Request) => Promise<Response>;
declare const Deno: {
  env: { get(name: string): string | undefined };
  serve(handler: FetchHandler): { shutdown(): Promise<void> };
};
declare const Bun: { serve(options: { idleTimeout?: number; fetch: FetchHandler }): { stop(): Promise<void> } };

/** The module that the Next.js route imports. */
declare module "*/danube" {
  export const feedback: import("@danube-messaging/client").LazyProducer;
}

/** The output of protoc-gen-es. */
declare module "*/invoice_pb.js" {
  export const InvoiceSchema: import("@bufbuild/protobuf/codegenv2").GenMessage<
    import("@bufbuild/protobuf").Message<"Invoice"> & { id: string }
  >;
}
