// For a page or an edge runtime: publishes to a new partitioned topic, and returns the texts that a subscription receives.
import { connect } from "@danube-messaging/client";

declare global {
  var roundTrip: (url: string, texts: string[]) => Promise<string[]>;
}

globalThis.roundTrip = async (url, texts) => {
  const topic = "/default/clicks";
  const danube = connect(url);
  try {
    const create = { dispatch: "reliable", partitions: 2 } as const;
    const clicks = await danube.subscribe({ topic, subscription: "page", create });
    const { send } = await danube.createProducer({ topic });
    await Promise.all(texts.map((text) => send(text)));
    const received: string[] = [];
    await clicks.run(({ text }) => received.push(text()), { limit: texts.length });
    return received.sort();
  } finally {
    await danube.close();
  }
};
