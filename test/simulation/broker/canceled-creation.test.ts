import { expect, test } from "vitest";
import { DispatchStrategy } from "../../../gen/danube/danube_api_pb.ts";
import { failure } from "../../support/grpc-consumers.ts";
import { withBroker } from "./grpc-fixture.ts";

test("canceled-creation-orphans-topic: no broker serves the topic", () =>
  withBroker(["canceled-creation-orphans-topic"], async ({ connection, newTopicName, sleep }) => {
    const { producers } = connection();
    const request = () => ({
      producerName: "p",
      topicName: newTopicName(),
      dispatchStrategy: DispatchStrategy.Reliable,
    });
    await producers.createProducer(request());

    // The cancellation must arrive while the broker is writing the metadata.
    const retries: string[] = [];
    for (let attempt = 0; attempt < 60 && !retries.some((result) => result !== "no failure"); attempt++) {
      const topic = request();
      const controller = new AbortController();
      void sleep(1 + (attempt % 6)).then(() => controller.abort());
      await failure(producers.createProducer(topic, { signal: controller.signal }));
      await sleep(50);
      retries.push(await failure(producers.createProducer(topic)));
    }
    expect(retries.at(-1)).toContain("served by another broker");
  }));
