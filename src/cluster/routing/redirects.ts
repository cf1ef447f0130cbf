import { onAbort } from "../../lib/abort.ts";
import { detailsOf, withDetails } from "../../lib/error-details.ts";
import { toPrintable } from "../../lib/safe-text.ts";
import { now } from "../../lib/time.ts";
import { delay, sleep } from "../../lib/timers.ts";
import { CallFailure, copyWithMessage } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import { directTarget, type Target, targetKey } from "../connections/connection-pool.ts";
import { isUnspecified } from "../names/broker-url.ts";
import type { LookupContext, LookupResponse } from "./lookup-context.ts";
import { ownerPollDelayMs, waitForNewOwner } from "./owner-poll.ts";

// Brokers find a topic's owner by searching their assignments for the topic name. A lookup of `/default/orders` may
// therefore return the owner of `/default/orders-eu` or, in Danube 0.17 or later, of `/plant/default/orders`. If the
// wrong broker then receives a CreateProducer call, it claims the topic. From then on, two brokers serve the topic, and
// each has only some of its messages.
//
// A Redirect is therefore not trusted until its target responds with Connect, which a broker only does for topics that
// it has loaded. Without a Connect, either the topic is new and not loaded yet, or the lookup matched the wrong name.
// The list of existing topic names distinguishes the two cases. If another name starts with the topic name, all known
// brokers are polled for a Connect. If no broker sends one, the Redirect is accepted. A client with a single seed fails
// instead, because it may not know the actual owner. If no other name starts with the topic name, all known brokers are
// queried only once, to rule out names that end with the topic name, which cannot be listed.
//
// These rules also apply behind a proxy, where brokers are addressed by name. A call to a seed then reaches a
// broker of the proxy's choice, which may differ between calls.

const maxRedirects = 4;
/** How long to wait for a broker to load a topic whose name is ambiguous. */
const settleTimeoutMs = 3_000;
/** Minimum number of polls in that wait. On a slow connection, `settleTimeoutMs` alone would allow only one or two. */
const minPolls = 10;
const pollMs = 100;
/** How long to wait for an owner to load a topic by itself. */
const loadTimeoutMs = 2_000;
/** How long to wait for brokers that may be down. */
const probeTimeoutMs = 1_000;
/** Maximum number of other topics to look up in order to discover more brokers. Applies to each round of discovery. */
const maxProbes = 64;
const pollsPerDiscovery = 8;
/** Clients share a proxy's rotation, so single calls can keep missing the owner. Three cover a typical cluster. */
const wildcardsPerPoll = 3;

/** Follows redirects until a lookup response can be trusted. */
export async function followRedirects(context: LookupContext, first: LookupResponse): Promise<LookupResponse> {
  let redirect = first;
  const seen = new Set([targetKey(first.target)]);
  for (let hops = 0; hops < maxRedirects; hops++) {
    const response = await queryTarget(context, redirect).catch((reason) =>
      handleUnreachableTarget(context, redirect, reason),
    );
    if (response.type === "connect") {
      return response;
    }
    if (response.type === "not-found" || targetKey(response.target) === targetKey(redirect.target)) {
      return handleUnloadedTopic(context, redirect);
    }
    redirect = response;
    if (seen.has(targetKey(response.target))) {
      break;
    }
    seen.add(targetKey(response.target));
  }
  return handleRedirectCycle(context, redirect);
}

/** Queries the target of a redirect. If the target hangs and its topic fails over, resolves with the new owner. */
function queryTarget(context: LookupContext, redirect: LookupResponse): Promise<LookupResponse> {
  return new Promise((resolve, reject) => {
    const search = new AbortController();
    const stopListening = onAbort(context.signal, () => search.abort());
    const stopWaiting = delay(
      () => void waitForNewOwner(context, redirect, search.signal).then((owner) => owner && resolve(owner)),
      ownerPollDelayMs,
    );
    context
      .query(redirect.target)
      .then(resolve, reject)
      .finally(() => {
        stopListening?.();
        stopWaiting();
        search.abort();
      });
  });
}

/**
 * Handles a redirect cycle. Each broker in the cycle has matched the wrong topic name, so either another broker owns
 * the topic or the topic does not exist.
 */
async function handleRedirectCycle(context: LookupContext, redirect: LookupResponse): Promise<LookupResponse> {
  const names = await listSimilarTopics(context, redirect.queriedBroker);
  if (names && !names.includes(context.topic)) {
    return toNotFound(redirect);
  }
  const owner = await findOwner(context, possibleOwners(context, redirect));
  if (owner) {
    return owner;
  }
  // Discover more brokers before the retry, because the owner may be a broker that the client does not know yet.
  await discoverBrokers(context, redirect.queriedBroker, names ?? []);
  const message = `redirect loop between brokers (last redirect to ${nameOf(redirect.target)})`;
  throw new CallFailure("status", message, { status: Code.Unavailable });
}

