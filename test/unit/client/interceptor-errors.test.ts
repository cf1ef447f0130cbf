import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { createFixture } from "../../support/fixture.ts";

/** Sends a message through an interceptor that throws `thrown`, and returns the error with its chain of causes. */
async function chainOf(thrown: Error): Promise<Error[]> {
  const { client } = await createFixture();
  const failing: Interceptor = (next) => (request) =>
    request.method.name === "SendMessage" ? Promise.reject(thrown) : next(request);
  const { send } = await client({ interceptors: [failing] }).createProducer({
    topic: "/default/orders",
    resend: "never",
  });
  const chain: Error[] = [];
  for (let error = await send("order").catch((reason) => reason); error; error = error.cause) {
    chain.push(error);
  }
  expect(chain[0]).toMatchObject({ name: "DanubeError", code: "UNAVAILABLE", outcome: "unknown" });
  return chain;
}

test("keeps an interceptor's error in the cause chain", async () => {
  const thrown = new RangeError("over quota");
  expect(await chainOf(thrown)).toContain(thrown);
});

test("omits an interceptor's ConnectError from the cause chain", async () => {
  const chain = await chainOf(new ConnectError("over quota", Code.ResourceExhausted));
  expect(chain.filter((error) => error instanceof ConnectError)).toEqual([]);
  expect(chain[0]?.message).toContain("over quota");
});
