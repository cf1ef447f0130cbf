import type { Message } from "@danube-messaging/client";
import { expect, test } from "vitest";
import { HandledLedger } from "./handled-ledger.ts";

test("each message behind a newer one is a violation", () => {
  const ledger = new HandledLedger("partition", () => 0);
  const consumer = { name: "successor" };
  for (const offset of [2, 0, 1]) {
    const message = { topic: "/default/orders", offset, publishedAt: new Date(0), text: () => String(offset) };
    ledger.begin(consumer, message as Message)(true);
  }
  expect(ledger.reportFor([]).violations).toHaveLength(2);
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
