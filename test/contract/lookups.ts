import { createClient, type Transport } from "@connectrpc/connect";
import { Discovery, TopicLookupResponse_LookupType as LookupType } from "../../gen/danube/danube_api_pb.ts";

/** Opens a transport to the broker at this URL. */
export type Reach = (brokerUrl: string) => { transport: Transport; close(): void };

/**
 * Returns, for each topic, the brokers that claim to own it. Queries each broker directly, so that the result does not
 * depend on the lookup logic under test.
 */
export async function brokersThatServe(
  reach: Reach,
  urls: readonly string[],
  topics: readonly string[],
): Promise<string[][]> {
  const byBroker = await Promise.all(urls.map((url) => served(reach(url), topics)));
  return topics.map((topic) => urls.filter((_, i) => byBroker[i]?.has(topic)));
}

async function served({ transport, close }: ReturnType<Reach>, topics: readonly string[]): Promise<Set<string>> {
  const { topicLookup } = createClient(Discovery, transport);
  try {
    const answers = await Promise.all(
      topics.map((topic) => topicLookup({ requestId: 1n, topic }).catch(() => ({ responseType: undefined }))),
    );
    return new Set(topics.filter((_, i) => answers[i]?.responseType === LookupType.Connect));
  } finally {
    close();
  }
}
