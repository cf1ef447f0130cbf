import { type ConnectOptions, type DanubeEvent, type Generation, text } from "@danube-messaging/client";
import { equal, ok, rejection } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";

/** Creates a client that records its calls and events. */
function connectWithSpy({ connect }: CaseContext, options: Partial<ConnectOptions> = {}) {
  const calls: string[] = [];
  const events: DanubeEvent[] = [];
  const danube = connect({
    ...options,
    onEvent: (event) => events.push(event),
    interceptors: [
      (next) => (request) => {
        calls.push(request.method.name);
        return next(request);
      },
    ],
  });
  return {
    ...danube,
    found: () => events.flatMap((event) => (event.type === "protocol-found" ? [event.protocol] : [])),
    count: (call: string) => calls.filter((candidate) => candidate === call).length,
  };
}

/** With the correct `protocol` option, publishing works without version detection. */
async function checkMatchingProtocol(context: CaseContext, protocol: Generation): Promise<void> {
  const { topic, subject, read } = context;
  const { createProducer, status, found, count } = connectWithSpy(context, { protocol });
  const schema = text(subject());
  const { send } = await createProducer({ topic: topic(), name: "first", schema, dispatch: "reliable" });
  const reader = await read(topic());
  await createProducer({ topic: topic(), name: "second", schema, dispatch: "reliable" });
  await send("x");
  equal((await reader.take(1))[0]?.text, "x");
  equal([status().protocol, found(), count("ListVersions")], [protocol, [], 0]);
}

async function checkMismatchedProtocol(
  { connect, topic, subject }: CaseContext,
  ...protocols: Generation[]
): Promise<void> {
  for (const protocol of protocols) {
    const { createProducer } = connect({ protocol });
    const error = await rejection(createProducer({ topic: topic(), schema: text(subject()), dispatch: "reliable" }));
    equal((error as { code?: string }).code, "PROTOCOL", protocol);
    ok(error.message.includes(`"protocol" ${protocol}`), `the option in: ${error.message}`);
    ok(error.message.includes("omit it"), `the fix in: ${error.message}`);
  }
}

/** Protocol version detection and the `protocol` option. */
export const protocolCases: Case[] = [
  {
    name: "does not repeat protocol detection after the first producer is created",
    async run(context) {
      const { topic, subject } = context;
      const { createProducer, status, found, count } = connectWithSpy(context);
      // An explicit dispatch avoids the calls that detect it.
      const dispatch = "reliable";
      await createProducer({ topic: topic("first"), schema: text(subject()), dispatch });
      const { protocol } = status();
      const events = found();
      const [probes, creates] = [count("ListVersions"), count("CreateProducer")];
      await createProducer({ topic: topic("first"), name: "second", dispatch });
      equal([status().protocol, found(), count("ListVersions")], [protocol, events, probes]);
      equal(count("CreateProducer"), creates + 1, "calls for one more producer");
    },
  },
  {
    name: "skips protocol detection if the broker supports the newest protocol",
    async run(context) {
      const { topic, subject } = context;
      const { createProducer, status, found, count } = connectWithSpy(context);
      await createProducer({ topic: topic(), schema: text(subject()), partitions: 3, dispatch: "reliable" });
      equal([status().protocol, found(), count("ListVersions")], ["0.6", [], 0]);
    },
  },
  {
    name: 'skips version detection on Danube 0.6 or later if "protocol" is "0.6"',
    run: (context) => checkMatchingProtocol(context, "0.6"),
  },
  {
    name: 'fails with PROTOCOL if the "protocol" option does not match Danube 0.6 or later',
    run: (context) => checkMismatchedProtocol(context, "0.4", "0.5"),
  },
];
