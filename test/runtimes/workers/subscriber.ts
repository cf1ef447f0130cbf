// A typical consuming Worker. It consumes either within one request, or for the lifetime of a Durable Object.
import { connect, type Danube } from "@danube-messaging/client/edge/full";

/** The JSON body of a request. */
export interface ReadRequest {
  brokers: string[];
  topic: string;
  /** Closes the subscription after `limit` messages or `forMs`, whichever is first. */
  limit?: number;
  forMs?: number;
  /** The name of a Durable Object that subscribes on its first request, and returns the messages handled so far. */
  object?: string;
  /** Closes the object's client. */
  closes?: boolean;
}

const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));

let shared: Danube | undefined;

async function readSome({ brokers, topic, limit, forMs = 5_000 }: ReadRequest): Promise<string[]> {
  shared ??= connect({ brokers });
  await using subscription = await shared.subscribe({ topic, subscription: "requests", type: "exclusive" });
  const texts: string[] = [];
  for await (const { text } of subscription.messages({ limit, forMs })) {
    texts.push(text());
  }
  return texts;
}

/** Consumes between requests, too. */
export class Subscriber {
  readonly #handled: string[] = [];
  #danube: Danube | undefined;
  #subscribed: Promise<void> | undefined;

  async fetch(request: Request): Promise<Response> {
    const { brokers, topic, closes } = (await request.json()) as ReadRequest;
    this.#danube ??= connect({ brokers });
    this.#subscribed ??= this.#subscribe(this.#danube, topic);
    await this.#subscribed;
    if (closes) {
      await this.#danube.close();
    }
    return Response.json(this.#handled);
  }

  async #subscribe(danube: Danube, topic: string): Promise<void> {
    const { run } = await danube.subscribe({ topic, subscription: "object", type: "exclusive" });
    run(({ text }) => this.#handled.push(text())).catch((error) => problems.push(String(error)));
  }
}

interface Env {
  OBJECTS: {
    idFromName(name: string): unknown;
    get(id: unknown): { fetch(url: string, init: RequestInit): Promise<Response> };
  };
}

export default {
  async fetch(request: Request, { OBJECTS }: Env): Promise<Response> {
    if (request.method !== "POST") {
      return Response.json(problems);
    }
    const readRequest = (await request.json()) as ReadRequest;
    if (readRequest.object === undefined) {
      return Response.json(await readSome(readRequest));
    }
    const init = { method: "POST", body: JSON.stringify(readRequest) };
    return OBJECTS.get(OBJECTS.idFromName(readRequest.object)).fetch("http://object.test/", init);
  },
};
