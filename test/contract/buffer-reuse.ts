import type { Interceptor } from "@connectrpc/connect";
import { equal, ok } from "./assert.ts";
import type { Case, CaseContext } from "./fixture.ts";

/** The byte that fills a large payload also determines its length. */
const largeLength = (fill: number) => 50_000 - 100 * fill;
const isIntact = (payload: Uint8Array, fill: number) =>
  payload.length === largeLength(fill) && payload.every((byte) => byte === fill);

/** Together, the producers overflow the connection's write buffer, and take over each other's request buffers. */
async function checkLargeMessages({ connect, topic, read }: CaseContext, interceptors?: Interceptor[]): Promise<void> {
  const danube = connect(interceptors && { interceptors });
  const lanes = await Promise.all(
    [0, 1, 2, 3, 4, 5].map(async (lane) => {
      const name = topic(`lane${lane}`);
      const { send } = await danube.createProducer({ topic: name, dispatch: "reliable" });
      return { send, reader: await read(name), fills: [1, 2, 3, 4, 5, 6].map((i) => 6 * lane + i) };
    }),
  );
  await Promise.all(
    lanes.map(async ({ send, reader, fills }) => {
      for (const fill of fills) {
        await send(new Uint8Array(largeLength(fill)).fill(fill));
      }
      const messages = await reader.take(fills.length);
      equal(
        messages.map(({ payload }) => isIntact(payload, payload[0] as number) && payload[0]),
        fills,
      );
    }),
  );
}

export const bufferReuseCases: Case[] = [
  {
    name: "large messages of concurrent producers arrive unchanged",
    run: (context) => checkLargeMessages(context),
  },
];

export const interceptedBufferReuseCases: Case[] = [
  {
    name: "later messages do not change a payload that an interceptor has kept",
    async run(context) {
      const kept: { payload: Uint8Array; fill: number }[] = [];
      const keepPayload: Interceptor = (next) => (request) => {
        if (request.method.name === "SendMessage") {
          const { payload } = request.message as unknown as { payload: Uint8Array };
          kept.push({ payload, fill: payload[0] as number });
        }
        return next(request);
      };
      await checkLargeMessages(context, [keepPayload]);
      ok(kept.length >= 36 && kept.every(({ payload, fill }) => isIntact(payload, fill)), "kept payloads unchanged");
    },
  },
];
