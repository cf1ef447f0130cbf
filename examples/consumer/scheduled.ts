// Processes a topic's backlog and exits after 100 messages or 5 seconds. Suits cron jobs and serverless functions.
// Run it with: node examples/consumer/scheduled.ts

import { isUtf8 } from "node:buffer";
import process from "node:process";
import { connect } from "@danube-messaging/client";

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
try {
  const reports = await danube.subscribe({
    topic: "/default/scheduled-reports",
    subscription: "nightly",
    type: "exclusive",
    create: { dispatch: "reliable" },
    deadLetter: "/default/dead-scheduled-reports",
  });

  let handled = 0;
  for await (const report of reports.messages({ forMs: 5_000 })) {
    if (!isUtf8(report.bytes)) {
      // Use your own check for a bad message. After an exception, every later run would start with it again.
      report.nack();
      continue;
    }
    console.log(report.text());
    // `limit` would count nacks too, so that bad messages could use up every run.
    if (++handled === 100) reports.stop();
  }
  console.log(`${handled} reports`);
} finally {
  await danube.close();
}
