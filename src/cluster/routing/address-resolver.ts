import type { TopicLookupResponse } from "../../../gen/danube/danube_api_wire.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { withDetails } from "../../lib/error-details.ts";
import { toPrintable } from "../../lib/safe-text.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { directTarget, type Target, targetKey } from "../connections/connection-pool.ts";
import { isSameHost, normalizeUrl, normalizeUserUrl } from "../names/broker-url.ts";

export interface AddressResolverOptions {
  /** The configured broker URLs. */
  seeds: readonly string[];
  /** Whether to use TLS for advertised addresses that have no scheme. */
  secure: boolean;
  /** Whether a broker reached over TLS may redirect to one without TLS. */
  allowInsecure: boolean;
  /** Whether the seed is a gateway, which receives every call and routes it by broker name. */
  gateway: boolean;
  mapBrokerUrl: ((url: string) => string) | undefined;
  /** Maximum number of remembered brokers, so that a malicious server cannot exhaust memory. Default 4,096. */
  maxKnownTargets?: number;
}

/** The location of a topic, as a lookup response reports it. */
export type AdvertisedAddress = Pick<TopicLookupResponse, "connectUrl" | "brokerUrl" | "proxy">;

/** Converts advertised broker addresses into targets to connect to. */
export interface AddressResolver {
  /**
   * Returns the canonical object for a target. Many topics share a target, and the pool looks up connections by object
   * identity.
   */
  intern(target: Target): Target;
  /**
   * Returns the target that a lookup response points to. Throws {@link CallFailure} if the advertised address is
   * invalid or not allowed.
   */
  targetOf(address: AdvertisedAddress, type: "connect" | "redirect", queriedBroker: Target): Target;
  /** Returns the seeds that have been queried and the brokers that lookups have discovered. */
  knownTargets(): Iterable<Target>;
  /** Records a URL or advertised name under which a broker has responded. */
  markReachable(address: string): void;
  wasReachable(address: string): boolean;
}

/** Maximum length of a broker's advertised name. */
const maxNameLength = 1_024;

export function createAddressResolver(options: AddressResolverOptions): AddressResolver {
  const { seeds, secure, allowInsecure, gateway, mapBrokerUrl, maxKnownTargets = 4_096 } = options;
  const knownTargets = new Map<string, Target>();
  const reachable = new Map<string, true>();

  function intern(target: Target): Target {
    const key = targetKey(target);
    const canonical = knownTargets.get(key) ?? target;
    setBounded(knownTargets, key, canonical, maxKnownTargets);
    return canonical;
  }

  function targetOf(address: AdvertisedAddress, type: "connect" | "redirect", queriedBroker: Target): Target {
    const { connectUrl, proxy } = address;
    if (gateway) {
      return routeThrough(queriedBroker.url, address);
    }
    if (proxy) {
      const url = resolveDialUrl(queriedBroker.url, connectUrl);
      return {
        url,
        behindProxy: toRoutingHeader(advertisedNameOf(address, url), queriedBroker.url),
        advertised: connectUrl,
      };
    }
    // A broker that responds with Connect is the owner, regardless of the address that it advertises.
    return type === "connect"
      ? queriedBroker
      : { ...directTarget(resolveDialUrl(queriedBroker.url, connectUrl)), advertised: connectUrl };
  }

  /**
   * Returns the URL to connect to for an advertised address. It may lack a scheme, or be invalid. A broker cannot know
   * whether a proxy in front of it terminates TLS, so an already known URL with the same host and port takes priority
   * over the advertised one.
   */
  function resolveDialUrl(queriedUrl: string, advertised: string): string {
    try {
      const useTls = secure || isSecure(queriedUrl);
      const url = normalizeUrl(advertised || queriedUrl, useTls);
      const mapped = mapBrokerUrl ? normalizeUserUrl(syncResult(mapBrokerUrl(url)), useTls) : url;
      const knownUrl = [queriedUrl, ...seeds.filter(isSecure)].find((candidate) => isSameHost(mapped, candidate));
      if (knownUrl) {
        return knownUrl;
      }
      if (useTls && !isSecure(mapped) && !allowInsecure) {
        throw new TypeError('refusing to downgrade from TLS to plaintext; set "allowInsecure" to allow it');
      }
      return mapped;
    } catch (error) {
      const message = `cannot use the broker address ${quote(advertised)} advertised by ${queriedUrl}: ${errorText(error)}`;
      throw withDetails(new CallFailure("garbled", message, { cause: error }), { options: ["allowInsecure"] });
    }
  }

  return {
    intern,
    targetOf,
    knownTargets: () => knownTargets.values(),
    markReachable: (address) => setBounded(reachable, address, true, maxKnownTargets),
    wasReachable: (address) => reachable.has(address),
  };
}

/** Returns the target that reaches an advertised broker through the proxy at `url`. Throws like `targetOf`. */
export function routeThrough(url: string, address: AdvertisedAddress): Target {
  return { url, behindProxy: toRoutingHeader(advertisedNameOf(address, url), url) };
}

function isSecure(url: string): boolean {
  return url.startsWith("https:");
}

/** Quotes untrusted text for an error message. */
function quote(text: string): string {
  return JSON.stringify(toPrintable(text, 200));
}

/** Returns the broker's advertised name, which is part of every message ID and need not be an address. */
export function advertisedNameOf({ brokerUrl, connectUrl }: AdvertisedAddress, fallback: string): string {
  return toPrintable(brokerUrl || connectUrl || fallback, maxNameLength);
}

/**
 * Validates a broker name for the proxy routing header. Throws {@link CallFailure} if it is not a valid header value.
 */
function toRoutingHeader(name: string, queriedUrl: string): string {
  if (!/^[\x21-\x7e]+$/.test(name)) {
    throw new CallFailure("garbled", `invalid broker address ${quote(name)} advertised by ${queriedUrl}`);
  }
  return name;
}
