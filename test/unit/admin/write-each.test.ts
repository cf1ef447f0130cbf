import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { writeEach } from "../../../src/admin/write-each.ts";

test("rejects only when the other writes of the group have ended", async () => {
  const written: string[] = [];
  const write = (name: string) =>
    name === "a" ? Promise.reject(new Error("denied")) : nextTurn().then(() => written.push(name));
  await expect(writeEach(["a", "b", "c"], write)).rejects.toThrow("denied");
  expect(written).toEqual(["b", "c"]);
});
