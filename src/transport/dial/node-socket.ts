import { connect as connectTcp, isIP, type OnReadOpts, type Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { CallFailure } from "../call-failure.ts";
import type { DialOptions, TlsOptions } from "../transport-options.ts";
import { checkTls } from "./check-tls.ts";
import { currentTls, defaultPatienceMs, tlsFailure } from "./current-tls.ts";
import { endpointOf } from "./endpoint.ts";
import { thrownByRuntime } from "./failure.ts";
import { readProxy } from "./http-proxy.ts";
import { openTunnel } from "./node-tunnel.ts";
import { readPems } from "./pem.ts";

/** Throws `TypeError` for settings that no connection can be made with. What functions give is looked at when they are asked. */
export function checkDialOptions({ tls, proxy }: DialOptions): void {
  if (proxy !== undefined) {
    readProxy(proxy);
  }
  if (tls !== undefined && typeof tls !== "function") {
    checkTls(tls);
    const { ca, cert, key, passphrase } = tls;
    readPems({
      ca: plain(ca),
      cert: plain(cert),
      key: typeof passphrase === "function" ? undefined : plain(key),
      passphrase: plain(passphrase),
    });
  }
}

function plain<T>(setting: T): Exclude<T, (...all: never) => unknown> | undefined {
  return typeof setting === "function" ? undefined : (setting as Exclude<T, (...all: never) => unknown>);
}

export interface Opening {
  /** Where what comes goes, instead of "data" events. Not from behind a proxy. */
  onread?: OnReadOpts;
  /** The caller has given it up. */
  signal: AbortSignal;
  /** Gets each socket that keeps the process alive, as soon as there is one: below a proxy's TLS there is another. */
  onSocket?(socket: Socket): void;
  /** Gets the socket to the broker, before anything happens to it. */
  take(socket: Socket): void;
}

/**
 * Opens a socket to a broker's URL, with TLS where it says so, and through the proxy where there is one. Rejects with a
 * {@link CallFailure} where it comes to none; what becomes of one is told by its events.
 */
export async function openSocket(url: string, options: DialOptions, opening: Opening): Promise<void> {
  const { host, port, authority, secure } = endpointOf(url);
  const { onread, signal, take, onSocket = () => {} } = opening;
  const { proxy, patienceMs = defaultPatienceMs } = options;
  const tls = secure ? tlsOptions(url, host, await currentTls(url, options, signal)) : undefined;
  // Loading it is a noticeable part of the start of a script that does not need it.
  const nodeTls = tls && (await import("node:tls"));
  const tunnel =
    proxy === undefined ? undefined : await openTunnel(readProxy(proxy), authority, { patienceMs, signal, onSocket });
  if (signal.aborted) {
    tunnel?.destroy();
    throw new CallFailure("aborted", `the connection to ${url} was given up`);
  }
  let socket: Socket | undefined;
  try {
    const target = { host, port, ...(tunnel ? { socket: tunnel } : onread && { onread }) };
    socket = nodeTls ? nodeTls.connect({ ...target, ...tls }) : (tunnel ?? connectTcp(target));
    if (!tunnel) {
      refuseItself(socket);
    } else if (tls) {
      socket.once("close", () => tunnel.destroy());
    }
    onSocket(socket);
    take(socket);
  } catch (reason) {
    socket?.destroy();
    tunnel?.destroy();
    throw thrownByRuntime(url, reason);
  }
}

function tlsOptions(url: string, host: string, tls: TlsOptions = {}): ConnectionOptions {
  // An address is no server name (RFC 6066), though certificates may bear it.
  const servername = tls.serverName ?? (isIP(host) ? undefined : host);
  try {
    return {
      ALPNProtocols: ["h2"],
      // Said, so that NODE_TLS_REJECT_UNAUTHORIZED does not take it away from a client whose program has not set it.
      rejectUnauthorized: true,
      ...readPems(tls),
      ...(servername !== undefined && { servername }),
    };
  } catch (reason) {
    throw tlsFailure(url, reason);
  }
}

/**
 * Ends a TCP connection that has come to itself. Where no program listens on a port, systems may choose the same one for the near end, and then both ends
 * are one: it happens to clients that dial a dead broker again and again, if its port is one of those for outgoing connections, as containers' often are.
 */
export function refuseItself(socket: Socket): void {
  socket.once("connect", () => {
    const { localPort, remotePort, localAddress, remoteAddress } = socket;
    if (localPort !== undefined && localPort === remotePort && localAddress === remoteAddress) {
      const message = `connect ECONNREFUSED ${remoteAddress}:${remotePort}`;
      socket.destroy(Object.assign(new Error(message), { code: "ECONNREFUSED" }));
    }
  });
}
