import type { Message } from "@danube-messaging/client";
import { expect, test } from "vitest";
import { HandledLedger } from "./handled-ledger.ts";

test.each([
  { isTakeover: true, offsets: [2, 0, 1], excused: { "takeover-starts-with-a-newer-message": 2 }, violations: 0 },
  { isTakeover: true, offsets: [0, 2, 1], excused: {}, violations: 1 },
  { isTakeover: false, offsets: [2, 0, 1], excused: {}, violations: 2 },
])("only the start of a takeover excuses a reordering: $offsets, takeover $isTakeover", (row) => {
  const ledger = new HandledLedger("partition", () => 0);
  const consumer = { name: "successor", isTakeover: row.isTakeover };
  for (const offset of row.offsets) {
    const message = { topic: "/default/orders", offset, publishedAt: new Date(0), text: () => String(offset) };
    ledger.begin(consumer, message as Message)(true);
  }
  const { excused, violations } = ledger.reportFor([]);
  expect(excused).toEqual(row.excused);
  expect(violations).toHaveLength(row.violations);
});

test.each([
  ["before", 1],
  ["between", 0],
  ["after", 1],
])("only an unseen restart between two handlings excuses a duplicate: %s", (when, violations) => {
  let time = 0;
  const ledger = new HandledLedger(undefined, () => time++, true);
  const message = { topic: "/default/orders", offset: 0, publishedAt: new Date(0), text: () => "0" } as Message;
  for (const step of ["before", "first", "between", "second", "after"]) {
    if (step === when) {
      ledger.recordUnseenRestart();
    } else if (step === "first" || step === "second") {
      ledger.begin({ name: step }, message)(true);
    }
  }
  expect(ledger.report(new Map([[message.topic, ["0"]]]), new Map()).violations).toHaveLength(violations);
});
