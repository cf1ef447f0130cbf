import {
  create,
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { BrokerAdmin, type BrokerInfo, EmptySchema } from "../../gen/danube_admin/danube_admin_pb.ts";
import { createCredentials, toTokenProvider } from "../cluster/auth/credentials.ts";
import { isTokenFailure } from "../cluster/auth/token-failure.ts";
import { createBrokerClient } from "../cluster/connections/broker-client.ts";
import { directTarget, type Target } from "../cluster/connections/connection-pool.ts";
import { upgradeAdvice } from "../cluster/connections/old-brokers.ts";
import { type AdvertisedAddress, createAddressResolver } from "../cluster/routing/address-resolver.ts";
import { closedError, DanubeError } from "../errors.ts";
import { createEventLog } from "../events.ts";
import { unlessAborted } from "../lib/abort.ts";
import { exponentialBackoff } from "../lib/backoff.ts";
import { withDetails } from "../lib/error-details.ts";
import { now } from "../lib/time.ts";
import { waitFor } from "../lib/timeout.ts";
import { createSweeper, sleep } from "../lib/timers.ts";
import type { CreateTransport } from "../transport/broker-transport.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import type { RpcInvoker, RpcMethod } from "../wire/rpc.ts";
import { classifyAdminError, hasErrorCode } from "./errors.ts";
import type { ResolvedAdminOptions } from "./options.ts";

/** Sends requests to the admin API. Calls reject with a `DanubeError`, and follow no redirect; see owners.ts. */
export interface AdminCalls {
  /** Makes a unary call. `resource` is the name of the affected resource, for use in error messages. */
  call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    resource: string,
  ): Promise<MessageShape<O>>;
  /**
   * Returns a function that makes unary calls with the client's `RpcMethod` descriptors.
   *
   * @param target The broker to call. Default: a configured one.
   */
  createInvoker(resource: string, target?: Target): RpcInvoker;
  /** Returns the broker that calls go to by default. */
  selectTarget(): Promise<Target>;
  /** Returns the target for an address from a lookup. `source` has advertised it, and defaults to a configured broker. */
  targetOf(address: AdvertisedAddress, resource: string, source?: Target): Target;
  /** Returns the target for the listen address that `source` has specified in a redirect. */
  redirectTargetOf(address: string, resource: string, source: Target): Target;
  close(): Promise<void>;
}

/** Interval between checks for idle connections, in milliseconds. */
const sweepIntervalMs = 60_000;

