import { expect, test } from "vitest";
import { sampleTopic } from "../../../src/backlog/metrics-page.ts";
import { conventionalMetricsUrl, resolveMetricsUrls } from "../../../src/backlog/metrics-urls.ts";

test("samples only the series of one topic", () => {
  const page = String.raw`# TYPE danube_topic_messages_in_total counter
danube_topic_messages_in_total{broker="7",topic="/default/orders"} 30
danube_topic_messages_in_total{broker="7",topic="/default/orders-2"} 99
danube_topic_active_subscriptions{broker="7",topic="/default/orders"} 1
danube_consumer_messages_out_total{broker="7",topic="/default/orders",subscription="a \"b\"\\"} 25
danube_subscription_redelivery_total{broker="7",topic="/default/orders",subscription="a \"b\"\\"} 5
danube_subscription_redelivery_total{broker="7"} 11
danube_subscription_lag_messages{broker="7",topic="/default/orders",subscription="gone"} NaN
danube_subscription_active_consumers{broker="7",topic="/default/orders",subscription="gone"} 0
danube_subscription_active_consumers{broker="7",topic="/default/orders",subscription="a \"b\"\\"} 2`;
  expect(sampleTopic(page, "/default/orders")).toEqual({
    broker: "7",
    published: 30,
    hasProducer: false,
    subscriptionCount: 1,
    subscriptions: new Map([
      ['a "b"\\', { published: 30, delivered: 20, lag: undefined, isActive: true }],
      ["gone", { published: 30, delivered: 0, lag: undefined, isActive: false }],
    ]),
  });
  expect(sampleTopic(page, "/default/order")).toBeUndefined();
});

test.each([
  ["http://broker:6650", "http://broker:9040/metrics"],
  ["https://[::1]:6652", "http://[::1]:9042/metrics"],
  ["http://broker:6649", undefined],
  ["http://broker:6660", undefined],
  ["https://broker", undefined],
])("the conventional metrics of %s are at %s", (url, expected) => {
  expect(conventionalMetricsUrl(url)).toBe(expected);
});

test("completes the addresses of the metrics option", () => {
  expect(resolveMetricsUrls(["a:9040, b:9040", "https://c/prometheus"])).toEqual([
    "http://a:9040/metrics",
    "http://b:9040/metrics",
    "https://c/prometheus",
  ]);
});
