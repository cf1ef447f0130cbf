// An edge function for Vercel and Next.js that publishes each request body and responds with the message ID.
// DANUBE_URL is the gRPC-Web proxy in front of the brokers (envoy.yaml), because edge functions cannot open sockets.
import { connect, type DanubeErrorCode, isDanubeError } from "@danube-messaging/client";

export const config = { runtime: "edge" };

/** HTTP status codes for errors that the caller can act on. All other errors return 500. */
const statusOf: Partial<Record<DanubeErrorCode, number>> = {
  MESSAGE_TOO_LARGE: 413,
  UNAVAILABLE: 503,
  TIMEOUT: 504,
};

export default async function publish(request: Request): Promise<Response> {
  if (request.method !== "POST") {
    return new Response("Use POST to publish a message\n", { status: 405, headers: { allow: "POST" } });
  }
  try {
    // A client per request is cheap, because the runtime manages the connections.
    await using danube = connect(process.env.DANUBE_URL ?? "");
    const { send } = await danube.createProducer({ topic: "/default/clicks", name: "edge", createTimeoutMs: 5_000 });
    const { topic, session, sequence } = await send(await request.text(), { timeoutMs: 5_000 });
    return Response.json({ topic, session, sequence: String(sequence) }, { status: 201 });
  } catch (error) {
    if (!isDanubeError(error)) {
      throw error;
    }
    console.error(`${error.code}: ${error.message}`);
    // If the outcome is "unknown", the broker may still have received the message.
    const { code, outcome = "not-sent", retryable } = error;
    return Response.json({ code, outcome, retryable }, { status: statusOf[code] ?? 500 });
  }
}
