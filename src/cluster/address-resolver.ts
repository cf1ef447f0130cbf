import type { TopicLookupResponse } from "../../gen/danube/danube_api_wire.ts";
import { setNewest } from "../lib/bounded-map.ts";
import { withDetails } from "../lib/error-details.ts";
import { printable } from "../lib/safe-text.ts";
import { errorText, syncResult } from "../lib/user-callbacks.ts";
import { CallFailure } from "../transport/call-failure.ts";
import { isSameHost, normaliseUrl, typedUrl } from "./broker-url.ts";
import { directTarget, type Target, targetKey } from "./connection-pool.ts";

export interface AddressResolverOptions {
  /** The URLs that the user gave. */
  seeds: readonly string[];
  /** Whether advertised addresses without a scheme mean TLS. */
  secure: boolean;
  /** Whether brokers reached by TLS may lead to others without. */
  allowInsecure: boolean;
  /** Every call goes to the seed, which passes it on by the broker's name. */
  gateway: boolean;
  mapBrokerUrl: ((url: string) => string) | undefined;
  /** So many brokers are remembered: more than a cluster has, and a server that makes them up is to fill no memory. Default 4,096. */
  maxLearned?: number;
}

/** What a broker says of where a topic is. */
export type AdvertisedAddress = Pick<TopicLookupResponse, "connectUrl" | "brokerUrl" | "proxy">;

/** Makes addresses to dial of what brokers say. */
export interface AddressResolver {
  /** The same object for the same target: there may be many topics to each, and calls find their connection by it. */
  shared(target: Target): Target;
  /** Where a broker's answer leads to. Throws {@link CallFailure} where it may not be gone to. */
  targetOf(told: AdvertisedAddress, type: "connect" | "redirect", asked: Target): Target;
  /** The seeds that were asked, and the brokers that brokers told of. */
  learned(): Iterable<Target>;
}

/** Of a broker's name for itself. */
const maxNameLength = 1_024;

export function createAddressResolver(options: AddressResolverOptions): AddressResolver {
  const { seeds, secure, allowInsecure, gateway, mapBrokerUrl, maxLearned = 4_096 } = options;
  const learned = new Map<string, Target>();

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
    // On Connect the broker that answered is the owner, whatever address it believes to have.
    return type === "connect" ? asked : { ...directTarget(dialled(asked.url, connectUrl)), advertised: connectUrl };
  }

  /**
   * The address to dial for an advertised one: old brokers leave the scheme out, broken ones could give anything. Whether there is TLS
   * they know of themselves alone, and not of a proxy before them: where it is known, that counts.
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
        throw new TypeError('who names it uses TLS, and this address does not; "allowInsecure" would allow it');
      }
      return mapped;
    } catch (error) {
      const message = `${asked} names the broker address ${quoted(advertised)}: ${errorText(error)}`;
      throw withDetails(new CallFailure("garbled", message, { cause: error }), { options: ["allowInsecure"] });
    }
  }

  return {
    shared,
    targetOf,
    learned: () => learned.values(),
  };
}

function isSecure(url: string): boolean {
  return url.startsWith("https:");
}

/** A stranger's words within ours. */
function quoted(words: string): string {
  return JSON.stringify(printable(words, 200));
}

/** What a broker calls itself. Need not be an address, and goes into every message. */
export function nameIn({ brokerUrl, connectUrl }: AdvertisedAddress, otherwise: string): string {
  return printable(brokerUrl || connectUrl || otherwise, maxNameLength);
}

/** Behind a proxy it goes into a header of every call. Throws {@link CallFailure} where it cannot. */
function headerOf(name: string, asked: string): string {
  if (!/^[\x21-\x7e]+$/.test(name)) {
    throw new CallFailure("garbled", `${asked} names the broker ${quoted(name)}, which is no address`);
  }
  return name;
}
