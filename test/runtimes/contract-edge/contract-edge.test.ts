import { afterAll, afterEach, beforeAll, expect, inject, test } from "vitest";
import { isConcurrent, portableCases } from "../../contract/all-cases.ts";
import { useBrokers } from "../../contract/brokers.ts";
import { shareOf } from "../../contract/share.ts";
import { type Host, hosts } from "./hosts.ts";
import type { CaseResult, Order } from "./response.ts";
import { limitations } from "./unsupported.ts";

// Runs the contract suite in runtimes without a test runner. Each case is a request to a program in that runtime, which
// serves several concurrently.

const { host: name = "workerd", entry = "full" } = inject("run");
const fixture = await useBrokers(inject("run"));
let host: Host;

beforeAll(async () => {
  host = await hosts[name](entry);
});

afterAll(() => host.close());

afterEach(async () => {
  expect(await host.problems()).toEqual([]);
});

for (const { name } of shareOf(portableCases, inject("run"))) {
  const reason = limitations[entry].find(({ cases }) => cases.includes(name));
  test(name, { concurrent: isConcurrent(name) }, async () => {
    const order: Order = { name, world: fixture };
    const { failure } = await host.request<CaseResult>(order);
    if (reason) {
      expect(failure, reason.reason).toMatch(reason.fails);
    } else if (failure !== undefined) {
      expect.unreachable(failure);
    }
  });
}
