// Loads the client during a request, as the routes of some frameworks do, and responds before the setup has finished.
export default {
  async fetch(request: Request): Promise<Response> {
    const brokers = (await request.json()) as string[];
    const { connect } = await import("@danube-messaging/client");
    void connect({ brokers }).createProducer({ topic: "/default/orders", subscriptions: [{ name: "billing" }] });
    await new Promise((resolve) => setTimeout(resolve, 100));
    return Response.json(null);
  },
};
