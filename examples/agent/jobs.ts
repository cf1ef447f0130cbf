// Types and topics shared by the worker and the server.
import process from "node:process";
import { defineTopic, type Payload, type TopicDefinition } from "@danube-messaging/client";

export interface Job {
  id: string;
  question: string;
}

export interface Progress {
  id: string;
  /** The results of all steps so far, which makes duplicate reports harmless. */
  notes: string[];
  steps: number;
}

export const brokers: string = process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650";

/** The intent moves a job that keeps failing, or keeps crashing its worker, to /default/agent-jobs-dlq. */
export const jobs: TopicDefinition<Payload, Uint8Array, "workers"> = defineTopic({
  topic: "/default/agent-jobs",
  intent: "task_queue",
  subscriptions: [{ name: "workers" }],
});

/** Only one server receives the reports. If it ends, a standby takes over. */
export const progress: TopicDefinition<Payload, Uint8Array, "page"> = defineTopic({
  topic: "/default/agent-progress",
  subscriptions: [{ name: "page", type: "failover" }],
});
