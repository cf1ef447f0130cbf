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
import { type BrokerClient, createBrokerClient } from "../cluster/connections/broker-client.ts";
import { directTarget } from "../cluster/connections/connection-pool.ts";
import { createAddressResolver } from "../cluster/routing/address-resolver.ts";
import { closedError, type DanubeError } from "../errors.ts";
import { createEventLog } from "../events.ts";
import { unlessAborted } from "../lib/abort.ts";
import { exponentialBackoff } from "../lib/backoff.ts";
import { now } from "../lib/time.ts";
import { waitFor } from "../lib/timeout.ts";
import { createSweeper, sleep } from "../lib/timers.ts";
import type { CreateTransport } from "../transport/broker-transport.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { Unimplemented } from "../wire/code.ts";
import type { RpcInvoker, RpcMethod } from "../wire/rpc.ts";
import { adminAddressOf } from "./admin-address.ts";
import { classifyAdminError, hasErrorCode, redirectOf } from "./errors.ts";
import { findLegacyAdminUrl } from "./legacy-port.ts";
import type { ResolvedAdminOptions } from "./options.ts";

/** Reaches a broker's client port with the admin client's settings. Calls reject with a `CallFailure`. */
export interface ClientApi {
  readonly brokers: BrokerClient;
  readonly attemptTimeoutMs: number;
  /** Aborts when the admin client closes. */
  readonly closed: AbortSignal;
}

/** Calls one broker with `invoke`, which follows no redirect. */
type Attempt<T> = (invoke: RpcInvoker, broker: { url: string; isRedirected: boolean }) => Promise<T>;

/** Sends requests to the admin API. Calls reject with a `DanubeError`. */
export interface AdminCalls {
  /**
   * Makes a unary call to the admin API.
   *
   * @param resource The name of the affected resource, for use in error messages.
   * @param url The admin URL to call. Defaults to the discovered admin URL.
   * @param signal Cancels the call.
   */
  call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    resource: string,
    url?: string,
    signal?: AbortSignal,
  ): Promise<MessageShape<O>>;
  /** Returns a function that makes unary calls with the client's `RpcMethod` descriptors. */
  createInvoker(resource: string, url?: string, signal?: AbortSignal): RpcInvoker;
  /**
   * Runs `attempt` against the broker at `url`, and again at each broker that a rejected call redirects to. `call` and
   * `createInvoker` do this for a single request.
   */
  followRedirects<T>(resource: string, url: string | undefined, attempt: Attempt<T>, signal?: AbortSignal): Promise<T>;
  /** Resolves an address that a broker advertises to the URL to connect to. */
  resolveUrl(address: string): Promise<string>;
  /** Whether a broker responds at its advertised admin address. Unlike a call, a failure keeps the discovered URL. */
  isReachable(broker: BrokerInfo, signal: AbortSignal): Promise<boolean>;
  readonly clientApi: ClientApi;
  close(): Promise<void>;
}

