import { onAbort } from "../../lib/abort.ts";
import { detailsOf, withDetails } from "../../lib/error-details.ts";
import { printable } from "../../lib/safe-text.ts";
import { now } from "../../lib/time.ts";
import { delay, sleep } from "../../lib/timers.ts";
import { CallFailure, reworded } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import { directTarget, type Target, targetKey } from "../connections/connection-pool.ts";
import { isUnspecified } from "./broker-url.ts";
import type { Answer, Inquiry } from "./lookup-context.ts";
import { overdueMs, untilNewOwner } from "./owner-poll.ts";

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
// These rules also apply behind a proxy, where brokers are addressed by name. A call to a seed then reaches an
// arbitrary broker, which may differ between calls.

const maxRedirects = 4;
/** How long to wait for a broker to load a topic whose name is ambiguous. */
const settleMs = 3_000;
/** Minimum number of polls in that wait. On a slow connection, `settleMs` alone would allow only one or two. */
const minPolls = 10;
const pollMs = 100;
/** How long to wait for an owner to load a topic by itself. */
const loadMs = 2_000;
/** How long to wait for brokers that may be down. */
const patienceMs = 1_000;
/** Maximum number of other topics to look up in order to discover more brokers. Applies to each round of discovery. */
const maxProbes = 64;
const findEvery = 8;

/** Follows redirects until a lookup response can be trusted. */
export async function follow(inquiry: Inquiry, first: Answer): Promise<Answer> {
  let redirect = first;
  const seen = new Set([targetKey(first.target)]);
  for (let hops = 0; hops < maxRedirects; hops++) {
    const response = await queryTarget(inquiry, redirect).catch((reason) => elsewhere(inquiry, redirect, reason));
    if (response.type === "connect") {
      return response;
    }
    if (response.type === "not-found" || targetKey(response.target) === targetKey(redirect.target)) {
      return settle(inquiry, redirect);
    }
    redirect = response;
    if (seen.has(targetKey(response.target))) {
      break;
    }
    seen.add(targetKey(response.target));
  }
  return leaveCircle(inquiry, redirect);
}

/** Queries the target of a redirect. If the target hangs and its topic fails over, resolves with the new owner. */
function queryTarget(inquiry: Inquiry, redirect: Answer): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const search = new AbortController();
    const stopListening = onAbort(inquiry.signal, () => search.abort());
    const stopWaiting = delay(
      () => void untilNewOwner(inquiry, redirect, search.signal).then((owner) => owner && resolve(owner)),
      overdueMs,
    );
    inquiry
      .ask(redirect.target)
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
async function leaveCircle(inquiry: Inquiry, redirect: Answer): Promise<Answer> {
  const names = await namesLike(inquiry, redirect.asked);
  if (names && !names.includes(inquiry.topic)) {
    return notThere(redirect);
  }
  const owner = await anyConnect(inquiry, inquiry.brokers());
  if (owner) {
    return owner;
  }
  // Discover more brokers before the retry, because the owner may be a broker that the client does not know yet.
  await findBrokers(inquiry, redirect.asked, names ?? []);
  const message = `redirect loop between brokers (last redirect to ${nameOf(redirect.target)})`;
  throw new CallFailure("status", message, { status: Code.Unavailable });
}

/** Converts a Redirect to a "not-found" result. Used when a nonexistent topic matched a longer topic name. */
function notThere(redirect: Answer): Answer {
  return { ...redirect, type: "not-found", target: redirect.asked };
}

/** The broker's name in error messages. */
function nameOf({ url, behindProxy }: Target): string {
  return behindProxy ?? url;
}

/**
 * Handles an unreachable redirect target. The target may be down, may be the wrong broker, or may have an address that
 * the client cannot route to.
 */
