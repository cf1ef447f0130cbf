import { type ConnectOptions, connect, type Danube, type TransportName } from "@danube-messaging/client";
import type { Admin, connectAdmin } from "@danube-messaging/client/admin";
import type { openReader, Reader } from "@danube-messaging/client/testing";
import { type Feature, has, type Version } from "../../src/protocol/features.ts";
import { brokersThatServe, type Reach } from "./lookups.ts";

/** The brokers that the suite runs against. */
export interface World {
  /** The seeds. */
  urls: string[];
  /** Every broker itself: the seeds, but where those are a proxy. */
  brokerUrls: string[];
  /** The port for administration of one of them. */
  adminUrl?: string | undefined;
  /** Two addresses, without a scheme, where connections are refused. */
  refusing: [string, string];
  /** Whether it is ours or Danube's own. */
  broker: "embedded" | "real";
  /** How calls are carried. */
  transport: TransportName;
}

/** What the suite looks at brokers with, beside the client. Each runtime has its own. */
export interface Instruments {
  openReader: typeof openReader;
  reach: Reach;
  /** Not in Workers and browsers. */
  connectAdmin?: typeof connectAdmin;
}

/** What a case gets: the brokers, names of its own, and things that are closed when it ends. */
export interface CaseContext extends World {
  connect(options?: Partial<ConnectOptions>): Danube;
  /** A topic that nobody else uses; names of one case begin alike only where it asks for it. */
  topic(label?: string): string;
  /** A schema subject that nobody else uses. */
  subject(label?: string): string;
  /** A subscription that nobody else has. */
  subscription(label?: string): string;
  /** Reads `topic` from now on. The topic must exist. Readers of different subscriptions get every message each. */
  read(topic: string, subscription?: string): Promise<Reader>;
  /** Reads every partition of `topic`, as {@link read} does. */
  readPartitions(topic: string, partitions: number, subscription?: string): Promise<Reader[]>;
  /** The administration of the brokers, as 0.10 and later have it. */
  admin(): Admin;
  /** Of each topic, the brokers that serve it, by what they say themselves. */
  brokersThatServe(topics: readonly string[]): Promise<string[][]>;
}

/** One thing that a user relies on. Throws when it does not hold. */
export interface Case {
  name: string;
  /** What brokers must have for it; without, it holds on all. A case never asks which brokers it runs on. */
  needs?: readonly Feature[];
  /** It calls the port for administration. */
  administers?: true;
  /** It only holds where the client knows every broker, which a proxy hides. */
  knowsBrokers?: true;
  run(context: CaseContext): Promise<void>;
}

/** Those of the cases that brokers of `version` can be asked. */
export function casesFor(cases: readonly Case[], version: Version): Case[] {
  return cases.filter(({ needs = [] }) => needs.every((feature) => has(version, feature)));
}

/** The cases, each with what all of them need. */
export function needing(features: readonly Feature[], cases: readonly Case[]): Case[] {
  return cases.map((one) => ({ ...one, needs: [...features, ...(one.needs ?? [])] }));
}

/** Runs a case, with everything it opened closed afterwards. */
export async function runCase({ run }: Case, world: World, instruments: Instruments): Promise<void> {
  const id = Array.from(crypto.getRandomValues(new Uint8Array(5)), (byte) => byte.toString(16).padStart(2, "0")).join(
    "",
  );
  const { openReader, reach, connectAdmin } = instruments;
  const clients: Danube[] = [];
  const admins: Admin[] = [];
  const readers: Reader[] = [];
  const read = async (topic: string, subscription = "reader") => {
    const reader = await openReader({ brokers: world.urls, transport: world.transport, onEvent: () => {} }, topic, {
      subscription,
    });
    readers.push(reader);
    return reader;
  };
  try {
    await run({
      ...world,
      connect(options = {}) {
        const danube = connect({ brokers: world.urls, transport: world.transport, onEvent: () => {}, ...options });
        clients.push(danube);
        return danube;
      },
      topic: (label = "contract") => `/default/${id}-${label}`,
      subject: (label = "subject") => `${id}-${label}`,
      subscription: (label = "subscription") => `${id}-${label}`,
      read,
      readPartitions: (topic, partitions, subscription) =>
        Promise.all(Array.from({ length: partitions }, (_, i) => read(`${topic}-part-${i}`, subscription))),
      admin() {
        if (!connectAdmin || !world.adminUrl) {
          throw new Error("this case needs the admin API: set DANUBE_TEST_ADMIN_URL");
        }
        const admin = connectAdmin(world.adminUrl);
        admins.push(admin);
        return admin;
      },
      brokersThatServe: (topics) => brokersThatServe(reach, world.brokerUrls, topics),
    });
  } finally {
    for (const reader of readers) {
      reader.close();
    }
    await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 1_000 })));
    await Promise.all(admins.map((admin) => admin.close()));
  }
}
