// A Worker that receives webhooks. POST /hooks/:source publishes the body to the reliable topic
// /default/hooks-:source, and responds with 202 once the broker has acknowledged it.
import { connect, type Danube, type DanubeErrorCode, isDanubeError } from "@danube-messaging/client";

interface Env {
  /** Comma-separated broker URLs. */
  DANUBE_URL: string;
  /** The token, if the brokers require one. Store it as a Worker secret. */
  DANUBE_TOKEN?: string;
}

// Reused across requests, so that they share the cached broker metadata.
let danube: Danube | undefined;

/** The headers that are forwarded as message attributes. */
const passedOn = ["content-type", "user-agent", "x-github-event", "x-github-delivery", "stripe-signature"];

export default {
  async fetch(request: Request, env: Env): Promise<Response> {
    const [, source] = /^\/hooks\/([\w-]{1,64})$/.exec(new URL(request.url).pathname) ?? [];
    if (source === undefined || source.includes("-part-")) {
      return Response.json({ error: "POST /hooks/:source" }, { status: 404 });
    }
    if (request.method !== "POST") {
      return Response.json({ error: "POST /hooks/:source" }, { status: 405, headers: { allow: "POST" } });
    }
    const token = env.DANUBE_TOKEN;
    danube ??= connect({ brokers: env.DANUBE_URL, token, createTimeoutMs: 10_000, sendTimeoutMs: 10_000 });
    try {
      // Makes no broker call if an earlier request already created this producer.
      const { send } = await danube.createProducer({
        topic: `/default/hooks-${source}`,
        name: "webhooks",
        dispatch: "reliable",
      });
      const attributes = Object.fromEntries(
        passedOn.flatMap((name) => {
          const value = request.headers.get(name);
          return value === null ? [] : [[name, value]];
        }),
      );
      const { topic, session, sequence } = await send(new Uint8Array(await request.arrayBuffer()), { attributes });
      return Response.json({ topic, id: `${session}-${sequence}` }, { status: 202 });
    } catch (error) {
      return refusal(error);
    }
  },
};

/** HTTP status codes for errors that the caller can act on. All other errors return 500. */
const statuses: Partial<Record<DanubeErrorCode, number>> = {
  MESSAGE_TOO_LARGE: 413,
  QUEUE_FULL: 429,
  UNAVAILABLE: 503,
  TIMEOUT: 504,
};

function refusal(error: unknown): Response {
  if (!isDanubeError(error)) {
    throw error;
  }
  console.error(error);
  const headers = error.retryable ? { "retry-after": "5" } : undefined;
  return Response.json({ error: error.code }, { status: statuses[error.code] ?? 500, ...(headers && { headers }) });
}