export function createAdminCalls(options: ResolvedAdminOptions, createTransport: CreateTransport): AdminCalls {
  const { urls, tls, proxy, token, allowInsecure, mapBrokerUrl, timeoutMs } = options;
  const closing = new AbortController();
  const sweeper = createSweeper(sweepIntervalMs);
  const credentials = createCredentials(token === undefined ? undefined : toTokenProvider(token), {
    allowInsecure,
    attemptTimeoutMs: timeoutMs,
    closed: closing.signal,
  });
  const brokers = createBrokerClient({
    createTransport,
    transportOptions: { tls, proxy, dialTimeoutMs: timeoutMs / 2 },
    credentials,
    // Discard events, because every failure is already reported as a rejected call.
    events: createEventLog(() => {}),
    sweeper,
    maxUnresponsiveMs: timeoutMs,
  });
  const addresses = createAddressResolver({
    seeds: urls,
    secure: urls.some((url) => url.startsWith("https:")),
    allowInsecure,
    gateway: false,
    mapBrokerUrl,
  });
  /** The URL that calls start at, selected on first use. */
  let selectedUrl: Promise<string> | undefined;
  /** The cluster's brokers as last listed. They are tried if no configured URL responds. */
  let members: readonly BrokerInfo[] = [];

  async function call<I, O>(rpc: RpcMethod<I, O>, request: I, resource: string, target: Target): Promise<O> {
    const { signal } = closing;
    try {
      const limits = { timeoutMs, signal, mayCreateTopic: rpc.name === "CreateTopic" };
      const attempt = () => brokers.unary(target, rpc, request, limits);
      return await unlessAborted(retryTokenFailures(attempt, timeoutMs, signal), signal);
    } catch (reason) {
      throw signal.aborted ? closedError("the admin client") : classifyAdminError(rpc.name, reason, resource).error;
    }
  }

  async function listBrokers(url: string): Promise<BrokerInfo[]> {
    const rpc = toRpcMethod(BrokerAdmin.method.listBrokers);
    return (await call(rpc, create(EmptySchema), "the cluster", directTarget(url))).brokers;
  }

  /**
   * Returns the first configured URL that serves the admin API. The probe is a read-only request, because retrying a
   * write on several URLs could apply the write to the wrong cluster.
   */
  async function selectUrl(): Promise<string> {
    const failures: unknown[] = [];
    for (const url of urls) {
      try {
        members = await listBrokers(url);
        return url;
      } catch (error) {
        // The token may still allow other calls.
        if (hasErrorCode(error, "PERMISSION_DENIED")) {
          return url;
        }
        // The other URLs need the same token.
        if (isTokenFailure(error)) {
          throw error;
        }
        failures.push(hasErrorCode(error, "UNSUPPORTED") ? noAdminApiError(url, error) : error);
      }
    }
    return Promise.any(members.map(confirmMember)).catch(() => Promise.reject(failures[0]));
  }

  /** Returns a listed broker's URL if it still belongs to the cluster. Its address may have been reused. */
  async function confirmMember({ brokerId, brokerAddr }: BrokerInfo): Promise<string> {
    const { url } = resolveDirect(brokerAddr, "the cluster");
    const listed = await listBrokers(url);
    if (!listed.some((broker) => broker.brokerId === brokerId)) {
      throw new Error(`${url} belongs to another cluster`);
    }
    members = listed;
    return url;
  }

  function getUrl(): Promise<string> {
    if (!selectedUrl) {
      selectedUrl = selectUrl();
      selectedUrl.catch(() => (selectedUrl = undefined));
    }
    return selectedUrl;
  }

  const selectTarget = async (): Promise<Target> => directTarget(await getUrl());

  function createInvoker(resource: string, target?: Target): RpcInvoker {
    return async (rpc, request) =>
      call(rpc, request, resource, target ?? (await selectTarget())).catch((error: DanubeError) => {
        // The broker may be down, so the next call selects one again.
        if (!isStatusFailure(error.cause)) {
          selectedUrl = undefined;
        }
        throw error;
      });
  }

  function resolve(address: AdvertisedAddress, resource: string, source = directTarget(urls[0] as string)): Target {
    try {
      return addresses.targetOf(address, "redirect", source);
    } catch (reason) {
      throw classifyAdminError("Routing", reason, resource).error;
    }
  }

  function resolveDirect(address: string, resource: string, source?: Target): Target {
    // Brokers report the scheme of their client port. Without it, the address gets that of its source, so TLS is
    // never downgraded.
    return resolve({ connectUrl: withoutScheme(address), brokerUrl: "", proxy: false }, resource, source);
  }

  function targetOf(address: AdvertisedAddress, resource: string, source?: Target): Target {
    // A proxy may block the admin API, so a client that was pointed past it stays on the brokers' own addresses.
    const bypassesProxy = [address.brokerUrl, ...members.map(({ brokerAddr }) => brokerAddr)].some(isConfigured);
    if (address.proxy && bypassesProxy) {
      return resolveDirect(address.brokerUrl, resource, source);
    }
    // A proxy may use TLS even if the source does not, so only a plaintext scheme gives way to that of the source.
    return resolve({ ...address, connectUrl: address.connectUrl.replace(/^http:\/\//, "") }, resource, source);
  }

  function isConfigured(address: string): boolean {
    return urls.some((url) => withoutScheme(url) === withoutScheme(address));
  }

  return {
    createInvoker,
    selectTarget,
    targetOf,
    redirectTargetOf: resolveDirect,
    call: (method, request, resource) => createInvoker(resource)(toRpcMethod(method), create(method.input, request)),
    async close() {
      // A token function may have to store a rotated refresh token before the process exits.
      const renewal = credentials.pendingRenewal();
      if (renewal) {
        await waitFor(renewal, timeoutMs);
      }
      closing.abort();
      await brokers.finishCreations();
      brokers.close();
      sweeper.close();
    },
  };
}

function withoutScheme(address: string): string {
  return address.replace(/^\w+:\/\//, "");
}

function noAdminApiError(url: string, { cause }: DanubeError): DanubeError {
  const message = `${url} does not serve the admin API; if it is a proxy, set "url" to a broker; otherwise, ${upgradeAdvice}`;
  return withDetails(new DanubeError("UNSUPPORTED", message, { cause }), { options: ["url"] });
}

function toRpcMethod<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
): RpcMethod<MessageShape<I>, MessageShape<O>> {
  const { name, parent, input, output } = method;
  return {
    name,
    path: `/${parent.typeName}/${name}`,
    input: {
      encode: (message) => toBinary(input, message as MessageShape<I>),
      decode: (bytes) => fromBinary(input, bytes),
    },
    output: {
      encode: (message) => toBinary(output, message as MessageShape<O>),
      decode: (bytes) => fromBinary(output, bytes),
    },
  };
}

/**
 * Repeats an admin request while the token function fails, for up to `timeoutMs`. No other failure is retried, because
 * the request may have been applied.
 */
async function retryTokenFailures<T>(attempt: () => Promise<T>, timeoutMs: number, signal: AbortSignal): Promise<T> {
  const backoff = exponentialBackoff({ maxMs: 500 });
  const deadline = now() + timeoutMs;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (reason) {
      if (!isTokenFailure(reason)) {
        throw reason;
      }
      await sleep(Math.max(0, Math.min(backoff(failures), Math.ceil(deadline - now()))), signal);
      if (now() >= deadline || signal.aborted) {
        throw reason;
      }
    }
  }
}
