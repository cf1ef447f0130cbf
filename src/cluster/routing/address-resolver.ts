import type { TopicLookupResponse } from "../../../gen/danube/danube_api_wire.ts";
import { setNewest } from "../../lib/bounded-collections.ts";
import { withDetails } from "../../lib/error-details.ts";
import { printable } from "../../lib/safe-text.ts";
import { errorText, syncResult } from "../../lib/user-callbacks.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { directTarget, type Target, targetKey } from "../connections/connection-pool.ts";
import { isSameHost, normaliseUrl, typedUrl } from "./broker-url.ts";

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
  maxLearned?: number;
}

/** The location of a topic, as a lookup response reports it. */
export type AdvertisedAddress = Pick<TopicLookupResponse, "connectUrl" | "brokerUrl" | "proxy">;

/** Converts advertised broker addresses into targets to connect to. */
export interface AddressResolver {
  /**
   * Returns the canonical object for a target. Many topics share a target, and the pool looks up connections by object
   * identity.
   */
  shared(target: Target): Target;
  /**
   * Returns the target that a lookup response points to. Throws {@link CallFailure} if the advertised address is
   * invalid or not allowed.
   */
  targetOf(told: AdvertisedAddress, type: "connect" | "redirect", asked: Target): Target;
  /** Returns the seeds that have been queried and the brokers that lookups have discovered. */
  learned(): Iterable<Target>;
  /** Records a URL or advertised name under which a broker has responded. */
  markReachable(address: string): void;
  wasReachable(address: string): boolean;
}

/** Maximum length of a broker's advertised name. */
const maxNameLength = 1_024;

export function createAddressResolver(options: AddressResolverOptions): AddressResolver {
  const { seeds, secure, allowInsecure, gateway, mapBrokerUrl, maxLearned = 4_096 } = options;
  const learned = new Map<string, Target>();
  const reachable = new Map<string, true>();

  function shared(target: Target): Target {
    const key = targetKey(target);
    const known = learned.get(key) ?? target;
    setNewest(learned, key, known, maxLearned);
    return known;
  }

  function targetOf(found: AdvertisedAddress, type: "connect" | "redirect", asked: Target): Target {
    const { connectUrl, proxy } = found;
    if (gateway) {
      return { url: asked.url, behindProxy: headerOf(nameIn(found, asked.url), asked.url) };
    }
    if (proxy) {
      const url = dialled(asked.url, connectUrl);
      return { url, behindProxy: headerOf(nameIn(found, url), asked.url), advertised: connectUrl };
    }
    // A broker that responds with Connect is the owner, regardless of the address that it advertises.
    return type === "connect" ? asked : { ...directTarget(dialled(asked.url, connectUrl)), advertised: connectUrl };
  }

  /**
   * Returns the URL to connect to for an advertised address. Old brokers omit the scheme, and faulty brokers may send
   * an invalid address. A broker cannot know whether a proxy in front of it terminates TLS, so an already known URL
   * with the same host and port takes priority over the advertised one.
   */
  function dialled(asked: string, advertised: string): string {
    try {
      const overTls = secure || isSecure(asked);
      const url = normaliseUrl(advertised || asked, overTls);
      const mapped = mapBrokerUrl ? typedUrl(syncResult(mapBrokerUrl(url)), overTls) : url;
      const known = [asked, ...seeds.filter(isSecure)].find((one) => isSameHost(mapped, one));
      if (known) {
        return known;
      }
      if (overTls && !isSecure(mapped) && !allowInsecure) {
        throw new TypeError('refusing to downgrade from TLS to plaintext; set "allowInsecure" to allow it');
      }
      return mapped;
    } catch (error) {
      const message = `cannot use the broker address ${quoted(advertised)} advertised by ${asked}: ${errorText(error)}`;
      throw withDetails(new CallFailure("garbled", message, { cause: error }), { options: ["allowInsecure"] });
    }
  }

  return {
    shared,
    targetOf,
    learned: () => learned.values(),
    markReachable: (address) => setNewest(reachable, address, true, maxLearned),
    wasReachable: (address) => reachable.has(address),
  };
}

function isSecure(url: string): boolean {
  return url.startsWith("https:");
}

/** Quotes untrusted text for an error message. */
function quoted(words: string): string {
  return JSON.stringify(printable(words, 200));
}

/** Returns the broker's advertised name, which is part of every message ID and need not be an address. */
export function nameIn({ brokerUrl, connectUrl }: AdvertisedAddress, otherwise: string): string {
  return printable(brokerUrl || connectUrl || otherwise, maxNameLength);
}

/**
 * Validates a broker name for the proxy routing header. Throws {@link CallFailure} if it is not a valid header value.
 */
function headerOf(name: string, asked: string): string {
  if (!/^[\x21-\x7e]+$/.test(name)) {
    throw new CallFailure("garbled", `invalid broker address ${quoted(name)} advertised by ${asked}`);
  }
  return name;
}
