import { createClient, type Transport } from "@connectrpc/connect";
import { Discovery, TopicLookupResponse_LookupType as LookupType } from "../../gen/danube/danube_api_pb.ts";
import { sleep } from "../support/sleep.ts";

/** Opens a transport to the broker at this URL. */
export type OpenTransport = (brokerUrl: string) => { transport: Transport; close(): void };

/**
 * Returns, for each topic, the brokers that claim to own it. Queries each broker directly, so that the result does not
 * depend on the lookup logic under test.
 */
export async function findOwners(
  openTransport: OpenTransport,
  urls: readonly string[],
  topics: readonly string[],
): Promise<string[][]> {
  const byBroker = await Promise.all(urls.map((url) => served(openTransport(url), topics)));
  return topics.map((topic) => urls.filter((_, i) => byBroker[i]?.has(topic)));
}

/** Returns the URL of a topic's owner, as soon as a broker claims it. */
export async function waitForOwner(
  openTransport: OpenTransport,
  urls: readonly string[],
  topic: string,
): Promise<string> {
  for (; ; await sleep(50)) {
    const [[owner] = []] = await findOwners(openTransport, urls, [topic]);
    if (owner !== undefined) {
      return owner;
    }
  }
}

async function served(
  { transport, close }: ReturnType<OpenTransport>,
  topics: readonly string[],
): Promise<Set<string>> {
  const { topicLookup } = createClient(Discovery, transport);
  try {
    const responses = await Promise.all(
      topics.map((topic) => topicLookup({ requestId: 1n, topic }).catch(() => ({ responseType: undefined }))),
    );
    return new Set(topics.filter((_, i) => responses[i]?.responseType === LookupType.Connect));
  } finally {
    close();
  }
}