/** Interval between checks for idle connections, in milliseconds. */
const sweepIntervalMs = 60_000;
/** One is enough unless the topic is moving. More could be a cycle of brokers that disagree. */
const maxRedirects = 3;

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
  const seeds = urls.flat();
  const addresses = createAddressResolver({
    seeds,
    secure: seeds.some((url) => url.startsWith("https:")),
    allowInsecure,
    gateway: false,
    mapBrokerUrl,
  });
  const urlGroups = urls.map((candidates) => [...candidates]);
  /** The admin URL, discovered on first use. */
  let discoveredUrl: Promise<string> | undefined;
  /** The cluster's brokers as last listed. They are tried if no configured URL responds. */
  let members: readonly BrokerInfo[] = [];

  async function call<I, O>(
    rpc: RpcMethod<I, O>,
    request: I,
    resource: string,
    url: string,
    signal = closing.signal,
  ): Promise<O> {
    try {
      const limits = { timeoutMs, signal, mayCreateTopic: rpc.name === "CreateTopic" };
      const attempt = () => brokers.unary(directTarget(url), rpc, request, limits);
      return await unlessAborted(retryTokenFailures(attempt, timeoutMs, signal), closing.signal);
    } catch (reason) {
      throw closing.signal.aborted
        ? closedError("the admin client")
        : classifyAdminError(rpc.name, reason, resource).error;
    }
  }

  const listBrokers = async (url: string, signal?: AbortSignal) =>
    (await call(toRpcMethod(BrokerAdmin.method.listBrokers), create(EmptySchema), "the cluster", url, signal)).brokers;

  async function probeAdminUrl(url: string): Promise<string> {
    try {
      members = await listBrokers(url);
    } catch (error) {
      if (hasErrorCode(error, "UNSUPPORTED")) {
        const legacyUrl = await findLegacyAdminUrl(url, { listBrokers, mapBrokerUrl });
        members = await listBrokers(legacyUrl).catch(() => members);
        return legacyUrl;
      }
      // PERMISSION_DENIED proves that this is the admin API, and the token may still allow other calls.
      if (!hasErrorCode(error, "PERMISSION_DENIED")) {
        throw error;
      }
    }
    return url;
  }

  /**
   * Tries the configured URLs in order and returns the first admin API URL found. The probe is a read-only request,
   * because retrying a write on several URLs could apply the write to the wrong cluster.
   */
  async function discoverAdminUrl(): Promise<string> {
    const failures: unknown[] = [];
    for (const candidates of urlGroups) {
      for (const url of candidates) {
        try {
          const adminUrl = await probeAdminUrl(url);
          // Drop the other candidate URLs of this host, which may belong to another cluster.
          candidates.splice(0, candidates.length, url);
          return adminUrl;
        } catch (error) {
          if (isTokenFailure(error)) {
            // The other URLs need the same token.
            throw error;
          }
          failures.push(error);
        }
      }
    }
    return findMemberUrl().catch(() => Promise.reject(failures[0]));
  }

  /** Returns the admin URL of any broker that still belongs to the cluster. Its address may have been reused. */
  function findMemberUrl(): Promise<string> {
    const knownIds = new Set(members.map(({ brokerId }) => brokerId));
    return Promise.any(
      members.map(async (member) => {
        const url = resolve(adminAddressOf(member), seeds[0] as string);
        const listedBrokers = await listBrokers(url);
        if (!listedBrokers.some(({ brokerId }) => knownIds.has(brokerId))) {
          throw new Error(`${url} belongs to another cluster`);
        }
        members = listedBrokers;
        return url;
      }),
    );
  }

  /** Resolves an address that the broker at `sourceUrl` has advertised. */
  function resolve(address: string, sourceUrl: string): string {
    const advertised = { connectUrl: address, brokerUrl: "", proxy: false };
    return addresses.targetOf(advertised, "redirect", directTarget(sourceUrl)).url;
  }

  function getAdminUrl(): Promise<string> {
    if (!discoveredUrl) {
      discoveredUrl = discoverAdminUrl();
      discoveredUrl.catch(resetAdminUrl);
    }
    return discoveredUrl;
  }

  function resetAdminUrl(): void {
    discoveredUrl = undefined;
  }

  function createDirectInvoker(resource: string, url: string, signal: AbortSignal | undefined): RpcInvoker {
    return (rpc, request) =>
      call(rpc, request, resource, url, signal).catch((error: DanubeError) => {
        // Rediscover the admin URL on the next call, because the broker may have been replaced or upgraded.
        if (!signal?.aborted && !isBrokerResponse(error)) {
          resetAdminUrl();
        }
        throw error;
      });
  }

  /** Like `resolve`, but throws a `DanubeError`. */
  function resolveForCall(address: string, sourceUrl: string, resource: string): string {
    try {
      return resolve(address, sourceUrl);
    } catch (reason) {
      throw classifyAdminError("Routing", reason, resource).error;
    }
  }

  const followRedirects: AdminCalls["followRedirects"] = async (resource, firstUrl, attempt, signal) => {
    let url = firstUrl ?? (await getAdminUrl());
    for (let redirects = 0; ; redirects++) {
      try {
        return await attempt(createDirectInvoker(resource, url, signal), { url, isRedirected: redirects > 0 });
      } catch (error) {
        const adminAddr = redirectOf(error);
        if (adminAddr === undefined || redirects === maxRedirects) {
          throw error;
        }
        // Without its scheme, the address gets that of the redirecting broker, so TLS is never downgraded.
        url = resolveForCall(adminAddressOf({ adminAddr, brokerAddr: url }), url, resource);
      }
    }
  };

  const createInvoker: AdminCalls["createInvoker"] = (resource, url, signal) => (rpc, request) =>
    followRedirects(resource, url, (invoke) => invoke(rpc, request), signal);

  return {
    followRedirects,
    createInvoker,
    call: (method, request, resource, url, signal) =>
      createInvoker(resource, url, signal)(toRpcMethod(method), create(method.input, request)),
    clientApi: { brokers, attemptTimeoutMs: timeoutMs, closed: closing.signal },
    async isReachable(broker, signal) {
      try {
        await listBrokers(resolve(adminAddressOf(broker), await getAdminUrl()), signal);
        return true;
      } catch {
        return false;
      }
    },
    resolveUrl: async (address) => resolveForCall(address, await getAdminUrl(), "the cluster"),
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

/** Returns a view of `calls` whose requests `signal` cancels. */
export function withSignal(calls: AdminCalls, signal: AbortSignal): AdminCalls {
  return {
    ...calls,
    call: (method, request, resource, url) => calls.call(method, request, resource, url, signal),
    createInvoker: (resource, url) => calls.createInvoker(resource, url, signal),
    followRedirects: (resource, url, attempt) => calls.followRedirects(resource, url, attempt, signal),
  };
}

/** Whether the error is a response from a broker that implements the RPC. */
function isBrokerResponse({ cause }: DanubeError): boolean {
  return cause instanceof CallFailure && cause.kind === "status" && cause.status !== Unimplemented;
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
