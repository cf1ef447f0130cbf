import { type Client, createClient } from "@connectrpc/connect";
import { type ConnectOptions, connect, type Danube, type TransportName } from "@danube-messaging/client";
import type { Admin, connectAdmin } from "@danube-messaging/client/admin";
import type { Telemetry } from "@danube-messaging/client/otel";
import type { openReader, Reader } from "@danube-messaging/client/testing";
import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { type Connection, createConnection } from "../support/grpc-consumers.ts";
import { sleep } from "../support/sleep.ts";
import { findOwners, type OpenTransport, waitForOwner } from "./lookups.ts";

/** The brokers that the suite runs against. */
export interface Fixture {
  /** The seeds. */
  urls: string[];
  /** The URL of every broker. Equal to the seeds, unless the seed is a proxy. */
  brokerUrls: string[];
  /** The admin API URL of one broker. */
  adminUrl?: string | undefined;
  /** Two addresses, without a scheme, where connections are refused. */
  refusing: [string, string];
  broker: "embedded" | "real";
  transport: TransportName;
}

/** Runtime-specific tools that inspect the brokers independently of the client under test. */
export interface Instruments {
  openReader: typeof openReader;
  openTransport: OpenTransport;
  /** Not in Workers and browsers. */
  connectAdmin?: typeof connectAdmin;
  /** Instruments the clients under test. */
  telemetry?: Telemetry | undefined;
}

/** The fixture of a case: the brokers, unique names, and resources that are closed when the case ends. */
export interface CaseContext extends Fixture {
  connect(options?: Partial<ConnectOptions>): Danube;
  /** Omits the attribute that telemetry adds, if this run has telemetry. */
  untraced(attributes: Readonly<Record<string, string>> | undefined): Record<string, string> | undefined;
  /** Returns a topic name that is unique to this case. */
  topic(label?: string): string;
  /** Returns a schema subject that is unique to this case. */
  subject(label?: string): string;
  /** Returns a subscription name that is unique to this case. */
  subscription(label?: string): string;
  /** Reads new messages of `topic`, which must exist. Each subscription receives every message. */
  read(topic: string, subscription?: string): Promise<Reader>;
  /** Reads every partition of `topic`, as {@link read} does. */
  readPartitions(topic: string, partitions: number, subscription?: string): Promise<Reader[]>;
  /** Connects to the admin API, by default at `adminUrl`. */
  admin(url?: string): Admin;
  /** Like `admin`, for plain gRPC calls. */
  plainAdmin(url?: string): Client<typeof TopicAdmin>;
  /** Returns, for each topic, the brokers that claim to own it. */
  findOwners(topics: readonly string[]): Promise<string[][]>;
  /** Opens a connection for plain gRPC calls to the owner of a topic, as soon as one serves it. */
  connectToOwner(topic: string): Promise<Connection>;
}

/** One behaviour that users rely on. `run` throws if it is violated. */
export interface Case {
  name: string;
  /** The case subscribes, although it is listed among the publishing cases. */
  subscribes?: true;
  /** The case uses the admin API. */
  needsAdmin?: true;
  /** The case requires the client to know every broker, which is not possible behind a proxy. */
  knowsBrokers?: true;
  run(context: CaseContext): Promise<void>;
}

/** Runs a case, and then closes everything that it opened. */
export async function runCase({ run }: Case, fixture: Fixture, instruments: Instruments): Promise<void> {
  const id = Array.from(crypto.getRandomValues(new Uint8Array(5)), (byte) => byte.toString(16).padStart(2, "0")).join(
    "",
  );
  const { openReader, openTransport, connectAdmin, telemetry } = instruments;
  const clients: Danube[] = [];
  const admins: Admin[] = [];
  const readers: Reader[] = [];
  const connections: Pick<Connection, "cut">[] = [];
  const read = async (topic: string, subscription = "reader") => {
    const options = { brokers: fixture.urls, transport: fixture.transport, onEvent() {} };
    const reader = await openReader(options, topic, { subscription });
    readers.push(reader);
    return reader;
  };
  try {
    await run({
      ...fixture,
      connect(options = {}) {
        const danube = connect({
          brokers: fixture.urls,
          transport: fixture.transport,
          onEvent: () => {},
          ...(telemetry && { telemetry }),
          ...options,
        });
        clients.push(danube);
        return danube;
      },
      untraced: (attributes) =>
        attributes &&
        Object.fromEntries(Object.entries(attributes).filter(([name]) => !telemetry || name !== "traceparent")),
      topic: (label = "contract") => `/default/${id}-${label}`,
      subject: (label = "subject") => `${id}-${label}`,
      subscription: (label = "subscription") => `${id}-${label}`,
      read,
      readPartitions: (topic, partitions, subscription) =>
        Promise.all(Array.from({ length: partitions }, (_, i) => read(`${topic}-part-${i}`, subscription))),
      admin(url = fixture.adminUrl) {
        if (!connectAdmin || !url) {
          throw new Error("this case needs the admin API: set DANUBE_TEST_ADMIN_URL");
        }
        const admin = connectAdmin(url);
        admins.push(admin);
        return admin;
      },
      plainAdmin(url = fixture.adminUrl as string) {
        const { transport, close } = openTransport(url);
        connections.push({ cut: close });
        return createClient(TopicAdmin, transport);
      },
      findOwners: (topics) => findOwners(openTransport, fixture.brokerUrls, topics),
      async connectToOwner(topic) {
        const { transport, close } = openTransport(await waitForOwner(openTransport, fixture.brokerUrls, topic));
        const connection = createConnection(transport, { cut: close, sleep });
        connections.push(connection);
        return connection;
      },
    });
  } finally {
    for (const reader of readers) {
      reader.close();
    }
    for (const { cut } of connections) {
      cut();
    }
    await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 1_000 })));
    await Promise.all(admins.map((admin) => admin.close()));
  }
}