/** Converts a Redirect to a "not-found" result. Used when a nonexistent topic matched a longer topic name. */
function toNotFound(redirect: LookupResponse): LookupResponse {
  return { ...redirect, type: "not-found", target: redirect.queriedBroker };
}

/** The broker's name in error messages. */
function nameOf({ url, behindProxy }: Target): string {
  return behindProxy ?? url;
}

/**
 * Handles an unreachable redirect target. The target may be down, may be the wrong broker, or may have an address that
 * the client cannot route to.
 */
async function handleUnreachableTarget(
  context: LookupContext,
  redirect: LookupResponse,
  reason: unknown,
): Promise<LookupResponse> {
  const { queriedBroker, target } = redirect;
  const proxied = target.behindProxy !== undefined;
  if (!(reason instanceof CallFailure) || !isUnreachable(reason, proxied)) {
    throw reason;
  }
  const excludedTargets = proxied ? [target] : [target, queriedBroker];
  const owner =
    (await findOwner(context, context.seeds.map(directTarget), excludedTargets)) ??
    // There may be a thousand other brokers, so query them only if the name is ambiguous.
    ((await mayBeAmbiguous(context, queriedBroker))
      ? await findOwner(context, possibleOwners(context, redirect), excludedTargets)
      : undefined);
  if (owner) {
    return owner;
  }
  const mayBeUnroutable = !proxied && context.mayBeUnroutable(redirect);
  const isMappable = mayBeUnroutable && !context.hasMapBrokerUrl;
  const hint = `; if this address is not routable from here, rewrite it with "mapBrokerUrl" or use the brokers' proxy mode`;
  const message = proxied
    ? `cannot reach broker ${nameOf(target)} through ${target.url}: ${reason.message}`
    : `cannot reach broker ${target.url} (advertised by ${queriedBroker.url}): ${reason.message}${isMappable ? hint : ""}`;
  const details = { ...detailsOf(reason), ...(isMappable && { options: ["mapBrokerUrl"] }) };
  if (reason.kind === "unreachable" && mayBeUnroutable && (isUnspecified(target.url) || isUnknownHost(reason))) {
    context.warn("BROKER_ADDRESS", message, details);
  }
  throw withDetails(copyWithMessage(reason, message, reason), details);
}

/** Whether a failure means that the broker is unreachable. A proxy reports that as UNAVAILABLE. */
function isUnreachable({ kind, status }: CallFailure, proxied: boolean): boolean {
  return kind === "status" ? proxied && status === Code.Unavailable : kind !== "aborted";
}

function isUnknownHost(failure: CallFailure): boolean {
  return /ENOTFOUND|EAI_AGAIN|not known|getaddrinfo/i.test(failure.message);
}

/** Whether the lookup may have matched the name of another topic. Returns `true` if the broker does not list names. */
async function mayBeAmbiguous(context: LookupContext, queriedBroker: Target): Promise<boolean> {
  const names = await listSimilarTopics(context, queriedBroker);
  return !names || names.some((name) => isPrefixCollision(name, context.topic));
}

function isPrefixCollision(name: string, topic: string): boolean {
  return name !== topic && name.startsWith(topic);
}

/**
 * Handles a redirect target that has not loaded the topic. Either the topic is new, or the lookup matched the name of
 * another topic.
 */
async function handleUnloadedTopic(context: LookupContext, redirect: LookupResponse): Promise<LookupResponse> {
  const { topic, signal, seeds } = context;
  const names = await listSimilarTopics(context, redirect.queriedBroker);
  if (names && !names.includes(topic)) {
    return toNotFound(redirect);
  }
  const collidingName = names?.find((name) => isPrefixCollision(name, topic));
  if (names && !collidingName) {
    context.onUnloaded();
    // The lookup may still have matched a name that ends with the topic name. Brokers cannot list such names.
    const owner = await findOwner(context, context.brokers(), [redirect.queriedBroker, redirect.target]);
    return owner ?? waitUntilLoaded(context, redirect);
  }
  const deadline = now() + settleTimeoutMs;
  for (let round = 0; (round < minPolls || now() < deadline) && !signal.aborted; round++) {
    const connect = await findOwner(context, possibleOwners(context, redirect));
    if (connect) {
      if (connect.brokerUrl === redirect.brokerUrl) {
        context.onUnloaded();
      }
      return connect;
    }
    if (round % pollsPerDiscovery === 0) {
      await discoverBrokers(context, redirect.queriedBroker, names ?? []);
    }
    await sleep(pollMs, signal);
  }
  // The polls ignored slow brokers, and the owner may be one of them.
  const slowOwner = await raceForOwner(context, possibleOwners(context, redirect));
  if (slowOwner) {
    return slowOwner;
  }
  if (signal.aborted) {
    throw new CallFailure("aborted", "aborted");
  }
  if (collidingName && seeds.length === 1 && redirect.target.behindProxy === undefined) {
    // The actual owner may be a broker that the client does not know. Continuing could split the topic across two
    // brokers.
    const message = `ambiguous owner of ${topic}: the lookup returned ${redirect.target.url}, which does not serve the topic and may be the owner of ${toPrintable(collidingName, 200)} instead; list all brokers in "brokers"`;
    const details = { options: ["brokers"] };
    context.warn("AMBIGUOUS_OWNER", message, details);
    throw withDetails(new CallFailure("status", message, { status: Code.Unavailable }), details);
  }
  return redirect;
}

