import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { connect } from "@danube-messaging/client";
import { readArrivals } from "../../test/contract/errors/arrivals.ts";
import type { Fixture } from "../../test/contract/errors/fixture.ts";
import type { Setup } from "../../test/contract/errors/row.ts";
import type { LaunchedBrokers, LaunchOptions } from "./launcher.ts";

const certificate = (name: string) => resolve("test/support/certs", name);
const caFile = certificate("ca.pem");
const tlsFlags = [
  ...["--auth", "tls", "--ca-cert", caFile],
  ...["--tls-cert", certificate("server.pem"), "--tls-key", certificate("server.key")],
];
const jwtFlags = ["--jwt-secret", crypto.randomUUID()];

/** How to start the brokers of each setup. test/contract/errors/embedded.ts has the embedded broker's equivalents. */
export const launchOptions: Readonly<Record<Setup, Omit<LaunchOptions, "name">>> = {
  standalone: {},
  cluster: { brokers: 3 },
  secure: { flags: [...tlsFlags, ...jwtFlags, "--super-admin", "admin"] },
  "no-jwt": { flags: tlsFlags },
  "no-auto-create": { config: { auto_create_topics: false } },
  policies: {
    config: {
      policies: {
        max_producers_per_topic: 1,
        max_subscriptions_per_topic: 3,
        max_consumers_per_topic: 3,
        max_consumers_per_subscription: 2,
        max_message_size: 1_000,
      },
    },
  },
  "no-quorum": { brokers: 3 },
  "no-wal": {},
};

/** Completes a setup once its brokers run. */
const preparations: Partial<Record<Setup, (brokers: LaunchedBrokers) => Promise<Partial<Fixture>>>> = {
  async secure(brokers) {
    const fixture = await createCredentials(brokers);
    await brokers.cli(
      "auth",
      "token",
      "revoke",
      "--subject",
      "revoked",
      "--token",
      fixture.tokens.all,
      "--tls-ca",
      caFile,
    );
    return fixture;
  },
  "no-jwt": createCredentials,
  "no-quorum": loseQuorum,
  async "no-wal"({ folder }) {
    // A file takes the place of the namespace's log folder.
    mkdirSync(join(folder, "0/wal"), { recursive: true });
    writeFileSync(join(folder, "0/wal/default"), "");
    return {};
  },
};

export async function createFixture(setup: Setup, brokers: LaunchedBrokers): Promise<Fixture> {
  return {
    urls: brokers.urls,
    broker: "real",
    setup,
    options: {},
    tokens: { all: "", nothing: "", revoked: "" },
    persistent: { topic: "", subject: "" },
    admin: {
      unload: async (topic) => void (await brokers.cli("topic", "unload", topic)),
      remove: async (topic) => void (await brokers.cli("topic", "delete", topic)),
    },
    read: (topic, options) => readArrivals(options, topic),
    ...(await preparations[setup]?.(brokers)),
  };
}

async function createCredentials({ cli }: LaunchedBrokers): Promise<Pick<Fixture, "options" | "tokens">> {
  async function createToken(subject: string): Promise<string> {
    const output = await cli("auth", "token", "create", "--subject", subject, ...jwtFlags);
    const [token] = /[\w-]+\.[\w-]+\.[\w-]+/.exec(output) ?? [];
    if (token === undefined) {
      throw new Error(`no token found in the CLI's output: ${output}`);
    }
    return token;
  }
  const all = await createToken("admin");
  return {
    options: { tls: { ca: readFileSync(caFile, "utf8") }, token: all },
    tokens: { all, nothing: await createToken("nobody"), revoked: await createToken("revoked") },
  };
}

/** Leaves one broker, which owns a topic. It is a follower, because a leader's writes would hang instead of failing. */
async function loseQuorum({ urls, cli, kill }: LaunchedBrokers): Promise<Partial<Fixture>> {
  await using danube = connect({ brokers: urls, onEvent() {} });
  const subject = "persistent";
  await danube.schemas.register(subject, { type: "string" });
  const members = JSON.parse(await cli("broker", "list", "--output", "json")) as Record<string, string>[];
  const followers = members.filter((member) => !/leader/i.test(member["broker_role"] ?? ""));
  // The brokers take turns in owning new topics.
  for (let i = 0; i < 3 * urls.length; i++) {
    const topic = `/default/persistent-${i}`;
    await danube.createProducer({ topic, dispatch: "reliable" });
    const owner = danube.status().owners.find((candidate) => candidate.topic === topic)?.url;
    if (owner !== undefined && followers.some((member) => member["broker_addr"] === owner)) {
      await Promise.all(urls.filter((url) => url !== owner).map(kill));
      return { urls: [owner], persistent: { topic, subject } };
    }
  }
  throw new Error(`no follower was assigned a topic; the brokers are ${JSON.stringify(members)}`);
}