async function elsewhere(inquiry: Inquiry, redirect: Answer, reason: unknown): Promise<Answer> {
  const { asked, target } = redirect;
  const proxied = target.behindProxy !== undefined;
  if (!(reason instanceof CallFailure) || !isUnreachable(reason, proxied)) {
    throw reason;
  }
  const except = proxied ? [target] : [target, asked];
  const other =
    (await anyConnect(inquiry, inquiry.seeds.map(directTarget), except)) ??
    // There may be a thousand other brokers, so query them only if the name is ambiguous.
    ((await mayBeMistaken(inquiry, asked)) ? await anyConnect(inquiry, inquiry.brokers(), except) : undefined);
  if (other) {
    return other;
  }
  const mayBeUnroutable = !proxied && inquiry.mayBeUnroutable(redirect);
  const isMappable = mayBeUnroutable && !inquiry.hasMapBrokerUrl;
  const remedy = `; if this address is not routable from here, rewrite it with "mapBrokerUrl" or use the brokers' proxy mode`;
  const message = proxied
    ? `cannot reach broker ${nameOf(target)} through ${target.url}: ${reason.message}`
    : `cannot reach broker ${target.url} (advertised by ${asked.url}): ${reason.message}${isMappable ? remedy : ""}`;
  const details = { ...detailsOf(reason), ...(isMappable && { options: ["mapBrokerUrl"] }) };
  if (reason.kind === "unreachable" && mayBeUnroutable && (isUnspecified(target.url) || isUnknownHost(reason))) {
    inquiry.warn("BROKER_ADDRESS", message, details);
  }
  throw withDetails(reworded(reason, message, reason), details);
}

/** Whether a failure means that the broker is unreachable. A proxy reports that as UNAVAILABLE. */
function isUnreachable({ kind, status }: CallFailure, proxied: boolean): boolean {
  return kind === "status" ? proxied && status === Code.Unavailable : kind !== "aborted";
}

function isUnknownHost(failure: CallFailure): boolean {
  return /ENOTFOUND|EAI_AGAIN|not known|getaddrinfo/i.test(failure.message);
}

/** Whether the lookup may have matched the name of another topic. Returns `true` if the broker does not list names. */
async function mayBeMistaken(inquiry: Inquiry, asked: Target): Promise<boolean> {
  const names = await namesLike(inquiry, asked);
  return !names || names.some((name) => isNamesake(name, inquiry.topic));
}

function isNamesake(name: string, topic: string): boolean {
  return name !== topic && name.startsWith(topic);
}

/**
 * Handles a redirect target that has not loaded the topic. Either the topic is new, or the lookup matched the name of
 * another topic.
 */
async function settle(inquiry: Inquiry, redirect: Answer): Promise<Answer> {
  const { topic, signal, seeds } = inquiry;
  const names = await namesLike(inquiry, redirect.asked);
  if (names && !names.includes(topic)) {
    return notThere(redirect);
  }
  const namesake = names?.find((name) => isNamesake(name, topic));
  if (names && !namesake) {
    // The lookup may still have matched a name that ends with the topic name. Brokers cannot list such names.
    const owner = await anyConnect(inquiry, inquiry.brokers(), [redirect.asked, redirect.target]);
    return owner ?? (inquiry.isJustCreated ? redirect : untilLoaded(inquiry, redirect));
  }
  const until = now() + settleMs;
  for (let round = 0; (round < minPolls || now() < until) && !signal.aborted; round++) {
    const connect = await anyConnect(inquiry, inquiry.brokers());
    if (connect) {
      return connect;
    }
    if (round % findEvery === 0) {
      await findBrokers(inquiry, redirect.asked, names ?? []);
    }
    await sleep(pollMs, signal);
  }
  // The polls ignored slow brokers, and the owner may be one of them.
  const slowOwner = await firstConnect(inquiry, inquiry.brokers());
  if (slowOwner) {
    return slowOwner;
  }
  if (signal.aborted) {
    throw new CallFailure("aborted", "aborted");
  }
  if (namesake && seeds.length === 1 && redirect.target.behindProxy === undefined) {
    // The actual owner may be a broker that the client does not know. Continuing could split the topic across two
    // brokers.
    const message = `ambiguous owner of ${topic}: the lookup returned ${redirect.target.url}, which does not serve the topic and may be the owner of ${printable(namesake, 200)} instead; list all brokers in "brokers"`;
    const details = { options: ["brokers"] };
    inquiry.warn("AMBIGUOUS_OWNER", message, details);
    throw withDetails(new CallFailure("status", message, { status: Code.Unavailable }), details);
  }
  return redirect;
}