/**
 * Waits for the owner to load a topic that it has been assigned. CreateProducer and Subscribe would make the owner load
 * the topic a second time if it is already loading it, and the next unload would then drop acknowledged messages.
 * Returns `redirect` if the wait expires, so that those calls load a topic whose assignment the owner has missed.
 */
async function waitUntilLoaded(
  { query, waitForLoad }: LookupContext,
  redirect: LookupResponse,
): Promise<LookupResponse> {
  for (const deadline = now() + loadTimeoutMs; now() < deadline; ) {
    await waitForLoad(pollMs);
    const response = await query(redirect.target);
    if (response.type === "connect") {
      return response;
    }
  }
  return redirect;
}

/**
 * Returns the topic names that share a prefix with the requested topic, or `undefined` if the broker does not list
 * them.
 */
async function listSimilarTopics(
  context: LookupContext,
  queriedBroker: Target,
  prefix: string = context.topic.slice(0, -1),
): Promise<string[] | undefined> {
  // A query for an existing name returns only that name. Dropping the last character returns all names with that
  // prefix, unless the prefix is itself a topic. `/namespace/parts/` is not a valid name.
  const names = /.\/.+\/$/.test(prefix) ? [prefix] : await context.listTopics(queriedBroker, prefix);
  return names?.[0] === prefix ? listSimilarTopics(context, queriedBroker, prefix.slice(0, -1)) : names;
}

/**
 * The brokers to ask for a topic whose name is ambiguous. examples/edge/envoy.yaml sends all calls for a seed to one
 * broker, which may never name the owner, and those for `*` to each broker in turn. Other proxies reject or ignore `*`.
 */
function possibleOwners(context: LookupContext, { target }: LookupResponse): Target[] {
  const brokers = context.brokers();
  if (target.behindProxy === undefined) {
    return brokers;
  }
  return [...brokers, ...Array<Target>(wildcardsPerPoll).fill({ url: target.url, behindProxy: "*" })];
}

/**
 * Finds a broker in `brokers` that has loaded the topic, skipping those in `excludedTargets`. Waits at most
 * `probeTimeoutMs`.
 */
async function findOwner(
  context: LookupContext,
  brokers: readonly Target[],
  excludedTargets: readonly Target[] = [],
): Promise<LookupResponse | undefined> {
  const excluded = new Set(excludedTargets.map(targetKey));
  const others = brokers.filter((target) => !excluded.has(targetKey(target)));
  const controller = new AbortController();
  // Calls that are still in flight after this delay are canceled when the inquiry's signal aborts.
  const timeout = sleep(probeTimeoutMs, controller.signal).then(() => undefined);
  try {
    return await Promise.race([raceForOwner(context, others), timeout]);
  } finally {
    controller.abort();
  }
}

/** Resolves to the first Connect response, or to `undefined` once every broker has responded otherwise or failed. */
function raceForOwner(context: LookupContext, brokers: readonly Target[]): Promise<LookupResponse | undefined> {
  const connects = brokers.map(async (target) => {
    const response = await context.query(target);
    if (response.type !== "connect") {
      // Exclude this broker from `Promise.any`. The error never reaches a caller.
      throw new Error();
    }
    return response;
  });
  return Promise.any(connects).catch(() => undefined);
}

/**
 * Discovers broker addresses by looking up topics with a similar name, and a random sample of the other topics in the
 * namespace.
 */
async function discoverBrokers(
  { topic, query, listTopics }: LookupContext,
  queriedBroker: Target,
  similarTopics: readonly string[],
): Promise<void> {
  const listByPrefix = (length: number) => listTopics(queriedBroker, topic.slice(0, topic.indexOf("/", 1) + length));
  // List the whole namespace. Danube 0.17 or later requires at least one character after the namespace.
  const namespaceTopics = (await listByPrefix(1)) ?? (await listByPrefix(2)) ?? [];
  const sample = new Set(similarTopics.slice(0, maxProbes / 2));
  // If most topics are on one broker, a sample may miss the other brokers, so callers repeat the discovery.
  for (let tries = 0; tries < 2 * maxProbes && sample.size < maxProbes && namespaceTopics.length > 0; tries++) {
    sample.add(namespaceTopics[Math.floor(Math.random() * namespaceTopics.length)] as string);
  }
  sample.delete(topic);
  await Promise.all([...sample].map((name) => query(queriedBroker, name).catch(() => undefined)));
}
