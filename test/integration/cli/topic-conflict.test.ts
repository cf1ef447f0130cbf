// A TOPIC_CONFLICT message includes its fix: in options for the library, and in flags for the CLI.

import { afterAll, beforeAll, expect, test } from "vitest";
import { classifyAdminError } from "../../../src/admin/errors.ts";
import { classify } from "../../../src/cluster/errors/error-table.ts";
import { createFeatureClassifier } from "../../../src/cluster/operations/admin-query.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { AlreadyExists, NotFound } from "../../../src/wire/code.ts";
import { run } from "../../support/command.ts";

const plain = "/default/plain";
const split = "/default/split";
let broker: EmbeddedBroker;

beforeAll(async () => {
  broker = await startBroker();
  await broker.createTopic(plain);
  await broker.createTopic(split, { partitions: 3 });
});
afterAll(() => broker.close());

const conflict = (fix: string) => ({ code: "TOPIC_CONFLICT", message: expect.stringContaining(fix) });

test.each([
  [`produce ${plain} -m x --partitions 2`, "omit --partitions to use the existing layout, or use another name"],
  [`produce ${split} -m x --partitions 4`, "add partitions with `danube-js topics create` (this changes"],
  [`topics create ${plain} --reliable --partitions 2`, "omit --partitions"],
  [`topics create ${split} --reliable`, "set --partitions to 3"],
  [`consume ${plain} --partition 0`, "remove the partition selection"],
  [`consume ${split} --partition 3`, "select partitions from 0 to 2"],
  [`consume ${plain} --from 5`, "use an offset of at most 0"],
  [`consume ${split} --partition 0 --from 0`, "start from a time or from the beginning"],
  ["namespaces delete default --yes", "delete its topics first"],
])("danube-js %s prints the fix", async (command, fix) => {
  const environment = { DANUBE_URL: broker.urls.join(), DANUBE_ADMIN_URL: broker.adminUrl };
  const { code, stderr } = await run(command.split(" "), "", environment);
  expect(stderr).toContain("TOPIC_CONFLICT");
  expect(stderr).toContain(fix);
  expect(stderr).not.toMatch(/"partitions"|grow: true/);
  expect(code).toBe(1);
});

test("the library states the fix in terms of its options", async () => {
  await using danube = connect({ brokers: broker.urls });
  await using admin = connectAdmin(broker.adminUrl);
  const expectFix = (call: Promise<unknown>, fix: string) => expect(call).rejects.toMatchObject(conflict(fix));
  await expectFix(danube.createProducer({ topic: split, partitions: 2 }), 'omit "partitions"');
  await expectFix(danube.createProducer({ topic: split, partitions: 4 }), '"grow: true"');
  await expectFix(admin.topics.create(split, { dispatch: "reliable" }), 'set "partitions" to 3');
  await expectFix(admin.topics.peek(split, { from: 0 }), `such as ${split}-part-0`);
});

test("a conflict that only the broker detects includes the fix", () => {
  const failure = (status: number) => new CallFailure("status", "cannot create: topic already exists", { status });
  const classifyIntent = createFeatureClassifier({ name: "intent", alternative: "omit it" });
  const expected = { error: conflict("use the partition layout of the existing topic") };
  expect(classify("CreateProducer", failure(AlreadyExists), plain)).toMatchObject(expected);
  expect(classifyAdminError("CreateTopic", failure(NotFound), plain)).toMatchObject(expected);
  expect(classifyIntent("CreateTopic", failure(NotFound), plain)).toMatchObject(expected);
});
