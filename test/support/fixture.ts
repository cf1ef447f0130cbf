import { onTestFinished } from "vitest";
import { type Admin, connectAdmin } from "../../src/entries/admin.ts";
import { connect, type Danube } from "../../src/entries/main.ts";
import { type BrokerOptions, type EmbeddedBroker, startBroker } from "../../src/entries/testing.ts";

export { denied, failure, texts, warningsOf } from "./helpers.ts";

type ClientOverrides = Partial<Exclude<Parameters<typeof connect>[0], string>>;
type Fixture = { broker: EmbeddedBroker; admin: Admin; client(overrides?: ClientOverrides): Danube; danube: Danube };

/**
 * Starts embedded brokers and clients, which are closed when the test ends. `client` creates
 * an additional client, to simulate another process. Concurrent tests must pass their own `onTestFinished`.
 */
export async function createFixture(
  options: BrokerOptions = {},
  onFinished: typeof onTestFinished = onTestFinished,
): Promise<Fixture> {
  const broker = await startBroker(options);
  const admin = connectAdmin(broker.adminUrl);
  const clients: Danube[] = [];
  function client(overrides: ClientOverrides = {}): Danube {
    const danube = connect({ brokers: broker.urls, onEvent: () => {}, ...overrides });
    clients.push(danube);
    return danube;
  }
  onFinished(async () => {
    await Promise.all([admin.close(), ...clients.map((danube) => danube.close({ timeoutMs: 0 }))]);
    await broker.close();
  });
  return { broker, admin, client, danube: client() };
}

export const pollOptions = { timeout: 10_000 };
