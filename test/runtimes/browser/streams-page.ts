// A page whose client stays open between the calls of a test.
import { connect, type DanubeError, type Subscription } from "@danube-messaging/client";

declare global {
  /** Subscribes, and returns the error code if that fails. */
  var subscribeTo: (url: string, topic: string) => Promise<string | undefined>;
  /** Returns the text of the subscription's next message, or the error code. */
  var nextText: () => Promise<string | undefined>;
  /** Responds to requests on a new topic, and returns the reply to one. */
  var echo: (url: string, text: string) => Promise<string>;
}

let subscription: Subscription<Uint8Array>;
const codeOf = ({ code }: DanubeError) => code;

globalThis.subscribeTo = async (url, topic) => {
  try {
    subscription = await connect(url).subscribe({ topic, subscription: "page" });
    return undefined;
  } catch (error) {
    return codeOf(error as DanubeError);
  }
};

globalThis.nextText = () =>
  subscription
    .messages()
    .next()
    .then(({ value }) => value?.text(), codeOf);

globalThis.echo = async (url, text) => {
  const topic = "/default/echo";
  const danube = connect(url);
  try {
    const requests = await danube.subscribe({ topic, subscription: "page", create: { dispatch: "reliable" } });
    void requests.run((request) => request.reply(request.text()));
    const { request } = await danube.createRequester({ topic });
    return (await request(text)).text();
  } finally {
    await danube.close();
  }
};