/**
 * Waits for the owner to load a topic that it has been assigned. CreateProducer and Subscribe would make the owner load
 * the topic a second time if it is already loading it, and the next unload would then drop acknowledged messages.
 * Returns `redirect` if the wait expires, so that those calls load a topic whose assignment the owner has missed.
 */
async function untilLoaded({ ask, signal }: Inquiry, redirect: Answer): Promise<Answer> {
  for (const until = now() + loadMs; now() < until; ) {
    await sleep(pollMs, signal);
    const answer = await ask(redirect.target);
    if (answer.type === "connect") {
      return answer;
    }
  }
  return redirect;
}

/**
 * Returns the topic names that share a prefix with the requested topic, or `undefined` if the broker does not list
 * them.
 */
async function namesLike(
  inquiry: Inquiry,
  asked: Target,
  prefix: string = inquiry.topic.slice(0, -1),
): Promise<string[] | undefined> {
  // A query for an existing name returns only that name. Dropping the last character returns all names with that
  // prefix, unless the prefix is itself a topic. `/namespace/parts/` is not a valid name.
  const names = /.\/.+\/$/.test(prefix) ? [prefix] : await inquiry.namesFrom(asked, prefix);
  return names?.[0] === prefix ? namesLike(inquiry, asked, prefix.slice(0, -1)) : names;
}

/** Finds a broker in `brokers` that has loaded the topic, skipping those in `except`. Waits at most `patienceMs`. */
async function anyConnect(
  inquiry: Inquiry,
  brokers: readonly Target[],
  except: readonly Target[] = [],
): Promise<Answer | undefined> {
  const excluded = new Set(except.map(targetKey));
  const others = brokers.filter((target) => !excluded.has(targetKey(target)));
  const ended = new AbortController();
  // Calls that are still in flight after this delay are cancelled when the inquiry's signal aborts.
  const patience = sleep(patienceMs, ended.signal).then(() => undefined);
  try {
    return await Promise.race([firstConnect(inquiry, others), patience]);
  } finally {
    ended.abort();
  }
}

/** Resolves to the first Connect response, or to `undefined` once every broker has responded otherwise or failed. */
function firstConnect(inquiry: Inquiry, brokers: readonly Target[]): Promise<Answer | undefined> {
  const connects = brokers.map(async (target) => {
    const answer = await inquiry.ask(target);
    if (answer.type !== "connect") {
      // Exclude this broker from `Promise.any`. The error never reaches a caller.
      throw new Error();
    }
    return answer;
  });
  return Promise.any(connects).catch(() => undefined);
}

/**
 * Discovers broker addresses by looking up topics with a similar name, and a random sample of the other topics in the
 * namespace.
 */
async function findBrokers({ topic, ask, namesFrom }: Inquiry, asked: Target, alike: readonly string[]): Promise<void> {
  const beginning = (letters: number) => namesFrom(asked, topic.slice(0, topic.indexOf("/", 1) + letters));
  // List the whole namespace. Danube 0.17 or later requires at least one character after the namespace.
  const all = (await beginning(1)) ?? (await beginning(2)) ?? [];
  const chosen = new Set(alike.slice(0, maxProbes / 2));
  // If most topics are on one broker, a sample may miss the other brokers, so callers repeat the discovery.
  for (let tries = 0; tries < 2 * maxProbes && chosen.size < maxProbes && all.length > 0; tries++) {
    chosen.add(all[Math.floor(Math.random() * all.length)] as string);
  }
  chosen.delete(topic);
  await Promise.all([...chosen].map((name) => ask(asked, name).catch(() => undefined)));
}
