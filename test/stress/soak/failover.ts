// Runs the order pipeline on a real cluster while one broker is killed, and then while another is restarted. Requires
// DANUBE_TEST_URL (every broker).
//
//   --kill COMMAND     kills the broker whose index is $1
//   --restart COMMAND  restarts the broker whose index is $1
//   --may-stall        for brokers without a write buffer; the pipeline must recover, or health() must report why not
//   --log              prints warnings
import { execFile } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import { connect } from "../../../src/entries/main.ts";
import { runDrill } from "../../support/failover-drill.ts";
import { startPipeline } from "../../support/order-pipeline.ts";
import { realBrokers } from "../../support/real-brokers.ts";

const { values } = parseArgs({
  options: {
    "may-stall": { type: "boolean", default: false },
    log: { type: "boolean", default: false },
    kill: { type: "string" },
    restart: { type: "string" },
  },
});
const { kill, restart, "may-stall": mayStall } = values;
if (!realBrokers || !kill || !restart) {
  console.error("DANUBE_TEST_URL, --kill and --restart are required");
  process.exit(2);
}

const { urls } = realBrokers;
const startedAt = Date.now();
const log = (line: string) => console.log(`${((Date.now() - startedAt) / 1_000).toFixed(1).padStart(6)} s  ${line}`);

const pipeline = await startPipeline({
  name: startedAt.toString(36),
  connect: (service, onEvent) =>
    connect({
      brokers: urls,
      onEvent(event) {
        onEvent(event);
        if (values.log && event.type === "warning") {
          log(`${service}: ${JSON.stringify(event)}`);
        }
      },
    }),
});
const { passed, findings } = await runDrill(pipeline, {
  urls,
  disrupt: (action, i) => promisify(execFile)("sh", ["-c", { kill, restart }[action], action, String(i)]),
  mayStall,
  now: Date.now,
  sleep,
  log,
}).finally(() => pipeline.close());
for (const finding of findings.slice(0, 50)) {
  console.log(`WRONG: ${finding}`);
}
console.log(`${passed} passed, ${findings.length} failed`);
process.exitCode = findings.length > 0 ? 1 : 0;
