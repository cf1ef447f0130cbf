// Writes the SQLite files with the examples' own modules, which the project needs in `examples/`.
import { rmSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";

const { signal } = new AbortController();
const order = (id, customer = "ada", total = 12.5) => ({ id, customer, total });

async function write(file, module, fill) {
  const draft = `draft-${file}`;
  process.env.DATABASE_FILE = draft;
  await fill(await import(pathToFileURL(`examples/${module}`)));
  const path = join(import.meta.dirname, file);
  rmSync(path, { force: true });
  new DatabaseSync(draft).prepare("VACUUM INTO ?").run(path);
}

await write("outbox-orders.db", "outbox/outbox.ts", async ({ saveOrder, takeDue, markConfirmed, markFailed }) => {
  for (const stored of [order("confirmed"), order("unconfirmed"), order("failed", "ada", -1), order("sent")]) {
    await saveOrder(stored);
  }
  await takeDue(100, 0);
  await markConfirmed("confirmed");
  await markFailed("failed", "Error: CHECK constraint failed: total >= 0");
  await saveOrder(order("waiting", "Zoë 😀", 0.1 + 0.2));
  await saveOrder(order("a-nul", "a\0b"));
});

await write("outbox-invoices.db", "outbox/database.ts", async ({ saveInvoice }) => {
  await saveInvoice(order("confirmed"), signal);
  await saveInvoice(order("unconfirmed"), signal);
});

await write("service.db", "service/database.ts", async ({ saveInvoice, saveDeadLetter }) => {
  await saveInvoice("/store/orders billing billed", order("billed"), signal);
  for (const id of ["first", "second"]) {
    await saveDeadLetter({ id, bytes: new TextEncoder().encode(JSON.stringify(order(id))) });
  }
});
