// For tsc, which ignores the directive that gives Deno these types. JSR rejects imports of ambient declarations.
declare module "cloudflare:sockets" {
  export type Socket = import("./workerd-sockets.d.ts").Socket;
  export const connect: typeof import("./workerd-sockets.d.ts").connect;
}
